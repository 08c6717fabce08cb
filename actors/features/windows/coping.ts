/**
 * Whether a web server copes with its requests. Its traffic rises as much for a partner's batch as for a flood, but a flood that does
 * harm cannot avoid a queue, in which its own requests wait too.
 */
import { WINDOW } from '#proto/flow-batch.ts';
import { unasked } from '#proto/unsolicited.ts';
import { serversOf } from '#proto/window.ts';
import { topPeerIn } from './bystanders.ts';
import {
  C,
  COARSE,
  COARSE_BUCKETS,
  COARSE_SECONDS,
  FINE,
  FINE_BUCKETS,
  plus,
  settle,
  sumOf,
} from './counters.ts';
import type { Host } from './host.ts';
import type { HostTable } from './host-table.ts';
import { isWeb, type Turn } from './turn.ts';

/** Larger exchanges can fill the server's link although it begins each response at once. */
const EXCHANGE_BYTES_MAX = 65_536;
/** One long poll must not outweigh hundreds of prompt responses. */
const WAIT_MAX_S = 2;
/** A client that gets an error loses about this much time until it tries again. */
const FAILURE_S = 1;

/** Times are whole seconds. */
const AT_ONCE_S = 1;

/** Whether the server ends a new connection without a response, as a proxy does that has no backend or is at its limit. */
const turnsAway = (turn: Turn): boolean =>
  turn.closed && !turn.fromInitiator && turn.answerBytes === 0 && turn.seconds <= AT_ONCE_S;

/**
 * Counts a packet for its client or its server. A response counts with the next request or at the close. Times are whole
 * seconds, so a wait of 10 ms counts as one second in one case out of a hundred, which adds up to the same.
 */
export const countService = (host: Host, turn: Turn, payloadBytes: number): void => {
  if (turnsAway(turn)) plus(host, C.turnedAway);
  if (!isWeb(turn)) return;
  if (turn.failed && !turn.isShed && turn.waitedSeconds === 0) plus(host, C.outageErrors);
  const waitedS = turn.waitedSeconds + (turn.isShed ? FAILURE_S : 0);
  // A server's event streams to its other clients pause within a response too, so such pauses count only for the client.
  if (waitedS > 0 && (host.side === 'source' || turn.lastAnswerBytes === payloadBytes)) {
    plus(host, C.waitedS, Math.min(WAIT_MAX_S, waitedS));
  }
  if (!turn.asked && !turn.closed) return;
  const bytes = turn.asked ? turn.readBytes : turn.lastAnswerBytes;
  if (bytes > 0 && bytes <= EXCHANGE_BYTES_MAX) plus(host, C.served);
};

const MEAN_WAIT_MAX_S = 0.1;
/** A client's first requests are all under way at once, so this many show no trouble yet. */
const UNDER_WAY_MAX = 100;
/** A few stalled connections are clients on bad links. */
const STALLS_MAX = 8;

/** Sums a counter over the ten seconds up to `second`. */
const sumsUpTo =
  (host: Host, second: number) =>
  (counter: number): number =>
    sumOf(host, FINE, second - FINE_BUCKETS + 1, second, counter);

const TURNED_AWAY_SHARE_MIN = 0.9;

/** Whether nearly all connections ended before any request. Clients of a server that speaks first, such as MySQL, then send nothing. */
const isTurningAway = (host: Host, second: number): boolean => {
  const sum = sumsUpTo(host, second);
  return sum(C.requests) <= 0 && sum(C.turnedAway) > TURNED_AWAY_SHARE_MIN * sum(C.handshakes);
};

/**
 * The connections that were turned away in seconds without any response. An outage is the cause of such retries. A server that goes on
 * answering is at its limit instead, and a flood may have brought it there.
 */
const lostToOutage = (host: Host, second: number): number => {
  let count = 0;
  for (let at = second - FINE_BUCKETS + 1; at <= second; at += 1) {
    if (sumOf(host, FINE, at, at, C.served) === 0) count += sumOf(host, FINE, at, at, C.turnedAway);
  }
  return count;
};

/** Times are whole seconds, so errors that take 200 ms seem prompt this often. */
const DOWN_SHARE_MIN = 0.8;
/** A stray error may be the only response of a quiet second. */
const DOWN_ERRORS_MIN = 3;

/**
 * Whether nearly all requests failed for an outage in one of the last ten seconds. The waits around it say nothing about the retries: a
 * proxy takes seconds to give its backend up, and a backend that returns first works off its queue.
 */
export const isDown = (host: Host, second: number): boolean => {
  for (let at = second - FINE_BUCKETS + 1; at <= second; at += 1) {
    const errors = sumOf(host, FINE, at, at, C.outageErrors);
    if (errors < DOWN_ERRORS_MIN) continue;
    if (errors > DOWN_SHARE_MIN * sumOf(host, FINE, at, at, C.requests)) return true;
  }
  return false;
};

