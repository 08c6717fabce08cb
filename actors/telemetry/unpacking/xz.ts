/** Decompresses xz files, any number of them at a time. */
import { Readable } from 'node:stream';
import xz from 'xz-decompress';
import type { Chunks } from './through.ts';

/** The members of the library's class that its types leave out. */
type Statics = {
  _contextMutex: { acquire(): Promise<void>; release(): void };
  _getModuleInstance(): Promise<void>;
};

// The library's streams share one WebAssembly memory, so each holds a lock until its end, and the next one waits for it. But Zeek's
// logs are read side by side, and many files are left in their middle. So each stream gets its own memory in place of the lock.
const statics = xz.XzReadableStream as unknown as Statics;
statics._contextMutex = { acquire: () => statics._getModuleInstance(), release: () => undefined };

export async function* unpackXz(chunks: Chunks): AsyncGenerator<Uint8Array, void, void> {
  const packed = Readable.toWeb(Readable.from(chunks, { objectMode: false }));
  const reader = new xz.XzReadableStream(packed as ReadableStream<Uint8Array>).getReader();
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    yield value;
  }
}
