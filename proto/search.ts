/** Searches by words. An address has many spellings, and the one that a user pastes from a log is often not the canonical one. */
import { canonicalText } from './ip.ts';

const spellingsOf = (word: string): readonly string[] => {
  const canonical = word.includes(':') ? canonicalText(word) : word;
  return canonical === word ? [word] : [word, canonical];
};

/** The text in which `searchFor` looks. */
export const searchable = (names: readonly string[]): string =>
  names.flatMap(spellingsOf).join(' ').toLowerCase();

/** Returns a test of whether a searchable text contains every word. The given spelling counts too, because it may be part of an address. */
export const searchFor = (words: string): ((text: string) => boolean) => {
  const sought = words.toLowerCase().split(/\s+/).map(spellingsOf);
  return (text) => sought.every((spellings) => spellings.some((one) => text.includes(one)));
};
