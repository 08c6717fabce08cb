/**
 * Whether a web server's failures (500, 502, 503, 504) show that it sheds load. A server at its limit serves some of a client's requests
 * and fails the others. One that fails them all is down, and that is the cause of the client's retries instead of their effect.
 */

/** What a client has seen of the service that failed it last. */
export type Shedding = {
  /** The hash of that service's address and port, or 0 if it has served the client since. */
  failedBy: number;
  /** In how many seconds a success has followed a failure, and the newest of them. */
  recoveries: number;
  recoveredSecond: number;
};

export const newShedding = (): Shedding => ({ failedBy: 0, recoveries: 0, recoveredSecond: 0 });

export const forgetShedding = (shedding: Shedding): void => {
  shedding.failedBy = shedding.recoveries = shedding.recoveredSecond = 0;
};

/** Successes and failures also mix for a moment when an outage begins or ends. */
const RECOVERIES_MIN = 3;
/** The workers of a slow application may all finish at once, so some seconds have no success. */
const PAUSE_MAX_S = 5;

export const noteSuccess = (shedding: Shedding, service: number, second: number): void => {
  if (shedding.failedBy !== service) return;
  shedding.failedBy = 0;
  const pauseS = second - shedding.recoveredSecond;
  if (pauseS === 0) return;
  shedding.recoveries = Math.abs(pauseS) <= PAUSE_MAX_S ? shedding.recoveries + 1 : 1;
  shedding.recoveredSecond = second;
};

/** Returns whether the service sheds load. */
export const noteFailure = (shedding: Shedding, service: number, second: number): boolean => {
  shedding.failedBy = service;
  const isRecent = second - shedding.recoveredSecond <= PAUSE_MAX_S;
  return isRecent && shedding.recoveries >= RECOVERIES_MIN;
};
