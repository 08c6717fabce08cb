/** Splits chunks of bytes into lines. It handles every encoding of proto/text.ts, and the line endings \n, \r\n and \r. */
import { TextDecoder } from 'node:util';
import { encodingOf } from '#proto/text.ts';

export type LineReader = {
  push(chunk: Uint8Array): string[];
  /** Returns the text after the last line ending, if there is any. */
  end(): string[];
  /** The length of the unfinished line, in characters. */
  open(): number;
  /** Keeps only the last `length` characters of the unfinished line. */
  shorten(length: number): void;
  /**
   * Like `push`, but with callbacks. For UTF-8, `see` first gets each complete line as a byte range. Lines that it declines are
   * decoded and passed to `take`.
   */
  read(
    chunk: Uint8Array,
    see: (bytes: Buffer, from: number, to: number) => boolean,
    take: (line: string) => void,
  ): void;
};

const LF = 0x0a;
const CR = 0x0d;

const split = (text: string): string[] =>
  text.includes('\r') ? text.split(/\r\n|\n|\r/) : text.split('\n');

export const lineReader = (): LineReader => {
  let decoder: TextDecoder | undefined;
  let rest = '';
  const push: LineReader['push'] = (chunk) => {
    decoder ??= new TextDecoder(encodingOf(chunk));
    const text = rest + decoder.decode(chunk, { stream: true });
    // The other half of \r\n may come with the next chunk.
    const isHalf = text.endsWith('\r');
    const lines = split(isHalf ? text.slice(0, -1) : text);
    rest = `${lines.pop() ?? ''}${isHalf ? '\r' : ''}`;
    return lines;
  };
  return {
    push,
    read: (chunk, see, take) => {
      const bytes = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength);
      // The first chunk determines the encoding, and the first line of a chunk may have begun in the previous chunk.
      let from = decoder?.encoding === 'utf-8' ? bytes.indexOf(LF) + 1 : bytes.length;
      push(chunk.subarray(0, from)).forEach(take);
      for (let next = bytes.indexOf(LF, from); next !== -1; next = bytes.indexOf(LF, from)) {
        const end = next > from && bytes[next - 1] === CR ? next - 1 : next;
        if (!see(bytes, from, end)) push(chunk.subarray(from, next + 1)).forEach(take);
        from = next + 1;
      }
      push(chunk.subarray(from)).forEach(take);
    },
    end: () => {
      const lines = split(rest + (decoder?.decode() ?? ''));
      rest = '';
      return lines.filter((line) => line !== '');
    },
    open: () => rest.length,
    shorten: (length) => {
      rest = rest.slice(-length);
    },
  };
};
