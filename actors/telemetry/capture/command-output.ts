/**
 * Recognises HTTP responses that contain the output of a system command. Only a blind exploit can do without that, and ordinary
 * pages do not look like it.
 */

/** It stands at the beginning, or behind the first fields of a document. */
const OUTPUT_LETTERS = 160;

/**
 * Who runs the server, its users, the greetings of its shells, and the marks between which a well-known program of intruders
 * answers. Documents (JSON) and pages may have it in a field.
 */
const OUTPUT =
  /(?:^|[>"])\s{0,4}(?:uid=\d{1,6}\([\w$.-]{1,32}\) gid=\d{1,6}\(|root:[x*!]?:0:0:|nt authority\\(?:system|network service|local service|iusr)|iis apppool\\|Microsoft Windows \[Version|Windows IP Configuration| Volume in drive [A-Z] |->\|)/i;

/** Whether the web answer that begins with `text` has such words. */
export const isOutputIn = (text: string): boolean => {
  const bodyAt = text.indexOf('\r\n\r\n') + 4;
  return bodyAt >= 4 && OUTPUT.test(text.slice(bodyAt, bodyAt + OUTPUT_LETTERS));
};
