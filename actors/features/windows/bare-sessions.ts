/** TLS sessions in which the client sends little more than the handshake, as load and guessing tools do. */
import type { Turn } from './turn.ts';

/** Enough for the client's key exchange and a request without the headers and cookies of a browser. */
const BARE_BYTES_MAX = 330;
/** The server must have sent at least a certificate. */
const KEYS_BYTES_MIN = 500;

/** Whether a closed session was little more than a key exchange, which costs the server 100 times as much as the client. */
export const isBare = ({ closed, helloBytes, initiatorBytes, answerBytes }: Turn): boolean =>
  closed &&
  helloBytes > 0 &&
  initiatorBytes - helloBytes <= BARE_BYTES_MAX &&
  answerBytes >= KEYS_BYTES_MIN;

/**
 * Each turn of a client counts as a request, including its hello and its key exchange. Once it has sent a real request, the three
 * count as one. Returns the surplus if this segment reveals the real request, and 0 otherwise.
 */
export const handshakeTurns = (turn: Turn, payloadBytes: number): number => {
  const sinceHello = turn.initiatorBytes - turn.helloBytes;
  if (turn.helloBytes === 0 || sinceHello <= BARE_BYTES_MAX) return 0;
  if (sinceHello - payloadBytes > BARE_BYTES_MAX) return 0;
  // A request that directly follows the key exchange was not counted as a separate turn.
  return turn.asked ? 2 : 1;
};
