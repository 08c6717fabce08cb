/** The stops that supervision carries out: of children on request, and of the actors in a supervisor's plan. */
import { inTurns, Semaphore, type Slot, slotsOf } from './concurrency.ts';
import { lineOf, type Member } from './member.ts';
import type { Population } from './population.ts';
import { stopActor } from './stopping.ts';

export class Stops {
  private readonly population: Population;
  private readonly stuck: (member: Member) => void;
  /** Actors that are stopped on request. They stay in the tree for a while, so a plan may still name them. */
  private readonly removals = new WeakMap<Member, Promise<void>>();
  /** Only concurrent groups with removals under way have an entry. */
  private readonly semaphores = new Map<string, Semaphore>();

  /** `stuck` is called if the thread of an actor that has not closed cannot be terminated. */
  constructor(population: Population, stuck: (member: Member) => void) {
    this.population = population;
    this.stuck = stuck;
  }

  isRemoved(member: Member): boolean {
    return this.removals.has(member);
  }

  /** Resolves when those of these actors have closed that are being removed. */
  async removed(members: readonly Member[]): Promise<void> {
    await Promise.all(members.flatMap((m) => this.removals.get(m) ?? []));
  }

  /** Begins to stop the actors of one child permanently, in reverse order. Returns true if its group is concurrent. */
  remove(members: readonly Member[], ended: (member: Member) => void): boolean {
    const { root } = this.population.census;
    const closeAll = (): Promise<void> =>
      inTurns(root, members.toReversed(), async (m) => {
        if (this.population.isGone(m)) return;
        await this.one(m, true);
        ended(m);
      });
    const slot = slotsOf(root, members[0]!).find(({ child }) => child === lineOf(members));
    const closing = slot === undefined ? closeAll() : this.inSlot(slot, closeAll);
    for (const m of members) this.removals.set(m, closing);
    return slot !== undefined;
  }

  async one(member: Member, forGood = false): Promise<void> {
    if (!(await stopActor(this.population, member, forGood))) this.stuck(member);
  }

  /** Stops these actors in the given order, and permanently if they are among `gone`. Any other is skipped if it `drains` by its turn. */
  all(
    members: readonly Member[],
    gone: ReadonlySet<Member>,
    drains: (m: Member) => boolean,
  ): Promise<void> {
    return inTurns(this.population.census.root, members, async (m) => {
      if (gone.has(m) || !drains(m)) await this.one(m, gone.has(m));
    });
  }

  private async inSlot({ group, limit }: Slot, task: () => Promise<void>): Promise<void> {
    const semaphore = this.semaphores.get(group) ?? new Semaphore(limit);
    this.semaphores.set(group, semaphore);
    await semaphore.run(task);
    if (semaphore.pending === 0) this.semaphores.delete(group);
  }
}
