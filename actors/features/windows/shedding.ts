/**
 * Whether a web server's failures (500, 502, 503, 504) show that it sheds load. A server at its limit serves some of a client's requests
 * and fails the others. One that fails them all is down, and that is the cause of the client's retries instead of their effect.
 * But a flood can bring a server down at once: nginx stops using a backend for ten seconds when its backlog overflows.
 */

/** What a client has seen of the service that failed it last. */
export type Shedding = {
  /** The hash of that service's address and port, or 0 if it has served the client since. */
  failedBy: number;
  /** In how many seconds a success has followed a failure, and the newest of them. */
  recoveries: number;
  recoveredSecond: number;
  /** When the client got its first response from any service; 0 = never. */
  firstSecond: number;
  /** The newest second of the failures that began with the client's arrival. */
  blamedSecond: number;
  /** Whether the client was still served a while after it came, so that its arrival has harmed no service. */
  isEstablished: boolean;
};

export const newShedding = (): Shedding => ({
  failedBy: 0,
  recoveries: 0,
  recoveredSecond: 0,
  firstSecond: 0,
  blamedSecond: 0,
  isEstablished: false,
});

export const forgetShedding = (shedding: Shedding): void => {
  shedding.failedBy = shedding.recoveries = shedding.recoveredSecond = 0;
  shedding.firstSecond = shedding.blamedSecond = 0;
  shedding.isEstablished = false;
};

/** Successes and failures also mix for a moment when an outage begins or ends. */
const RECOVERIES_MIN = 3;
/** The workers of a slow application may all finish at once, so some seconds have no success. */
const PAUSE_MAX_S = 5;
/** An outage with another cause rarely begins this soon after a client's first response. */
const ARRIVAL_S = 2;
/** A flood that harms a server does so sooner than this. */
const ESTABLISHED_S = 10;

export const noteSuccess = (shedding: Shedding, service: number, second: number): void => {
  shedding.firstSecond ||= second;
  shedding.isEstablished ||= second - shedding.firstSecond >= ESTABLISHED_S;
  if (shedding.failedBy !== service) return;
  shedding.failedBy = 0;
  if (Math.abs(second - shedding.firstSecond) <= ARRIVAL_S) shedding.blamedSecond = second;
  const pauseS = second - shedding.recoveredSecond;
  if (pauseS === 0) return;
  shedding.recoveries = Math.abs(pauseS) <= PAUSE_MAX_S ? shedding.recoveries + 1 : 1;
  shedding.recoveredSecond = second;
};

/** Returns whether the service sheds load, or has gone down under this client's first requests. */
export const noteFailure = (shedding: Shedding, service: number, second: number): boolean => {
  shedding.firstSecond ||= second;
  shedding.failedBy = service;
  if (Math.abs(second - shedding.blamedSecond) <= PAUSE_MAX_S) {
    shedding.blamedSecond = second;
    return true;
  }
  const isRecent = second - shedding.recoveredSecond <= PAUSE_MAX_S;
  return isRecent && shedding.recoveries >= RECOVERIES_MIN;
};
