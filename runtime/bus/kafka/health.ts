/** Logs once that a part of the bus fails and why, and once that it works again. */
import { faultOf } from './faults.ts';
import type { Say } from './settings.ts';

export type Health = {
  /** `scope` is the connection, a topic or a group. With `atOnce` the first failure is logged without waiting for another. */
  readonly failed: (scope: string, error: unknown, atOnce?: boolean) => void;
  readonly worked: (scope: string) => void;
};

type Trouble = {
  readonly sinceMs: number;
  /** The reason that was logged, or '' while the failure is too recent to log: a leader election takes a moment. */
  reason: string;
  saidMs: number;
};

const PATIENCE_MS = 1000;
/** A changed reason is logged again after this time, because errors change quickly while a broker restarts. */
const CALM_MS = 10_000;

export const openHealth = (say: Say, now: () => number): Health => {
  const troubles = new Map<string, Trouble>();
  return {
    failed: (scope, error, atOnce = false) => {
      const { permanent, reason, remedy } = faultOf(error);
      const atMs = now();
      const known = troubles.get(scope) ?? { sinceMs: atMs, reason: '', saidMs: 0 };
      troubles.set(scope, known);
      if (known.reason === reason) return;
      const young = !atOnce && !permanent && atMs - known.sinceMs < PATIENCE_MS;
      if (known.reason === '' ? young : atMs - known.saidMs < CALM_MS) return;
      known.reason = reason;
      known.saidMs = atMs;
      say('error', `the bus waits for ${scope}: ${reason}`, { remedy });
    },
    worked: (scope) => {
      const known = troubles.get(scope);
      if (known === undefined) return;
      troubles.delete(scope);
      if (known.reason === '') return;
      say('info', `${scope} works again`, { afterMs: now() - known.sinceMs });
    },
  };
};

/** The name of the whole connection in log lines. */
export const CONNECTION = 'Kafka';
