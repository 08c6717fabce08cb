/** Passes chunks through one of Node's decoders. */
import type { Transform } from 'node:stream';
import type { Zlib } from 'node:zlib';

export type Chunks = AsyncIterable<Uint8Array>;

/**
 * Yields the decoded chunks, and returns the rest of the chunk in which the compressed stream has ended. An error of the source or
 * the decoder is thrown after the output that preceded it.
 */
export async function* through(
  chunks: Chunks,
  decoder: Transform & Zlib,
): AsyncGenerator<Uint8Array, Uint8Array, void> {
  let last: Uint8Array = new Uint8Array(0);
  let given = 0;
  // Nothing is read ahead, because what follows the stream is the caller's.
  const feed = async (): Promise<void> => {
    for await (last of chunks) {
      given += last.length;
      await new Promise((resolve) => decoder.write(last, resolve));
      if (decoder.destroyed || decoder.bytesWritten < given) return;
    }
    decoder.end();
  };
  feed().catch((error: Error) => decoder.destroy(error));
  try {
    yield* decoder;
  } catch (error) {
    // Node's iterator throws at once, and leaves the output that was not taken yet.
    for (let left = decoder.read(); left !== null; left = decoder.read()) yield left;
    throw error;
  }
  return last.subarray(last.length - (given - decoder.bytesWritten));
}
