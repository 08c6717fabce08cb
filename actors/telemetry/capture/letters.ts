import { SPEECH } from '#proto/flow-batch.ts';

/** Of the memory that was read last: to make a buffer of each payload takes longer than to read it. */
let whole: Buffer = Buffer.alloc(0);
const wholeOf = (memory: ArrayBufferLike): Buffer => {
  if (whole.buffer !== memory) whole = Buffer.from(memory);
  return whole;
};

/** The first `max` bytes of a payload, a letter for each; it is at `at`, and the capture kept it up to `end`. */
export const lettersAt = (view: DataView, at: number, end: number, max: number): string =>
  wholeOf(view.buffer).toString(
    'latin1',
    view.byteOffset + at,
    view.byteOffset + Math.min(end, at + max),
  );

/** Of a web request, and of an answer to one, so many bytes are looked at. */
export const REQUEST_BYTES = 1_536;
const ANSWER_BYTES = 768;

/** What a web request or an answer says; '' of anything else. Several look for their signs in it, so it is made once. */
export const webTextAt = (view: DataView, at: number, end: number, speech: number): string => {
  if (speech === SPEECH.webRequest) return lettersAt(view, at, end, REQUEST_BYTES);
  const isAnswer = speech === SPEECH.webAnswer || speech === SPEECH.webError;
  return isAnswer ? lettersAt(view, at, end, ANSWER_BYTES) : '';
};

/** Of the first `to` letters (FNV-1a); never 0, which stands for nothing. */
export const hashOfLetters = (text: string, to = text.length): number => {
  let hash = 0x811c9dc5;
  for (let i = 0; i < to; i += 1) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return hash >>> 0 || 1;
};

/** The first four letters of a word, as a payload that begins with it has them in its first number. */
export const wordOf = (letters: string): number => Buffer.from(letters).readUInt32BE(0);

export const isPrinted = (byte: number): boolean => byte >= 0x20 && byte < 0x7f;
