/**
 * The housekeeping that a block does before its transactions: it removes expired nonces, policies and old records. It is bounded,
 * has the same order on every replica, and depends only on the branch, not on how much of that is committed locally.
 */
import { activeKey, type PolicyState, policyKey, type StateKey, TOTALS_KEY } from '#proto/state.ts';
import {
  type Due,
  dueBy,
  dueOf,
  dueOfBytes,
  dueOrder,
  SUBJECTS,
  type Subject,
  subjectOf,
} from './agenda.ts';
import { allowNoMore } from './allowances.ts';
import { accept, must, read, type Scratch, uncommittedOf, write, written } from './scratch.ts';
import type { Branch } from './version.ts';

/** The most keys of each subject that one block sweeps. */
export const SWEEP_MAX: Readonly<Record<Subject, number>> = {
  nonces: 2000,
  policies: 100,
  retention: 1000,
};

/** Yields the expired keys of the committed state and of the uncommitted ancestors, in `dueOrder`. */
function* dueInBranch(branch: Branch, subject: Subject, timeMs: number): Generator<Due> {
  const above = branch.uncommitted
    .flatMap((version) => version.dues)
    .filter((due) => due.dueMs <= timeMs && subjectOf(due.key) === subject)
    .sort(dueOrder);
  let next = 0;
  for (const due of dueBy(branch.book, subject, timeMs)) {
    while (next < above.length && dueOrder(above[next] as Due, due) < 0) {
      yield above[next++] as Due;
    }
    yield due;
  }
  yield* above.slice(next);
}

/** Returns when the key's newest value expires, or undefined if the key does not exist. */
const dueAt = (pad: Scratch, { book, uncommitted }: Branch, key: string): number | undefined => {
  const own = written(pad, key);
  if (own !== undefined) return own === null ? undefined : dueOf(key, own, book.parameters);
  const above = uncommitted.length === 0 ? undefined : uncommittedOf(pad.branch, key);
  if (above === undefined) return book.dueMs.get(key);
  return above === null ? undefined : dueOfBytes(key, above, book.parameters);
};

const sweepPolicy = (pad: Scratch, key: StateKey<PolicyState>): void => {
  const policy = must(pad, key);
  write(pad, key, null);
  if (policy.status !== 'active') return;
  const totals = must(pad, TOTALS_KEY);
  write(pad, TOTALS_KEY, { ...totals, active: totals.active - 1 });
  const inForce = activeKey(policy.target, policy.action);
  if (key === policyKey(read(pad, inForce)?.policy ?? '')) write(pad, inForce, null);
  if (policy.action === 'allow') allowNoMore(pad, key.slice(policyKey('').length));
};

export const sweep = (pad: Scratch, branch: Branch, timeMs: number): void => {
  for (const subject of SUBJECTS) {
    let left = SWEEP_MAX[subject];
    for (const { key, dueMs } of dueInBranch(branch, subject, timeMs)) {
      if (left === 0) break;
      // An uncommitted block may have removed or renewed the key. Only the expiry of the newest
      // value counts, whether or not this replica has committed that value yet.
      if (dueAt(pad, branch, key) !== dueMs) continue;
      if (subject === 'policies') sweepPolicy(pad, key);
      else write(pad, key, null);
      accept(pad);
      left -= 1;
    }
  }
};