/** Judges the ten seconds up to `second`, whatever the span of the window, because one second has too few samples. */
const isCoping = (host: Host, second: number): boolean => {
  const sum = sumsUpTo(host, second);
  const requests = sum(C.requests);
  // Stalls are what the rule for slow requests counts, so a server has the higher limit of `isTiedUp`.
  if (requests <= 0 || (host.side === 'source' && sum(C.stalls) >= STALLS_MAX)) return false;
  const served = sum(C.served);
  const ended = served + lostToOutage(host, second);
  const expected = Math.max(UNDER_WAY_MAX, ended);
  // A server whose backlog is full ignores a SYN, and the client sends it again after a second.
  const connectingS = Math.max(0, sum(C.synOnly) - sum(C.synAck) - UNDER_WAY_MAX);
  const waitedS = isDown(host, second) ? 0 : sum(C.waitedS);
  return (
    Math.max(requests, sum(C.handshakes)) - ended <= expected &&
    waitedS + connectingS <= MEAN_WAIT_MAX_S * Math.max(UNDER_WAY_MAX, served) &&
    sum(C.payloadBytes) <= EXCHANGE_BYTES_MAX * expected
  );
};

/** About the number of workers of a small web server. `math` flags an external client for as many slow requests. */
const SLOTS = 140;

/** Whether the stalled connections of the last minute can fill a server, however few requests it gets. */
const isTiedUp = (server: Host, second: number): boolean => {
  const to = Math.floor(second / COARSE_SECONDS);
  return sumOf(server, COARSE, to - COARSE_BUCKETS + 1, to, C.stalls) >= SLOTS;
};

/** No rule reports a flood by itself with fewer requests in ten seconds, or fewer unsolicited packets in a window. */
const FLOOD_MIN = { requests: 500, unasked: 30 } as const;

/** Whether a server gets too little for a flood. A few dozen long connections are enough to raise the traffic of a quiet one. */
const isLightlyUsed = (server: Host, second: number, view: DataView, row: number): boolean => {
  if (unasked(view, row) >= FLOOD_MIN.unasked || WINDOW.get.tcpPackets(view, row) === 0)
    return false;
  const sum = sumsUpTo(server, second);
  return sum(C.requests) < FLOOD_MIN.requests && sum(C.handshakes) < SLOTS;
};

/** A client that is this fast at one server for one second is a flood, however well its server copes. */
const FLOOD_PER_SECOND = 600;

const isModerate = (client: Host, second: number, servers: number): boolean => {
  const { connections, fetches } = client.repeats;
  // A short TLS connection counts as several requests.
  const isOfHandshakes = connections.hasHandshake && connections.length > fetches.length;
  const counter = isOfHandshakes ? C.handshakes : C.requests;
  for (let at = second - FINE_BUCKETS + 1; at <= second; at += 1) {
    if (sumOf(client, FINE, at, at, counter) >= servers * FLOOD_PER_SECOND) return false;
  }
  return true;
};

type Known = {
  readonly destinations: HostTable;
  readonly second: number;
  readonly isOfFlows: boolean;
  readonly settings: { readonly repeatsBySize: boolean };
};

/**
 * Whether a client is moderate, and is not known to overload its server. In its sums over several servers, the outage of one looks like
 * an overload of all. So a server that gets most of the traffic is judged by its own sums too.
 */
const isHarmless = (
  { destinations, second }: Known,
  client: Host,
  view: DataView,
  row: number,
): boolean => {
  const servers = serversOf(view, row);
  if (!isModerate(client, second, servers)) return false;
  if (servers > 1 || isCoping(client, second)) return true;
  if (WINDOW.get.distinctPeers(view, row) <= 1) return false;
  const server = topPeerIn(destinations, view, row);
  if (server === undefined) return false;
  settle(server);
  return isCoping(server, second);
};

/**
 * Marks the window of a server that copes and that of a client that is turned away. Also withdraws the repeated requests of a client that
 * is served promptly at a moderate rate. Flow records and logs do not show how long a response took.
 */
export const describeService = (windows: Known, host: Host, view: DataView, row: number): void => {
  const { second, settings, isOfFlows } = windows;
  if (isOfFlows) return;
  if (host.side === 'destination') {
    const isUnharmed =
      !isTiedUp(host, second) && (isLightlyUsed(host, second, view, row) || isCoping(host, second));
    if (isUnharmed || isTurningAway(host, second)) WINDOW.set.variedAnswers(view, row, 1);
  } else if (WINDOW.get.payloadBytes(view, row) === 0) {
    if (isTurningAway(host, second)) WINDOW.set.variedAnswers(view, row, 1);
  } else if (WINDOW.get.repeats(view, row) > 0 && !settings.repeatsBySize) {
    if (isHarmless(windows, host, view, row)) WINDOW.set.repeats(view, row, 0);
  }
};
