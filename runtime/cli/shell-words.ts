/** Quotes the words of commands that are printed for copying, because names and addresses may come from others. */

const PLAIN = /^[\w.:/@%+,=-]+$/;

/** Quotes the text, if necessary, so that a shell reads it as one word. */
export const quoted = (word: string): string =>
  PLAIN.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;

/** The topology file and its overrides, so that a suggested command acts on the same node as the one that printed it. */
export const siteWords = (file: string, sets: readonly string[]): string =>
  [quoted(file), ...sets.map((set) => `--set ${quoted(set)}`)].join(' ');
