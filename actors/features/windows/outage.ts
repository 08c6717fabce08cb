/**
 * When a public service goes down, its visitors keep coming, and their SYNs stay unanswered like those of a flood. Most of them were never
 * there before, so only their number tells: it is what the service used to have, times the retransmissions.
 */

/** Of the busiest TCP service of a destination. */
export type Visited = {
  visitedPort: number;
  /** Completed connections a second, as of `visitedSecond`. Time passes for it only with them, so it lasts through an outage. */
  visits: number;
  visitedSecond: number;
  /** When it sent its last SYN-ACK. */
  answeredUs: number;
  /** How many more SYNs are excused in `excusedSecond`. */
  excusedLeft: number;
  excusedSecond: number;
};

export const forgetVisits = (host: Visited): void => {
  host.visitedPort = host.visits = host.visitedSecond = 0;
  host.answeredUs = host.excusedLeft = host.excusedSecond = 0;
};

/** What a visit adds to the rate, and a second takes from it: the rate is that of about ten seconds. */
const VISIT_SHARE = 0.1;
/** A service is down when it has answered nobody in the time of so many visits. */
const DOWN_AFTER_VISITS = 5;
/** Linux sends a SYN ten times in 35 seconds. */
const SYNS_PER_VISIT_MAX = 16;

/** A connection to `port` was completed. Another port takes the place of the busiest one by majority. */
export const noteVisit = (host: Visited, port: number, second: number): void => {
  if (port !== host.visitedPort) {
    host.visits -= VISIT_SHARE;
    if (host.visits > 0) return;
    host.visitedPort = port;
    host.visits = 0;
  } else if (second > host.visitedSecond) {
    host.visits *= (1 - VISIT_SHARE) ** (second - host.visitedSecond);
  }
  host.visits += VISIT_SHARE;
  host.visitedSecond = second;
};

export const noteAnswer = (host: Visited, port: number, timeUs: number): void => {
  if (port === host.visitedPort) host.answeredUs = timeUs;
};

/** Counts a SYN to `port`, and says whether the usual visitors of a service that is down account for it. */
export const isOfVisitor = (host: Visited, port: number, timeUs: number): boolean => {
  if (port !== host.visitedPort) return false;
  if ((host.visits * (timeUs - host.answeredUs)) / 1e6 < DOWN_AFTER_VISITS) return false;
  const second = Math.floor(timeUs / 1e6);
  if (second > host.excusedSecond) {
    host.excusedSecond = second;
    host.excusedLeft = Math.floor(SYNS_PER_VISIT_MAX * host.visits);
  }
  host.excusedLeft -= 1;
  return host.excusedLeft >= 0;
};
