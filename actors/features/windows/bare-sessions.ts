/** TLS sessions in which the client sends little more than the handshake, as load and guessing tools do. */
import type { Turn } from './turn.ts';

/** The client's part of the keys, and a request without the headers and cookies of a browser. */
const BARE_BYTES_MAX = 330;
/** A certificate at least. */
const KEYS_BYTES_MIN = 500;

/** Keys cost a server a hundred times what they cost its client, who wants nothing else here. */
export const isBare = ({ closed, helloBytes, initiatorBytes, answerBytes }: Turn): boolean =>
  closed &&
  helloBytes > 0 &&
  initiatorBytes - helloBytes <= BARE_BYTES_MAX &&
  answerBytes >= KEYS_BYTES_MIN;

/**
 * Each turn of a client counts as a request, also its hello and its keys. Once it has sent a real request, all three are one. Returns how
 * many were counted too much, if this segment is the one that shows it.
 */
export const handshakeTurns = (turn: Turn, payloadBytes: number): number => {
  const sinceHello = turn.initiatorBytes - turn.helloBytes;
  if (turn.helloBytes === 0 || sinceHello <= BARE_BYTES_MAX) return 0;
  if (sinceHello - payloadBytes > BARE_BYTES_MAX) return 0;
  // A request that follows the keys at once is no turn of its own.
  return turn.asked ? 2 : 1;
};
