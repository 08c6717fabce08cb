/** The starts that are due or under way, and which of them may overlap. */
import type { SupervisorSpec } from '../spec.ts';
import { concurrencyOf, slotsOf } from './concurrency.ts';
import type { FirstStart } from './first-start.ts';
import type { Member } from './member.ts';
import type { Newcomers } from './newcomers.ts';
import type { Population } from './population.ts';

/** The name of a child of the root, or the index of a thread. */
type Group = string | number;
/** The starts of a group that are under way, the restarts among them, and the actors that they keep waiting. */
type UnderWay = { readonly all: Member[]; readonly restarts: Member[]; readonly waiting: Member[] };

export class Starts {
  /** Actors that should run and do not, and when they may be started. */
  readonly wanted = new Map<Member, number>();
  /** Starts under way. */
  readonly busy = new Map<Member, Promise<void>>();
  private readonly strategy: SupervisorSpec['strategy'];
  private readonly population: Population;
  private readonly first: FirstStart;
  private readonly newcomers: Newcomers;

  constructor(
    root: SupervisorSpec,
    population: Population,
    first: FirstStart,
    newcomers: Newcomers,
  ) {
    this.strategy = root.strategy;
    this.population = population;
    this.first = first;
    this.newcomers = newcomers;
  }

  get isIdle(): boolean {
    return this.wanted.size === 0 && this.busy.size === 0;
  }

  /** Whether the actor has yet to start for the first time. */
  isNew(m: Member): boolean {
    return this.newcomers.has(m) || this.first.awaits(m.place.path);
  }

  /** Calls `start` for each actor that is due and may begin, and `over` whenever something has settled that others may wait for. */
  beginDue(nowMs: number, start: (m: Member) => Promise<void>, over: () => void): void {
    if (this.wanted.size === 0) return;
    const held = new Set<Group>();
    const groups = new Map<Group, UnderWay>();
    const underWayAt = (m: Member): UnderWay => {
      const group = this.group(m);
      if (!groups.has(group)) groups.set(group, { all: [], restarts: [], waiting: [] });
      return groups.get(group)!;
    };
    for (const m of this.busy.keys()) this.note(m, underWayAt(m));
    for (const m of this.population.members) {
      const notBeforeMs = this.wanted.get(m);
      if (notBeforeMs === undefined || notBeforeMs > nowMs) continue;
      const underWay = underWayAt(m);
      const mayJoin = this.mayJoin(m, underWay);
      if (!mayJoin) underWay.waiting.push(m);
      if (!mayJoin || !this.isReady(m)) continue;
      // A start on a thread that is being ended would fail and count as a crash. The rest of the group waits too, to keep its order.
      const ending = this.population.thread(m)?.ending();
      if (ending !== undefined) {
        held.add(this.group(m));
        void ending.then(over);
      }
      if (held.has(this.group(m))) continue;
      this.wanted.delete(m);
      const work = start(m).finally(() => {
        this.busy.delete(m);
        over();
      });
      this.busy.set(m, work);
      this.note(m, underWay);
    }
  }

  /** Members of one group restart one after the other: a child of the root, or the actors of a thread. */
  private group({ place: { path, thread } }: Member): Group {
    if (this.strategy !== 'one_for_one') return '';
    const dot = path.indexOf('.');
    return dot < 0 ? thread : path.slice(0, dot);
  }

  /** First starts follow their own order and may overlap. A restart overlaps only with other children of a concurrent group. */
  private mayJoin(m: Member, { all, restarts, waiting }: UnderWay): boolean {
    const isNew = this.isNew(m);
    const others = isNew ? restarts : all;
    if (others.length === 0) return true;
    const { root } = this.population.census;
    const own = slotsOf(root, m);
    const limitWith = (other: Member): number => concurrencyOf(own, slotsOf(root, other));
    const taken = isNew ? 1 : Math.max(1, restarts.length);
    if (others.some((other) => limitWith(other) <= taken)) return false;
    // As in `inTurns`, the children of two concurrent groups that were started alternately need not alternate again.
    const isElsewhere = (other: Member): boolean => {
      const [slot] = slotsOf(root, other);
      return (
        slot !== undefined && slot.child === other.place.origin && slot.group !== own[0]!.group
      );
    };
    return waiting.every((other) => limitWith(other) > 1 || isElsewhere(other));
  }

  private isReady(m: Member): boolean {
    if (this.busy.has(m)) return false;
    if (this.first.awaits(m.place.path) && !this.first.mayBegin(m.place.path)) return false;
    return this.newcomers.mayBegin(m);
  }

  private note(m: Member, { all, restarts }: UnderWay): void {
    all.push(m);
    if (!this.isNew(m)) restarts.push(m);
  }
}
