/** Compares what is enforced with what the chain has committed, and repairs the difference. */
import type { Entry } from '../policies/registry.ts';
import {
  type Applied,
  type Backend,
  type Fault,
  failed,
  gone,
  type Inspection,
  NO_PACKETS,
  takenOut,
} from './backend.ts';

export type Reconciled = {
  /** The desired policies that were not in force. */
  readonly missing: readonly Entry[];
  /** The number of our policies, rules and elements that were in force without being desired. */
  readonly foreign: number;
  /** The outcome for every desired policy after the repair; empty if nothing was written. */
  readonly outcomes: readonly Applied[];
  readonly packets: Inspection['packets'];
  readonly effects: Inspection['effects'];
  /** The backend was read, and it enforces exactly the desired policies, except for those that are known to have failed. */
  readonly isEqual: boolean;
  /** Why the backend could not be read, written anew, or cleared for the brake. */
  readonly fault: Fault | undefined;
};

const NOTHING = {
  ...{ missing: [], foreign: 0, outcomes: [], packets: NO_PACKETS, effects: new Map() },
  ...{ isEqual: false, fault: undefined },
};

/**
 * Writes only the policies that had failed. One of them may fail every few seconds for days, and writing everything anew each time
 * would refill the budgets of all limits and erase what the firewall has counted.
 */
const retry = async (
  backend: Backend,
  desired: readonly Entry[],
  missing: readonly Entry[],
  atMs: number,
): Promise<readonly Applied[]> => {
  const retried = new Map((await backend.change(missing, [], atMs)).map((one) => [one.id, one]));
  return desired.map(({ id, reason }) => retried.get(id) ?? { id, ok: true, reason });
};

export const reconcile = async (
  backend: Backend,
  desired: readonly Entry[],
  now: () => number,
): Promise<Reconciled> => {
  const census = await backend.inspect(now());
  if (!census.ok) return { ...NOTHING, fault: census.error };
  const { ids, packets, effects, isBare = false, unread } = census.value;
  const missing = desired.filter((entry) => !ids.has(entry.id));
  const wanted = new Set(desired.map((entry) => entry.id));
  const foreign = census.value.foreign + [...ids].filter((id) => !wanted.has(id)).length;
  // A policy that has ended may still be in force in a part that cannot be read.
  const isWhole = unread === undefined;
  if (missing.length + foreign === 0 && !isBare)
    return { ...NOTHING, packets, effects, isEqual: isWhole, fault: unread };
  const isIntact =
    foreign === 0 &&
    !isBare &&
    desired.every(({ id, status }) => status === (ids.has(id) ? 'applied' : 'failed'));
  const outcomes = await (isIntact
    ? retry(backend, desired, missing, now())
    : backend.restore(desired, now()));
  // A retry that fails says nothing about the policies in force.
  const fault = unread ?? (isIntact ? undefined : backend.writeFault?.());
  return { missing, foreign, outcomes, packets, effects, isEqual: isIntact && isWhole, fault };
};

/** Writes all desired policies without comparing first, because rules that exist at startup are not trusted. */
export const restore = async (
  backend: Backend,
  desired: readonly Entry[],
  now: () => number,
): Promise<Reconciled> => {
  const outcomes = await backend.restore(desired, now());
  return { ...NOTHING, outcomes, fault: backend.writeFault?.() };
};

/** Runs while the brake is engaged. It removes all of our rules and reports every policy as failed because of the brake. */
export const suspend = async (
  backend: Backend,
  desired: readonly Entry[],
  why: Fault,
): Promise<Reconciled> => {
  const cleared = await backend.clear();
  return {
    ...NOTHING,
    outcomes: desired.map((entry) => failed(entry, why)),
    isEqual: cleared.ok,
    fault: cleared.ok ? undefined : cleared.error,
  };
};

/**
 * Takes the place of `backend.change` while the brake is engaged. The backend may still hold a policy that has ended, because clearing it
 * has failed or is not due yet.
 */
export const changeSuspended = async (
  backend: Backend,
  entries: readonly Entry[],
  ended: readonly string[],
  why: Fault,
): Promise<readonly Applied[]> => {
  const outcomes = entries.map((entry) => failed(entry, why));
  if (ended.length === 0) return outcomes;
  const cleared = await backend.clear();
  return [...outcomes, ...(cleared.ok ? gone(ended, why.code) : takenOut(ended, cleared))];
};
