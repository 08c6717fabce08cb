/**
 * Whether a web server copes with its requests. Its traffic rises as much for a partner's batch as for a flood, but a flood that does
 * harm cannot avoid a queue, in which its own requests wait too.
 */
import { WINDOW } from '#proto/flow-batch.ts';
import { C, FINE, FINE_BUCKETS, plus, sumOf } from './counters.ts';
import type { Host } from './host.ts';
import { isWeb, type Turn } from './turn.ts';
import type { Windows } from './windows.ts';

/** Larger exchanges can fill the server's link although it begins each response at once. */
const EXCHANGE_BYTES_MAX = 65_536;
/** One long poll must not outweigh hundreds of prompt responses. */
const WAIT_MAX_S = 2;

/**
 * Follows a packet of one of the server's conversations. A response counts with the next request or at the close. Times are whole
 * seconds, so a wait of 10 ms counts as one second in one case out of a hundred, which adds up to the same.
 */
export const countService = (server: Host, turn: Turn): void => {
  if (!isWeb(turn)) return;
  if (turn.waitedSeconds > 0) plus(server, C.waitedS, Math.min(WAIT_MAX_S, turn.waitedSeconds));
  if (!turn.asked && !turn.closed) return;
  const bytes = turn.asked ? turn.readBytes : turn.lastAnswerBytes;
  if (bytes > 0 && bytes <= EXCHANGE_BYTES_MAX) plus(server, C.served);
};

const MEAN_WAIT_MAX_S = 0.1;
/** A client's first requests are all under way at once, so this many show no trouble yet. */
const UNDER_WAY_MAX = 100;
/** A few stalled connections are clients on bad links. */
const STALLS_MAX = 8;

/** Judges the ten seconds up to `second`, whatever the span of the window, because one second has too few samples. */
const isCoping = (server: Host, second: number): boolean => {
  const sum = (counter: number): number =>
    sumOf(server, FINE, second - FINE_BUCKETS + 1, second, counter);
  const requests = sum(C.requests);
  if (requests <= 0 || sum(C.stalls) >= STALLS_MAX) return false;
  const served = sum(C.served);
  const expected = Math.max(UNDER_WAY_MAX, served);
  return (
    Math.max(requests, sum(C.handshakes)) - served <= expected &&
    sum(C.waitedS) <= MEAN_WAIT_MAX_S * expected &&
    sum(C.payloadBytes) <= EXCHANGE_BYTES_MAX * expected
  );
};

/** Marks the window of a server that copes. Flow records and logs do not show how long a response took. */
export const describeService = (
  windows: Windows,
  host: Host,
  view: DataView,
  row: number,
): void => {
  if (windows.isOfFlows) return;
  if (host.side === 'destination' && isCoping(host, windows.second))
    WINDOW.set.variedAnswers(view, row, 1);
};
