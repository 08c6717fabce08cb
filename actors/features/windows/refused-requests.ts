/** Counts the web requests that got an error response, which a search for files cannot avoid. */
import { C, COARSE, COARSE_BUCKETS, COARSE_SECONDS, plus, sumOf } from './counters.ts';
import type { Host } from './host.ts';
import type { Segment } from './segment.ts';
import { pairOfEquals } from './sketch.ts';
import type { Turn } from './turn.ts';

/** When a user is logged out, a single page causes a dozen requests that are redirected to the login. */
const TO_LOGIN_WEIGHT = 0.25;
/** This many distinct requests in a minute would be reported if they all went to one server. */
const SEARCHED_MIN = 12;
/** At that rate, the next new request comes within this time. */
const NEXT_PATH_S = 5;

/** Returns false if the same request was refused recently, because a program that only retries is not probing. */
export const isNewRefusal = (host: Host, request: number): boolean => {
  if (host.refusals.ring.includes(request)) return false;
  host.refusals.ring[host.refusals.next] = request;
  host.refusals.next = (host.refusals.next + 1) % host.refusals.ring.length;
  return true;
};

/** Whether the client keeps asking for new paths. A crawler or a monitor misses the same few files on every server. */
const isSearching = (host: Host, second: number): boolean => {
  if (host.side !== 'source' || second - host.refusals.second > NEXT_PATH_S) return false;
  const to = Math.floor(second / COARSE_SECONDS);
  return sumOf(host, COARSE, to - COARSE_BUCKETS + 1, to, C.refusedRequests) >= SEARCHED_MIN;
};

/** A retry does not count. But a scanner may try each path on several servers, which must not lower its share of errors. */
export const countRefusedRequest = (host: Host, p: Segment, turn: Turn): void => {
  const ends = pairOfEquals(p.sourceHash, p.destinationHash);
  const isElsewhere = ends !== host.refusals.ends;
  host.refusals.ends = ends;
  if (isNewRefusal(host, turn.refusedRequest)) host.refusals.second = p.second;
  else if (!isElsewhere || !isSearching(host, p.second)) return;
  plus(host, C.refusedRequests, turn.isSentToLogin ? TO_LOGIN_WEIGHT : 1);
};
