/** Pipes chunks through a transform stream. */
import { type Duplex, pipeline, Readable } from 'node:stream';

export type Chunks = AsyncIterable<Uint8Array>;

/** Returns the transformed chunks. An error of the source or the transform is thrown after the output that preceded it. */
export const through = (chunks: Chunks, transform: Duplex): Chunks => {
  const source = Readable.from(chunks, { objectMode: false });
  // The error is ignored here, because iterating over the transform throws it too.
  pipeline(source, transform, () => undefined);
  return transform;
};
