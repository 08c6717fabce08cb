/** The unit of strings that may hold all of Unicode: `fc.string({ unit: anyCharacter })`. */
import fc from 'fast-check';

const SURROGATES = { first: 0xd800, count: 0x800 } as const;
const CODE_POINTS = 0x11_0000;

const characterOf = (number: number): string =>
  String.fromCodePoint(number < SURROGATES.first ? number : number + SURROGATES.count);

/** The inverse of `characterOf`, which lets fast-check mix in its known dangerous strings. Throws unless given exactly one character. */
const numberOf = (text: unknown): number => {
  const code = typeof text === 'string' && [...text].length === 1 ? text.codePointAt(0)! : -1;
  if (code < 0) throw new TypeError('not one character');
  return code < SURROGATES.first ? code : code - SURROGATES.count;
};

/** Replaces fast-check's 'binary' unit, which builds a map of a million entries in each process. */
export const anyCharacter: fc.Arbitrary<string> = fc
  .nat(CODE_POINTS - SURROGATES.count - 1)
  .map(characterOf, numberOf);
