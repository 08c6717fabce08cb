/**
 * Whether the responses to a web client are different files. Pages with their images, packages and mirrors have files of all sizes,
 * while a flood or password guessing gets nearly the same response every time.
 */
import { isWeb, type Turn } from './turn.ts';

/** A smaller response is an error or a 304 Not Modified. */
const FILE_BYTES_MIN = 1_024;
/** Sizes in one class differ by less than a fifth, as the sizes of a dynamically generated page do. */
const CLASSES_PER_DOUBLING = 4;
/** A few pages with their images span this many classes. */
const CLASSES_MIN = 10;
/** The largest response must be 16 times the smallest. The responses to a flood of searches vary too, but by less. */
const CLASSES_APART_MIN = 4 * CLASSES_PER_DOUBLING;

/** The bit of the class of an answer's size; 0 where the answer is too small to be a file. */
export const sizeClassOf = (bytes: number): number => {
  if (bytes < FILE_BYTES_MIN) return 0;
  return 1 << Math.min(31, Math.floor(CLASSES_PER_DOUBLING * Math.log2(bytes / FILE_BYTES_MIN)));
};

export const countBits = (bits: number): number => {
  let count = 0;
  for (let rest = bits; rest !== 0; rest &= rest - 1) count += 1;
  return count;
};

/** `classes`: bits of `sizeClassOf`. */
export const areVaried = (classes: number): boolean => {
  const apart = Math.clz32(classes & -classes) - Math.clz32(classes);
  return countBits(classes) >= CLASSES_MIN && apart >= CLASSES_APART_MIN;
};

/** The classes of the answers that a client got in `answerSecond`, and the last second in which they were varied; 0 = never. */
export type AnswerSizes = { answerClasses: number; answerSecond: number; variedSecond: number };

export const forgetAnswerSizes = (sizes: AnswerSizes): void => {
  sizes.answerClasses = sizes.answerSecond = sizes.variedSecond = 0;
};

/** An answer's size is known when the next request follows it, or when its connection ends. */
export const noteAnswerSize = (sizes: AnswerSizes, turn: Turn, second: number): void => {
  if (!isWeb(turn)) return;
  if (second > sizes.answerSecond) {
    sizes.answerClasses = 0;
    sizes.answerSecond = second;
  }
  sizes.answerClasses |= sizeClassOf(turn.asked ? turn.readBytes : turn.answerBytes);
  if (areVaried(sizes.answerClasses)) sizes.variedSecond = sizes.answerSecond;
};
