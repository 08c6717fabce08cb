/**
 * Whether a client asks the same again and again, and gets the same: only sizes are compared, so it shows over TLS as well. Busy
 * programs that have work to do ask for different things, or bring them.
 */
import { REPEATS_UNIT } from '#proto/flow-batch.ts';
import type { Segment } from './segment.ts';
import { pair } from './sketch.ts';
import { isWeb, type Turn } from './turn.ts';

/** A hash of the sizes that come again, and how often they have, less what others take away. */
type Run = { print: number; length: number };

/** One run of requests with their answers, and one of whole connections. */
export type Repeats = { readonly requests: Run; readonly connections: Run };

export const newRepeats = (): Repeats => ({
  requests: { print: 0, length: 0 },
  connections: { print: 0, length: 0 },
});

export const forgetRepeats = ({ requests, connections }: Repeats): void => {
  requests.length = connections.length = 0;
};

/** So much does another pair of sizes take away: nine of ten have to be the same. */
const OTHER_WEIGHT = 9;
/** A window has one byte for it. */
const LENGTH_MAX = 255 * REPEATS_UNIT;

const extend = (run: Run, askedBytes: number, answerBytes: number): void => {
  // The sound of a call has the same size in both directions.
  if (askedBytes === 0 || answerBytes === 0 || askedBytes === answerBytes) return;
  const print = pair(askedBytes, answerBytes) & 0x3fff_ffff;
  if (print === run.print) run.length = Math.min(LENGTH_MAX, run.length + 1);
  else if (run.length >= OTHER_WEIGHT) run.length -= OTHER_WEIGHT;
  else {
    run.print = print;
    run.length = 0;
  }
};

/** Heeds a packet of a conversation that the client has begun. */
export const noteRepeat = (repeats: Repeats, p: Segment, turn: Turn): void => {
  if (!isWeb(turn)) return;
  if (turn.asked) extend(repeats.requests, p.payloadBytes, turn.readBytes);
  if (turn.closed) extend(repeats.connections, turn.initiatorBytes, turn.answerBytes);
};

/** How many of the newest `requestCount` requests were the same, in REPEATS_UNIT. */
export const repeatsAmong = ({ requests, connections }: Repeats, requestCount: number): number =>
  Math.floor(Math.min(requestCount, Math.max(requests.length, connections.length)) / REPEATS_UNIT);
