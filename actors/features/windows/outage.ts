/**
 * When a public service goes down, its visitors keep coming, and their SYNs stay unanswered like those of a flood. Most are new
 * clients, so only their rate sets them apart: it is the service's earlier rate times the number of retransmissions.
 */

/** The state of a destination's busiest TCP service. */
export type Visited = {
  visitedPort: number;
  /** Completed connections per second, as of `visitedSecond`. It decays only when one completes, so it survives an outage. */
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

/** The smoothing factor of the rate, which makes it an average over about ten seconds. */
const VISIT_SHARE = 0.1;
/** A service is down if it has not answered for as long as this many visits usually take. */
const DOWN_AFTER_VISITS = 5;
/** Linux sends a SYN ten times in 35 seconds. */
const SYNS_PER_VISIT_MAX = 16;

/** The busiest port is chosen by majority vote, in which a visit of another port counts `share` against it. */
const isBusiest = (host: Visited, port: number, share: number): boolean => {
  if (port === host.visitedPort) return true;
  host.visits -= share;
  if (host.visits > 0) return false;
  host.visitedPort = port;
  host.visits = 0;
  return true;
};

/** Counts a completed connection to `port`. */
export const noteVisit = (host: Visited, port: number, second: number): void => {
  if (!isBusiest(host, port, VISIT_SHARE)) return;
  if (second > host.visitedSecond) {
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

/** Samples show no completed connections, so `visits` is the rate of sampled segments other than SYNs, over about two minutes. */
const SAMPLE_SHARE = 1 / 120;
/** Samples come at random, so unused excuses are kept for this long. */
const SAVED_S = 3;
/** Each segment takes back this many excuses, so there are none while the service has half of its usual traffic. */
const SEGMENT_COST = 2;

const renewExcuses = (host: Visited, second: number): void => {
  if (second <= host.excusedSecond) return;
  const added = host.visits * (second - host.excusedSecond);
  host.excusedLeft = Math.min(SAVED_S * host.visits, host.excusedLeft + added);
  host.excusedSecond = second;
};

/** Counts a sample that is no SYN. Seconds without any do not lower the rate. */
export const noteSampledSegment = (host: Visited, port: number, second: number): void => {
  if (!isBusiest(host, port, SAMPLE_SHARE)) return;
  renewExcuses(host, second);
  if (second > host.visitedSecond) {
    host.visits *= 1 - SAMPLE_SHARE;
    host.visitedSecond = second;
  }
  host.visits += SAMPLE_SHARE;
  host.excusedLeft = Math.max(-host.visits, host.excusedLeft - SEGMENT_COST);
};

/** Counts a sampled SYN, and says whether it takes the place of a segment that the service no longer gets. */
export const isSampleOfVisitor = (host: Visited, port: number, second: number): boolean => {
  if (port !== host.visitedPort) return false;
  renewExcuses(host, second);
  if (host.excusedLeft < 1) return false;
  host.excusedLeft -= 1;
  return true;
};
