/** Quotes the words of commands that are printed for copying, because names and addresses may come from others. */

const PLAIN = /^[\w.:/@%+,=-]+$/;

/** Quotes the text, if necessary, so that a shell reads it as one word. */
export const quoted = (word: string): string =>
  PLAIN.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
