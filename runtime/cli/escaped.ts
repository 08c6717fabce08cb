/** Escapes what commands print, because it may quote peers, users and traffic. */

/** Terminal control characters and bidirectional text controls, except tabs and line endings. */
const STEERING = /(?![\t\n]|\r\n)[\p{Cc}\p{Bidi_Control}]/gu;

/** Writes such characters as `\u001b`, which in a JSON document still means the same. */
export const escaped = (text: string): string =>
  text.replace(STEERING, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`);
