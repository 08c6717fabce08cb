/**
 * Recognises the system report that bots send first, with the names of the machine, its user and its operating system. Some send it
 * as their user agent, and some behind a length field.
 */
import { isPrinted, lettersAt } from './letters.ts';

/** A delimited list that contains the full name of the operating system. */
const LISTED = /\|>?(?:Microsoft )?Win(?:dows)? ?(?:XP|Vista|7|8|10|11|Server)\b[^|\r\n]{0,40}\|/;
const LISTED_BY_AGENT =
  /\r\nUser-Agent:[^\r\n]{0,200}\\(?:Microsoft )?Windows ?(?:XP|Vista|7|8|10|11|Server)\b[^\\\r\n]{0,40}\\/i;
/** A machine name and a Windows volume serial number, appended to a browser's user agent. */
const NUMBERED_BY_AGENT = /\r\nUser-Agent:[^\r\n]{0,300}::[\w-]{1,15}_[0-9A-F]{7,8}::/i;

/** Ordinary programs report their operating system too, but only malware adds its privileges or the installed antivirus. */
const SYSTEM = /(?:^|[^a-z])os["']?[=:]/i;
const RIGHTS =
  /(?:^|[^a-z])(?:priv(?:ileges?|ilege_key)?|rights|is_?admin|avname|anti_?virus)["']?[=:]/i;
const MESSAGE_BYTES_MAX = 500;
const LINE_ENDS = 0x0d0a;

/** Whether the headers of an HTTP request contain a system report. */
export const isIntroducedIn = (head: string): boolean =>
  (head.includes('|') && LISTED.test(head)) ||
  (head.includes('\\') && LISTED_BY_AGENT.test(head)) ||
  (head.includes('::') && NUMBERED_BY_AGENT.test(head));

/** Whether a message in an unknown protocol is a system report. The message must have at least 8 bytes. */
export const isIntroducedAt = (view: DataView, at: number, end: number): boolean => {
  if (end - at > MESSAGE_BYTES_MAX) return false;
  const begins = isPrinted(view.getUint8(at)) && isPrinted(view.getUint8(at + 1));
  const isLine = view.getUint16(end - 2) === LINE_ENDS;
  const ends = isLine || (isPrinted(view.getUint8(end - 1)) && isPrinted(view.getUint8(end - 2)));
  if (!begins && !ends) return false;
  const text = lettersAt(view, at, end, MESSAGE_BYTES_MAX);
  return (begins && LISTED.test(text)) || (ends && SYSTEM.test(text) && RIGHTS.test(text));
};
