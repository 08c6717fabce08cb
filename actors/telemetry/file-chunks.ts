/** Reads a file in chunks, one ahead of its consumer. Unlike a stream of Node, it can reuse their memory (proto/buffer-pool.ts says why). */
import { type FileHandle, open } from 'node:fs/promises';

export const CHUNK_BYTES = 1 << 18;

export type ChunkSource = {
  /** May be called once. Throws the error of the operating system, and also after `close`. */
  chunks(): AsyncIterator<Uint8Array>;
  /** From now on, each chunk is valid only until the next one is requested. */
  reuse?(): void;
  close(): void;
};

/** `failed` hears of a failure to open or close the file, also if nobody asks for chunks. */
export const fileChunks = (file: string, failed: (error: unknown) => void): ChunkSource => {
  const opening = open(file, 'r');
  const opened = opening.catch(failed);
  let isReused = false;
  let isClosed = false;
  const close = (): void => {
    isClosed = true;
    opened.then((handle) => handle?.close()).catch(failed);
  };
  const readAhead = (handle: FileHandle, into: Buffer = Buffer.allocUnsafeSlow(CHUNK_BYTES)) => {
    if (isClosed) throw new Error('the file has been closed');
    const reading = handle.read(into, 0, CHUNK_BYTES, null);
    reading.catch(() => {}); // The error is thrown when this chunk is requested.
    return reading;
  };
  const chunks = async function* (): AsyncGenerator<Uint8Array, void, void> {
    try {
      const handle = await opening;
      let spare: Buffer | undefined;
      for (let next = readAhead(handle); ; ) {
        const { buffer, bytesRead } = await next;
        if (bytesRead === 0) return;
        next = readAhead(handle, spare);
        spare = isReused ? buffer : undefined;
        yield buffer.subarray(0, bytesRead);
      }
    } finally {
      close();
    }
  };
  const reuse = (): void => {
    isReused = true;
  };
  return { chunks, reuse, close };
};
