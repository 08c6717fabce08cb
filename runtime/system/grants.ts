/**
 * Tells threads in advance which of their actors they may restart by themselves: those that their supervisor would restart alone and
 * at once.
 */
import { monotonicMs } from '#native/clock.ts';
import { oncePer } from '#proto/once-per.ts';
import { attempt, BACKOFF, delayMs, seedOf } from '#supervisors/backoff.ts';
import type { History, Settings } from '#supervisors/decide.ts';
import { comesBackAlone, forgetsAtMs } from '#supervisors/grant.ts';
import { comesBack } from '#supervisors/strategy.ts';
import type { Leaf, Supervisor } from '#supervisors/tree.ts';
import type { Judgement } from './judgement.ts';
import type { Member } from './member.ts';
import type { Population } from './population.ts';

/**
 * The pause between two checks of all grants, for each full hundred of actors. Without it, many crashes would keep the main thread busy.
 * A missing grant only makes a restart slower, and the supervisor reverses a restart under an outdated one.
 */
const PAUSE_MS = 10;

type Candidates = Map<string, { readonly group: Supervisor; readonly leaf: Leaf }>;

/**
 * Collects the actors that could be restarted alone, by path. Where siblings restart together, an actor cannot be if another one runs
 * after it. `away` holds the paths of those that have ended.
 */
const candidatesIn = (
  group: Supervisor,
  away: ReadonlySet<string>,
  found: Candidates = new Map(),
): Candidates => {
  const runs = ({ kind, path }: Supervisor | Leaf): boolean => kind === 'actor' && !away.has(path);
  const first = group.strategy === 'one_for_one' ? 0 : group.children.findLastIndex(runs);
  for (const [k, child] of group.children.entries()) {
    if (child.kind === 'supervisor') candidatesIn(child, away, found);
    else if (k >= first) found.set(child.path, { group, leaf: child });
  }
  return found;
};

/**
 * Answers `comesBackAlone` for each running actor of a `one_for_one` group. A decision takes time for the whole group and its history,
 * so one for each actor would be too slow in a large group.
 */
const aloneIn = (
  group: Supervisor,
  history: History,
  atMs: number,
  settings: Settings,
): ((leaf: Leaf) => boolean) => {
  const { intensity, asks, backoff = settings.backoff ?? BACKOFF } = group;
  const sinceMs = atMs - intensity.periodS * 1000;
  const recent = (history.restarts[group.path] ?? []).filter(({ fromMs }) => fromMs > sinceMs);
  if (asks || recent.length + 1 > intensity.restarts) return () => false;
  const gone = new Set(history.gone);
  return ({ path, restart }) => {
    if (gone.has(path) || !comesBack(restart, 'crash')) return false;
    const { count } = attempt(history.attempts[path], atMs, backoff);
    return delayMs(count, seedOf(settings.seed, path), backoff) === 0;
  };
};

export class Grants {
  private readonly population: Population;
  private readonly judgement: Judgement;
  private readonly seed: number;
  /** The actors whose grants need checking. Undefined means all actors, after an event that may affect any of them. */
  private unsure: Set<Member> | undefined;
  private timer: NodeJS.Timeout | undefined;
  private notBeforeMs = 0;
  /** How many grants each actor has used, as far as the restart history has recorded. */
  private readonly claims = new WeakMap<Member, number>();

  constructor(population: Population, judgement: Judgement, seed: number) {
    this.judgement = judgement;
    this.population = population;
    this.seed = seed;
  }

  /** Called when the actor has used its grant, or is being started by the main thread. */
  learn(member: Member): void {
    this.claims.set(member, this.population.register.claims(member.place.index));
  }

  /** Called when the actor is running. */
  began(member: Member): void {
    this.unsure?.add(member);
  }

  /** Marks all grants for checking, after a change to the history or to a group whose members depend on each other. */
  doubt(): void {
    this.unsure = undefined;
  }

  renew(): void {
    if (this.unsure?.size === 0) return;
    const nowMs = monotonicMs();
    const settings = { seed: this.seed };
    const isForAll = this.unsure === undefined;
    if (isForAll && nowMs < this.notBeforeMs) return this.checkAllAt(this.notBeforeMs);
    const { tree, history } = this.judgement;
    const candidates = candidatesIn(tree, new Set([...history.gone, ...history.ended]));
    const ruleOf = oncePer((group: Supervisor) => aloneIn(group, history, nowMs, settings));
    const isAlone = (path: string): boolean => {
      const candidate = candidates.get(path);
      if (candidate === undefined) return false;
      const { group, leaf } = candidate;
      if (group.strategy === 'one_for_one') return ruleOf(group)(leaf);
      return comesBackAlone(group, history, path, nowMs, settings);
    };
    for (const m of this.unsure ?? this.population.members) {
      this.grant(m, m.state === 'running' && isAlone(m.place.path));
    }
    this.unsure = new Set();
    if (!isForAll) return;
    this.notBeforeMs = nowMs + PAUSE_MS * Math.floor(this.population.members.length / 100);
    this.checkAllAt(forgetsAtMs(tree, history, nowMs, settings));
  }

  private checkAllAt(dueMs: number | undefined): void {
    clearTimeout(this.timer);
    if (dueMs === undefined) return;
    const again = (): void => {
      this.doubt();
      this.renew();
    };
    this.timer = setTimeout(again, Math.max(1, dueMs - monotonicMs())).unref();
  }

  close(): void {
    clearTimeout(this.timer);
    for (const m of this.population.members) this.grant(m, false);
  }

  /** Grants or revokes the thread's permission to restart this actor once after a crash. */
  private grant(member: Member, may: boolean): void {
    const claims = this.claims.get(member) ?? 0;
    this.population.register.grant(member.place.index, may, claims);
  }
}
