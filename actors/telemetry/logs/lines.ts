/** Splits the chunks of a log into lines, each with the offset of its end. An unfinished line is kept until it is complete. */
import { LINE_BYTES_MAX } from '../flows/cells.ts';

/** Events of Suricata have up to some hundred KiB, with what was in their packets. */
const LOG_LINE_BYTES_MAX = 16 * LINE_BYTES_MAX;
const LF = 0x0a;
const CR = 0x0d;
const NOTHING = Buffer.alloc(0);

export type LogLine = {
  /** Without its end; undefined where it was longer than 1 MiB. */
  readonly text: string | undefined;
  /** The byte behind it. */
  readonly end: number;
};

export type LogLines = {
  push(chunk: Uint8Array): Generator<LogLine, void, void>;
  /** What stands behind the last end of a line, once nothing more can come. */
  rest(): Generator<LogLine, void, void>;
};

const textOf = (line: Uint8Array): string => {
  const text = Buffer.from(line.buffer, line.byteOffset, line.byteLength).toString('utf8');
  return text.replace(/^\uFEFF/, '');
};

/** Where each line of a chunk ends, at \n or \r; \r\n ends an empty one as well. */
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
    const text = isTooLong ? undefined : textOf(Buffer.concat([...open, last]));
    open = [];
    openBytes = 0;
    end += bytes;
    return { text, end };
  };
  return {
    push: function* (chunk) {
      let at = 0;
      for (const next of endsIn(chunk)) {
        const line = close(chunk.subarray(at, next));
        end += 1;
        at = next + 1;
        yield { text: line.text, end };
      }
      const left = chunk.subarray(at);
      // Of a line that is too long already only the length is kept.
      if (openBytes + left.length <= LOG_LINE_BYTES_MAX) open.push(Buffer.from(left));
      else open = [];
      openBytes += left.length;
    },
    rest: function* () {
      if (openBytes > 0) yield close(NOTHING);
    },
  };
};
