/**
 * Tells threads in advance which of their actors they may restart by themselves: those that their supervisor would restart alone and
 * at once.
 */
import { monotonicMs } from '#native/clock.ts';
import { comesBackAlone, forgetsAtMs } from '#supervisors/grant.ts';
import type { Judgement } from './judgement.ts';
import type { Member } from './member.ts';
import type { Population } from './population.ts';

export class Grants {
  private readonly population: Population;
  private readonly judgement: Judgement;
  private readonly seed: number;
  /** Who is to be judged next; undefined: everybody, because what has happened may change it for all. */
  private unsure: Set<Member> | undefined;
  private timer: NodeJS.Timeout | undefined;
  /** Permissions that each has used, as far as the history knows. */
  private readonly claims = new WeakMap<Member, number>();

  constructor(population: Population, judgement: Judgement, seed: number) {
    this.judgement = judgement;
    this.population = population;
    this.seed = seed;
  }

  /** It has used its permission, or is started from here. */
  learn(member: Member): void {
    this.claims.set(member, this.population.register.claims(member.place.index));
  }

  /** It runs. */
  began(member: Member): void {
    this.unsure?.add(member);
  }

  /** The history has changed, or a group whose members depend on each other. */
  doubt(): void {
    this.unsure = undefined;
  }

  renew(): void {
    const { tree, history } = this.judgement;
    const nowMs = monotonicMs();
    const settings = { seed: this.seed };
    const isForAll = this.unsure === undefined;
    for (const m of this.unsure ?? this.population.members) {
      const { path } = m.place;
      const may = m.state === 'running' && comesBackAlone(tree, history, path, nowMs, settings);
      this.grant(m, may);
    }
    this.unsure = new Set();
    if (!isForAll) return;
    clearTimeout(this.timer);
    const againMs = forgetsAtMs(tree, history, nowMs, settings);
    if (againMs === undefined) return;
    const again = (): void => {
      this.doubt();
      this.renew();
    };
    this.timer = setTimeout(again, againMs - nowMs).unref();
  }

  close(): void {
    clearTimeout(this.timer);
    for (const m of this.population.members) this.grant(m, false);
  }

  /** Its thread may restart it once by itself when it crashes, or may not. */
  private grant(member: Member, may: boolean): void {
    const claims = this.claims.get(member) ?? 0;
    this.population.register.grant(member.place.index, may, claims);
  }
}
