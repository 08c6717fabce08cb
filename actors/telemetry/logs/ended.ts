/** Reads a finished log, in any encoding, compressed or not. */
import { TextDecoder } from 'node:util';
import { encodingOf } from '#proto/text.ts';
import { firstBytes, isPacked, openBytes } from '../files.ts';
import type { Piece } from './rotation.ts';

async function* asUtf8(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let decoder: TextDecoder | undefined;
  for await (const chunk of chunks) {
    decoder ??= new TextDecoder(encodingOf(chunk));
    yield decoder.encoding === 'utf-8'
      ? chunk
      : Buffer.from(decoder.decode(chunk, { stream: true }));
  }
}

/** A file that is shorter than what has been read of it is a copy from before a truncation, and nothing writes to that. */
const isWritten = ({ file, offset, isCurrent, mayGrow }: Piece): boolean =>
  isCurrent || (mayGrow === true && offset <= file.bytes);

/** Whether the file is read only once: nothing writes to it, it was compressed or re-encoded by an editor, or `follow` is off. */
export const isEnded = (piece: Piece, follow: boolean): boolean =>
  !isWritten(piece) ||
  !follow ||
  (piece.file.bytes > 0 &&
    (isPacked(piece.file) || encodingOf(firstBytes(piece.file) ?? new Uint8Array(0)) !== 'utf-8'));

export type Ended = {
  /** From the beginning of the piece to the end of the file. */
  chunks(): AsyncGenerator<Uint8Array, void, void>;
  /** Why it ended early, if it did. */
  fault(): string | undefined;
  /** The system's error, if that ended it. */
  error(): unknown;
};

export const ended = ({ file, offset }: Piece): Ended => {
  const opened = openBytes(file);
  return {
    fault: opened.fault,
    error: opened.error,
    chunks: async function* () {
      let skipped = 0;
      try {
        for await (const chunk of asUtf8(opened.chunks())) {
          const known = Math.min(chunk.length, offset - skipped);
          skipped += known;
          yield chunk.subarray(known);
        }
      } finally {
        opened.close();
      }
    },
  };
};
