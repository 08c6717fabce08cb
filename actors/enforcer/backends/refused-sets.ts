/**
 * Finds the kinds of rules that a kernel refuses, usually because it lacks a module. A kind is one set with its rules. All rules are
 * written together, so one refused kind would make every policy fail.
 */
import type { Result } from '#proto/result.ts';
import type { Fault } from './backend.ts';
import type { SetSpec } from './set-elements.ts';

export type Trials = {
  readonly probe: () => Promise<Result<void, Fault>>;
  /** Tests whether the kernel accepts a set and its rules, without touching what is in force. */
  readonly trySet: (set: SetSpec) => Promise<Result<void, Fault>>;
};

/** The firewall's answer for each refused set, by the name of the set. */
export type Refusals = ReadonlyMap<string, Fault>;

export type RefusedSets = {
  /** Finds out which of these sets have made a write fail. */
  readonly find: (suspects: readonly SetSpec[]) => Promise<Refusals>;
  /** Tries those of the sets that were refused before, because a module may have been loaded since. */
  readonly retry: (sets: readonly SetSpec[]) => Promise<Refusals>;
};

export const refusedSets = ({ probe, trySet }: Trials): RefusedSets => {
  const names = new Set<string>();
  const retry = async (sets: readonly SetSpec[]): Promise<Refusals> => {
    const refusals = new Map<string, Fault>();
    for (const set of sets.filter(({ name }) => names.has(name))) {
      const tried = await trySet(set);
      if (tried.ok) names.delete(set.name);
      else refusals.set(set.name, tried.error);
    }
    return refusals;
  };
  const find = async (suspects: readonly SetSpec[]): Promise<Refusals> => {
    const failing: SetSpec[] = [];
    // Limits must not be written without the exempt networks, so their sets are never left out.
    for (const set of suspects.filter(({ effect }) => effect.action !== 'allow')) {
      if ((await trySet(set)).ok) continue;
      // An outage must not lift blocks, so a set counts as refused only if it fails both before and after a call that works.
      if (!(await probe()).ok) return new Map();
      failing.push(set);
    }
    for (const { name } of failing) names.add(name);
    return retry(failing);
  };
  return { find, retry };
};
