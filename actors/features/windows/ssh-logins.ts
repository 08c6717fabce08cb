/**
 * Whether an SSH login succeeded, judged by the sizes of encrypted messages. The server first accepts the service with 17 bytes (RFC
 * 4253, 10). A rejection has 14 or more, and a success has one (RFC 4252, 5.1). So a successful login gets a smaller message than
 * any before it.
 */
import { SPEECH } from '#proto/flow-batch.ts';
import { type Connections, E, REFUSALS_MAX } from './conversation.ts';
import type { Segment } from './segment.ts';
import type { Turn } from './turn.ts';

export const SMALL_BYTES = 255;
/** The server's NEWKEYS message is not encrypted, and is shorter than any encrypted message. */
const NEW_KEYS_BYTES = 16;
/** Messages are padded to blocks of at least this size. */
const BLOCK_BYTES = 8;
/** A response to a login is shorter than the shortest key exchange reply, which is that with Ed25519. */
const LOGIN_BYTES_MAX = 128;
/** A login banner of this size or more may continue in another segment. */
const FULL_BYTES_MIN = 1_200;

/** Special values of `E.smallest`: a login succeeded, or may have succeeded in segments that the sensor missed. */
export const LOGIN = { seen: 0, possible: 1 } as const;

const noteSuccess = ({ words }: Connections, at: number): void => {
  if (words[at + E.smallest] !== LOGIN.possible) words[at + E.smallest] = LOGIN.seen;
};

/** Some servers send an empty message before every real one, so responses of several segments are also compared. */
const heedLongAnswer = (table: Connections, at: number, bytes: number): void => {
  const shortest = table.words[at + E.shortestAnswer] || bytes;
  if (bytes <= shortest - 2 * BLOCK_BYTES) noteSuccess(table, at);
  table.words[at + E.shortestAnswer] = Math.min(shortest, bytes);
};

/** Follows a server's segment before it is added to `answered` and `answerBytes`. */
export const heedAnswer = (table: Connections, at: number, bytes: number): void => {
  const { words } = table;
  const [answered, refusals] = [words[at + E.answered]!, words[at + E.refusals]!];
  if (words[at + E.answerBytes] === 0 || bytes <= NEW_KEYS_BYTES) return;
  // Before the first short response, a continuation segment is the rest of the key exchange.
  if (answered > 0 && refusals === 0) return;
  if (bytes > LOGIN_BYTES_MAX) {
    // After a success, a server announces its other host keys. After its first response, a pipelining client gets the banner.
    if (refusals > 1 && answered > 0 && answered < FULL_BYTES_MIN) noteSuccess(table, at);
    return;
  }
  if (answered > 0 && answered <= LOGIN_BYTES_MAX) heedLongAnswer(table, at, answered + bytes);
  if (answered === 0 && refusals < REFUSALS_MAX) words[at + E.refusals] = refusals + 1;
  const smallest = words[at + E.smallest]!;
  if (smallest < SMALL_BYTES && bytes <= smallest - BLOCK_BYTES) noteSuccess(table, at);
  else words[at + E.smallest] = Math.min(smallest, bytes);
};

/** Whether the SSH server's packets were captured, and it did not get past the key exchange. */
export const isBeforeLogin = ({ words }: Connections, at: number): boolean =>
  words[at + E.speech] === SPEECH.ssh &&
  words[at + E.answerNext] !== 0 &&
  words[at + E.refusals] === 0;

/** A server sends two encrypted messages before the first password: it accepts the service, and rejects a login without one. */
export const SSH_PREFACES = 2;

/** Whether an SSH session has not got beyond its first login. */
export const hasOneLogin = (turn: Turn): boolean =>
  turn.speech === SPEECH.ssh && turn.refusals <= SSH_PREFACES + 1;

/** The size of OpenSSH's "Not allowed at this time", which it sends instead of its banner. */
const NOTICE_BYTES = 26;

/** Whether a server closes a new connection with no more than a short notice. The client may not have named its protocol by then. */
export const isTurnedAway = (turn: Turn): boolean =>
  turn.closed && !turn.fromInitiator && turn.answerBytes <= NOTICE_BYTES && turn.seconds <= 1;

/** A larger sequence gap cannot be part of a login. */
const GAP_BYTES_MAX = 65_535;

/**
 * If the sensor missed some of the server's payload, that payload may have accepted a login. The gap is taken from the server's own
 * sequence numbers, because an attacker could acknowledge anything.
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
