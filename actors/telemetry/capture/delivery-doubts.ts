/**
 * Signs in plain-text mail and FTP uploads, by their subjects and file names (proto/doubts.ts). Spyware sends home what it has
 * collected, and names it after its content.
 */
import { DOUBT } from '#proto/doubts.ts';
import { wordOf } from './letters.ts';

const LOOT =
  /pass(?:word|wd|es)|keystroke|key ?log|screen ?shot|clipboard|cookies|credential|recover(?:y|ed)|\b(?:PW|KL|SC|CO|CT)_|stealer|victim/i;
const TITLE = /(?:^|\r\n)(?:Subject:|[^\r\n]{0,120}name=)([^\r\n]{1,200})/gi;

const ARCHIVES = /\.(?:zip|rar|7z|tar|t?gz|ace|cab)(?:\.\d{1,3})?\b/i;
const SENDER = /(?:^|\r\n)From:[^\r\n]{0,200}?([^\s<>"@]{1,64}@[^\s<>"@]{1,80})/i;
const RECEIVER = /(?:^|\r\n)To:[^\r\n]{0,200}?([^\s<>"@]{1,64}@[^\s<>"@]{1,80})/i;

const DELIVERS: ReadonlySet<number> = new Set(['AUTH', 'auth', 'STOR', 'stor'].map(wordOf));

/** Whether these first four letters of a line are a login (AUTH) or an upload (STOR). */
export const isDelivery = (word: number): boolean => DELIVERS.has(word);

/** DOUBT bits for an AUTH or STOR line. */
export const doubtsOfDelivery = (line: string): number =>
  DOUBT.delivers | (LOOT.test(line) ? DOUBT.loot : 0) | (ARCHIVES.test(line) ? DOUBT.archive : 0);

/** Exfiltration by mail typically uses one account as both sender and recipient. */
const isToItself = (text: string): boolean => {
  const [, sender = ''] = SENDER.exec(text) ?? [];
  const [, receiver] = RECEIVER.exec(text) ?? [];
  return sender.toLowerCase() === receiver?.toLowerCase();
};

/** DOUBT bits for the headers of a mail. */
export const doubtsOfLetter = (text: string): number => {
  const titles = [...text.matchAll(TITLE)].map(([, title = '']) => title);
  return (
    (titles.some((title) => LOOT.test(title)) ? DOUBT.loot : 0) |
    (titles.some((title) => ARCHIVES.test(title)) ? DOUBT.archive : 0) |
    (isToItself(text) ? DOUBT.toItself : 0)
  );
};
