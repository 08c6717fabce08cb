/** The questions that an actor has received and whose askers may still wait. It must not passivate while there is one. */
import { monotonicMs } from '#native/clock.ts';
import type { ReplyTo } from '../actor.ts';

/** The list is pruned when it has doubled, but not below this length. */
const PRUNED_LEAST = 64;

export class Owed {
  private items: ReplyTo<unknown>[] = [];
  private pruneAt = PRUNED_LEAST;
  private readonly waits: (to: ReplyTo<unknown>) => boolean;

  constructor(waits: (to: ReplyTo<unknown>) => boolean) {
    this.waits = waits;
  }

  add(to: ReplyTo<unknown> | undefined): void {
    if (to !== undefined && this.items.push(to) >= this.pruneAt) this.prune();
  }

  /** True if an asker still waits. */
  any(): boolean {
    this.prune();
    return this.items.length > 0;
  }

  private prune(): void {
    const nowMs = monotonicMs();
    const isOpen = (to: ReplyTo<unknown>): boolean =>
      (to.dueMs ?? Number.POSITIVE_INFINITY) > nowMs && this.waits(to);
    this.items = this.items.filter(isOpen);
    this.pruneAt = Math.max(PRUNED_LEAST, 2 * this.items.length);
  }
}
