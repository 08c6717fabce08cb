import { SPEECH } from '#proto/flow-batch.ts';
import { fnv1a } from '#proto/fnv.ts';

/** A cached Buffer over the memory that was read last. Creating a Buffer for each payload takes longer than reading it. */
let whole: Buffer = Buffer.alloc(0);
const wholeOf = (memory: ArrayBufferLike): Buffer => {
  if (whole.buffer !== memory) whole = Buffer.from(memory);
  return whole;
};

/** Decodes up to `max` bytes of the payload at `at` as Latin-1. The payload was captured up to `end`. */
export const lettersAt = (view: DataView, at: number, end: number, max: number): string =>
  wholeOf(view.buffer).toString(
    'latin1',
    view.byteOffset + at,
    view.byteOffset + Math.min(end, at + max),
  );

/** How many bytes of an HTTP request and of a response are inspected. */
export const REQUEST_BYTES = 1_536;
const ANSWER_BYTES = 768;

/** The text of an HTTP request or response; '' for other payloads. Several checks need it, so it is decoded once. */
export const webTextAt = (view: DataView, at: number, end: number, speech: number): string => {
  if (speech === SPEECH.webRequest) return lettersAt(view, at, end, REQUEST_BYTES);
  const isAnswer = speech === SPEECH.webAnswer || speech === SPEECH.webError;
  return isAnswer ? lettersAt(view, at, end, ANSWER_BYTES) : '';
};

/** The FNV-1a hash of the first `to` characters. It is never 0, which means that there is no hash. */
export const hashOfLetters = (text: string, to = text.length): number => fnv1a(text, to) >>> 0 || 1;

/** The first four characters as a big-endian integer, for comparison with the start of a payload. */
export const wordOf = (letters: string): number => Buffer.from(letters).readUInt32BE(0);

export const isPrinted = (byte: number): boolean => byte >= 0x20 && byte < 0x7f;
