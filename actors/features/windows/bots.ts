/**
 * What bots add to the load of a server. The rules for a distributed flood of pages or of empty connections look at a server's traffic
 * as a whole, and at a busy server its visitors dilute that. So the same question is asked of each client: has it done hardly anything
 * else in the last ten seconds, or repeated one request?
 */
import { isInternalAt } from '#proto/private-networks.ts';
import { C, FINE, FINE_BUCKETS, plus, sumOf } from './counters.ts';
import type { Host } from './host.ts';
import { isRepeating } from './repeats.ts';
import type { Segment } from './segment.ts';
import { isShared } from './shared-address.ts';
import { isRequest, type Turn } from './turn.ts';

/** No person loads this many pages without their assets, and no browser opens this many unused connections. */
const EVENTS_MIN = 5;
const PAGE_SHARE_MIN = 0.8;
/** Even a client that downloads files by FTP sends more than this per connection. */
const EMPTY_BYTES_MAX = 4;
/** The most that one client adds per second. A client that floods a server alone is identified by other rules. */
const COUNTED_PER_SECOND_MAX = 6;

const lately = (client: Host, second: number, counter: number): number =>
  sumOf(client, FINE, second - FINE_BUCKETS + 1, second - 1, counter);

const asksOnlyForPages = (client: Host, second: number): boolean => {
  const pages = Math.max(lately(client, second, C.homeRequests), lately(client, second, C.pages));
  return pages >= EVENTS_MIN && pages >= PAGE_SHARE_MIN * lately(client, second, C.requests);
};

const saysNothing = (client: Host, second: number): boolean => {
  const made = lately(client, second, C.handshakes);
  return made >= EVENTS_MIN && lately(client, second, C.payloadBytes) <= EMPTY_BYTES_MAX * made;
};

/** Classifies a client once a second, from its traffic in the preceding seconds. */
const judge = (client: Host, second: number): void => {
  const isAlone = !isShared(client, second);
  const allowed = (isBot: boolean): number => (isBot && isAlone ? COUNTED_PER_SECOND_MAX : 0);
  client.botSecond = second;
  client.botPagesLeft = allowed(asksOnlyForPages(client, second));
  client.botConnectionsLeft = allowed(saysNothing(client, second));
  client.isRepeater = isRepeating(client.repeats, second) && isAlone;
};

/** A server's baseline of repeated requests covers about five minutes. The rate at the node's start is taken as the baseline. */
const USUAL_OVER_S = 300;
const START_S = 30;
const SURGE_FACTOR = 3;

/** Adds repeated requests to the server's baseline, and returns whether that is old enough to compare them with. */
const learnRepeats = (
  server: Host,
  second: number,
  firstSecond: number,
  count: number,
): boolean => {
  if (second > server.usualSecond) {
    server.usualRepeats *= Math.exp((server.usualSecond - second) / USUAL_OVER_S);
    server.usualSecond = second;
  }
  const isStart = second - firstSecond < START_S;
  server.usualRepeats += count / (isStart ? START_S : USUAL_OVER_S);
  return !isStart;
};

/** Some servers are polled all day, so `count` repeated requests in `spanS` matter only if that is far more than usual. */
export const isSurge = (server: Host, count: number, spanS: number): boolean =>
  count >= SURGE_FACTOR * server.usualRepeats * spanS;

type Known = { readonly segment: Segment; readonly firstSecond: number };

/** Adds a request or a completed handshake to the window of its server, if its client is a bot. */
export const countBot = (
  { segment, firstSecond }: Known,
  view: DataView,
  client: Host,
  server: Host,
  turn: Turn,
): void => {
  const { home, second, payloadBytes, sourceAt, destinationAt } = segment;
  const asks = isRequest(turn, payloadBytes);
  if (!asks && !turn.completed) return;
  if (second > client.botSecond) judge(client, second);
  // Internal programs repeat their requests all day.
  if (asks && client.isRepeater && !isInternalAt(home, view, sourceAt, destinationAt)) {
    if (learnRepeats(server, second, firstSecond, 1)) plus(server, C.botRepeats);
  }
  if (asks && client.botPagesLeft > 0) {
    client.botPagesLeft -= 1;
    plus(server, C.botPages);
  }
  if (turn.completed && client.botConnectionsLeft > 0) {
    client.botConnectionsLeft -= 1;
    plus(server, C.botConnections);
  }
};

/** The lead is bounded, so that it follows a change within a second or two of a flood. */
const BOT_LEAD_MAX = 100;

/**
 * Adds the presumed requests of a web flow to the window of its server, if its client is a bot. Short TLS flows add nothing to the
 * server's requests, so the rule cannot tell whether bots send most of them. That is checked here.
 */
export const countBotFlow = (
  { segment, firstSecond }: Known,
  view: DataView,
  client: Host | undefined,
  server: Host,
  requests: number,
): void => {
  const { home, second, sourceAt, destinationAt } = segment;
  if (client !== undefined && second > client.botSecond) judge(client, second);
  const isBot = client?.isRepeater === true && !isInternalAt(home, view, sourceAt, destinationAt);
  const lead = server.repeats.botLead + (isBot ? requests : -requests);
  server.repeats.botLead = Math.max(-BOT_LEAD_MAX, Math.min(BOT_LEAD_MAX, lead));
  if (isBot && learnRepeats(server, second, firstSecond, requests) && lead > 0) {
    plus(server, C.botRepeats, requests);
  }
};
