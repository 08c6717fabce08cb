/**
 * Recognises HTTP responses that contain the output of a system command. Only a blind exploit can do without that, and ordinary
 * pages do not look like it.
 */

/** The output appears at the start of the body, or after the first fields of a document. */
const OUTPUT_LETTERS = 160;

/**
 * The server's account name, its password file, shell banners, and the delimiter that a well-known web shell puts around its output.
 * JSON documents and pages may contain the output in a field.
 */
const OUTPUT =
  /(?:^|[>"])\s{0,4}(?:uid=\d{1,6}\([\w$.-]{1,32}\) gid=\d{1,6}\(|root:[x*!]?:0:0:|nt authority\\(?:system|network service|local service|iusr)|iis apppool\\|Microsoft Windows \[Version|Windows IP Configuration| Volume in drive [A-Z] |->\|)/i;

/** Whether the HTTP response that begins with `text` contains command output. */
export const isOutputIn = (text: string): boolean => {
  const bodyAt = text.indexOf('\r\n\r\n') + 4;
  return bodyAt >= 4 && OUTPUT.test(text.slice(bodyAt, bodyAt + OUTPUT_LETTERS));
};
