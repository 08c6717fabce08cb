/**
 * Whether an SSH login succeeded, judged by the sizes of encrypted messages. The server first accepts the service with 17 bytes (RFC
 * 4253, 10). A rejection has 14 or more, and a success has one (RFC 4252, 5.1). So a successful login gets a smaller message than
 * any before it.
 */
import { SPEECH } from '#proto/flow-batch.ts';
import { type Connections, E, REFUSALS_MAX } from './conversation.ts';
import type { Segment } from './segment.ts';

export const SMALL_BYTES = 255;
/** The word with which a server changes its keys is not encrypted yet, and shorter than anything that is. */
const NEW_KEYS_BYTES = 16;
/** Messages are filled up to blocks of so many bytes at least. */
const BLOCK_BYTES = 8;
/** What a server says of a login is shorter than its shortest proof, that by Ed25519. */
const LOGIN_BYTES_MAX = 128;
/** A greeting for those who log in goes on in another segment from so many bytes on. */
const FULL_BYTES_MIN = 1_200;

/** In place of the smallest segment: somebody got in, or may have in words that the sensor has lost. */
export const LOGIN = { seen: 0, possible: 1 } as const;

const noteSuccess = ({ words }: Connections, at: number): void => {
  if (words[at + E.smallest] !== LOGIN.possible) words[at + E.smallest] = LOGIN.seen;
};

/** Some servers put an empty message before each other one, so answers of several segments are compared with each other as well. */
const heedLongAnswer = (table: Connections, at: number, bytes: number): void => {
  const shortest = table.words[at + E.shortestAnswer] || bytes;
  if (bytes <= shortest - 2 * BLOCK_BYTES) noteSuccess(table, at);
  table.words[at + E.shortestAnswer] = Math.min(shortest, bytes);
};

/** A segment of the responder, of which `answered` and `answerBytes` do not know yet. */
export const heedAnswer = (table: Connections, at: number, bytes: number): void => {
  const { words } = table;
  const [answered, refusals] = [words[at + E.answered]!, words[at + E.refusals]!];
  if (words[at + E.answerBytes] === 0 || bytes <= NEW_KEYS_BYTES) return;
  // Before its first short answer, a segment behind another one is the end of its proof.
  if (answered > 0 && refusals === 0) return;
  if (bytes > LOGIN_BYTES_MAX) {
    // Behind a success a server tells of its other keys. Behind its first answer comes its banner, where a client asks ahead.
    if (refusals > 1 && answered > 0 && answered < FULL_BYTES_MIN) noteSuccess(table, at);
    return;
  }
  if (answered > 0 && answered <= LOGIN_BYTES_MAX) heedLongAnswer(table, at, answered + bytes);
  if (answered === 0 && refusals < REFUSALS_MAX) words[at + E.refusals] = refusals + 1;
  const smallest = words[at + E.smallest]!;
  if (smallest < SMALL_BYTES && bytes <= smallest - BLOCK_BYTES) noteSuccess(table, at);
  else words[at + E.smallest] = Math.min(smallest, bytes);
};

/** Its responder was heard, and has not come further than to show its keys. */
export const isBeforeLogin = ({ words }: Connections, at: number): boolean =>
  words[at + E.speech] === SPEECH.ssh &&
  words[at + E.answerNext] !== 0 &&
  words[at + E.refusals] === 0;

/** A larger leap is no part of a login. */
const GAP_BYTES_MAX = 65_535;

/**
 * Where the sensor has lost some of the responder's words, they may have let the client in. The responder's own numbers show it,
 * since a guesser could acknowledge what he likes.
 */
export const heedGap = (table: Connections, at: number, p: Segment): void => {
  const { words } = table;
  const next = words[at + E.answerNext]!;
  const gap = (p.sequence - next) | 0;
  const isLost = next !== 0 && gap > 0 && gap <= GAP_BYTES_MAX;
  if (isLost && words[at + E.smallest] !== LOGIN.seen) words[at + E.smallest] = LOGIN.possible;
  if (next === 0 || gap + p.payloadBytes > 0)
    words[at + E.answerNext] = p.sequence + p.payloadBytes;
};
