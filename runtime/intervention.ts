/**
 * What operators do to a node other than through its API: commands, and calls over its control socket. An actor of the node may
 * record it (`record` in its `cli.ts`).
 */
import { randomUUID } from 'node:crypto';

export type Intervention = {
  /** The same in all records of one intervention. */
  readonly id: string;
  /** Unix milliseconds. */
  readonly atMs: number;
  readonly who: string;
  /** The command or the call, as `decisions add` or `kill`. */
  readonly action: string;
  /** The actor, or the other arguments as they were typed. */
  readonly target: string;
  /** `begun` means in progress. An intervention with no later outcome was interrupted. */
  readonly outcome: 'begun' | 'done' | 'failed';
  /** Why it failed, or ''. */
  readonly reason: string;
};

/** Returns once the record is on disk, and throws if it cannot be written. */
export type RecordIntervention = (what: Intervention) => void;

export const newIntervention = (
  about: Pick<Intervention, 'who' | 'action' | 'target'>,
  atMs: number,
): Intervention => ({ id: randomUUID(), atMs, outcome: 'begun', reason: '', ...about });
