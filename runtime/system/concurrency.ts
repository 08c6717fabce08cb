/**
 * Actors restart, drain and close one after the other, unless their group's `concurrency` lets its children overlap. That is never
 * assumed, because the runtime cannot see whether they share a lock, a file or a port.
 */
import type { SupervisorSpec } from '../spec.ts';
import type { Member } from './member.ts';
import { groupAt } from './supervision-tree.ts';

/** A group with a `concurrency` above 1, and the path of the child of it to which an actor belongs. */
export type Slot = { readonly group: string; readonly child: string; readonly limit: number };

/** The groups around an actor do not change while it is in the tree. */
const known = new WeakMap<Member, readonly Slot[]>();

/** Returns the outermost group first. */
export const slotsOf = (root: SupervisorSpec, member: Member): readonly Slot[] => {
  let slots = known.get(member);
  if (slots !== undefined) return slots;
  slots = member.place.path.split('.').flatMap((_, k, names) => {
    const group = names.slice(0, k).join('.');
    const limit = groupAt(root, group)?.concurrency ?? 1;
    return limit > 1 ? { group, child: names.slice(0, k + 1).join('.'), limit } : [];
  });
  known.set(member, slots);
  return slots;
};

/** The `concurrency` of the innermost group that contains both actors. */
export const concurrencyOf = (a: readonly Slot[], b: readonly Slot[]): number =>
  a.find(({ group, child }, k) => group === b[k]?.group && child !== b[k].child)?.limit ?? 1;

/** Runs up to `limit` tasks at a time, and the others in the order of their calls. */
export class Semaphore {
  private readonly limit: number;
  private readonly waiting: (() => void)[] = [];
  /** The number of tasks that run or wait. */
  pending = 0;

  constructor(limit: number) {
    this.limit = limit;
  }

  async run(task: () => Promise<unknown>): Promise<void> {
    if (this.pending++ >= this.limit) await new Promise<void>((go) => this.waiting.push(go));
    try {
      await task();
    } finally {
      this.pending--;
      this.waiting.shift()?.();
    }
  }
}

/** `isAwaited` is false if no other actor's turn depends on the end of this one. */
type Work = (member: Member, isAwaited: boolean) => Promise<unknown>;

/**
 * Does the work for each actor in the given order. The children of a concurrent group share the turn of the first of them, but those
 * that were started at run time have another turn than those of the initial tree.
 */
export const inTurns = (
  root: SupervisorSpec,
  all: readonly Member[],
  work: Work,
): Promise<void> => {
  const take = async (members: readonly Member[], depth: number, isAwaited: boolean) => {
    const slotOf = (m: Member): Slot | undefined => slotsOf(root, m)[depth];
    const turnOf = (m: Member): Member | string =>
      slotOf(m) === undefined ? m : `${slotOf(m)!.group} ${m.place.origin === undefined}`;
    const turns = [...Map.groupBy(members, turnOf).values()];
    for (const turn of turns) {
      const isFollowed = isAwaited || turn !== turns.at(-1);
      const limit = slotOf(turn[0]!)?.limit;
      if (limit === undefined) {
        await work(turn[0]!, isFollowed);
        continue;
      }
      const children = [...Map.groupBy(turn, (m) => slotOf(m)!.child).values()];
      const semaphore = new Semaphore(limit);
      const run = (child: readonly Member[], k: number): Promise<void> =>
        semaphore.run(() => take(child, depth + 1, isFollowed || k + limit < children.length));
      await Promise.all(children.map(run));
    }
  };
  return take(all, 0, false);
};
