/** Splits the chunks of a log into lines, each with the offset of its end. An unfinished line is kept until it is complete. */
import { LINE_BYTES_MAX } from '../flows/cells.ts';

/** Suricata events that include packet contents can have several hundred KiB. */
const LOG_LINE_BYTES_MAX = 16 * LINE_BYTES_MAX;
const LF = 0x0a;
const CR = 0x0d;
const NOTHING = Buffer.alloc(0);

export type LogLine = {
  /** The line without its ending; undefined if it was longer than 1 MiB. */
  readonly text: string | undefined;
  /** The offset after the line. */
  readonly end: number;
};

export type LogLines = {
  push(chunk: Uint8Array): Generator<LogLine, void, void>;
  /** Yields the unterminated last line. Call it only when no more data can arrive. */
  rest(): Generator<LogLine, void, void>;
};

const textOf = (line: Uint8Array): string => {
  const text = Buffer.from(line.buffer, line.byteOffset, line.byteLength).toString('utf8');
  return text.replace(/^\uFEFF/, '');
};

/** Yields the offset of each \n and \r in a chunk, so \r\n produces an extra empty line. */
function* endsIn(chunk: Uint8Array): Generator<number, void, void> {
  const next = (byte: number, from: number): number => {
    const at = chunk.indexOf(byte, from);
    return at === -1 ? chunk.length : at;
  };
  let [lf, cr] = [next(LF, 0), next(CR, 0)];
  while (lf < chunk.length || cr < chunk.length) {
    yield Math.min(lf, cr);
    if (lf < cr) lf = next(LF, lf + 1);
    else cr = next(CR, cr + 1);
  }
}

/** `from`: the byte at which the first chunk begins. */
export const logLines = (from: number): LogLines => {
  let end = from;
  let open: Buffer[] = [];
  let openBytes = 0;
  const close = (last: Uint8Array): LogLine => {
    const bytes = openBytes + last.length;
    const isTooLong = bytes > LOG_LINE_BYTES_MAX;
    const text = isTooLong
      ? undefined
      : textOf(openBytes === 0 ? last : Buffer.concat([...open, last]));
    open = [];
    openBytes = 0;
    end += bytes;
    return { text, end };
  };
  /**
   * Skips the zeros before a line. A log that is truncated while its writer does not append (`program > log`) has them in place of
   * its old content, and a power cut leaves some too.
   */
  const afterZeros = (chunk: Uint8Array, start: number): number => {
    let at = start;
    while (openBytes === 0 && at < chunk.length && chunk[at] === 0) at += 1;
    end += at - start;
    return at;
  };
  return {
    push: function* (chunk) {
      let at = 0;
      for (const next of endsIn(chunk)) {
        const line = close(chunk.subarray(afterZeros(chunk, at), next));
        end += 1;
        at = next + 1;
        yield { text: line.text, end };
      }
      const left = chunk.subarray(afterZeros(chunk, at));
      // Once a line is too long, only its length is kept.
      if (openBytes + left.length <= LOG_LINE_BYTES_MAX) open.push(Buffer.from(left));
      else open = [];
      openBytes += left.length;
    },
    rest: function* () {
      if (openBytes > 0) yield close(NOTHING);
    },
  };
};
