/** The watches of one actor (`fx.watch`). Each fires once, when the watched actor has ended. */
import type { EndReason } from '#native/lanes/register.ts';
import type { Terminated } from '../actor.ts';
import type { Message } from './message.ts';
import type { Ticket } from './own-messages.ts';

/** The part of the register that watches read: who is alive, and in which incarnation. */
export type Lives = {
  incarnation(actor: number): number;
  /** The incarnation with which the actor began. Earlier ones are those of others who had its place. */
  first(actor: number): number;
  gone(actor: number): boolean;
  /** The actor has ended and is being restarted. */
  down(actor: number): boolean;
  /** Why the last incarnation that has ended did so. */
  endedBy(actor: number): EndReason;
};

type Watch = Ticket & {
  /** One actor, or all members of a pool. */
  readonly targets: readonly number[];
  readonly incarnation: number;
  readonly obituary: Message;
  fired: boolean;
};

export class Watches {
  private items: Watch[] = [];
  /** For each actor the newest incarnation whose end has been reported here. */
  private readonly told = new Map<number, number>();
  private readonly lives: Lives;
  private readonly fire: (message: Message, ticket: Ticket) => void;

  constructor(lives: Lives, fire: (message: Message, ticket: Ticket) => void) {
    this.lives = lives;
    this.fire = fire;
  }

  /** Watches whose messages have not been handled. */
  get pending(): number {
    return this.items.length;
  }

  /**
   * With several targets it fires when all of them have ended for good. With none it fires at once.
   */
  add(targets: readonly number[], obituary: Message): void {
    const watch: Watch = {
      targets,
      incarnation: targets.length === 1 ? this.watched(targets[0]!) : 0,
      obituary,
      withdrawn: false,
      fired: false,
      begun: () => this.drop(watch),
    };
    this.items.push(watch);
    this.look(watch);
  }

  /** Ends the watches on these targets. A message that is waiting in the queue is withdrawn. */
  remove(targets: readonly number[]): void {
    for (const watch of this.items) {
      if (!sameActors(watch.targets, targets)) continue;
      watch.withdrawn = true;
      this.drop(watch);
    }
  }

  /** Called when actors have started or ended. */
  check(): void {
    for (const watch of this.items) if (!watch.fired) this.look(watch);
  }

  clear(): void {
    for (const watch of this.items) watch.withdrawn = true;
    this.items = [];
  }

  /**
   * The incarnation that a new watch is about. While an actor is being restarted, this is the one
   * that has just ended, so that the watch fires at once. If that end has been reported here
   * before, it is the next one: otherwise an actor that watches again whenever it is told would be
   * told again and again until the restart.
   */
  private watched(actor: number): number {
    const { lives } = this;
    for (;;) {
      const next = lives.incarnation(actor);
      const last = next - 1;
      const ended = lives.gone(actor) || (lives.down(actor) && this.told.get(actor) !== last);
      // Where it has ended meanwhile, what was seen belongs to two lives.
      if (lives.incarnation(actor) === next)
        return ended && last >= lives.first(actor) ? last : next;
    }
  }

  private look(watch: Watch): void {
    const { targets, incarnation } = watch;
    // In this order: whoever sees that a life has ended sees whether it was the last.
    const restarted = targets.length === 1 && this.lives.incarnation(targets[0]!) !== incarnation;
    const gone = targets.every((actor) => this.lives.gone(actor));
    if (!gone && !restarted) return;
    watch.fired = true;
    if (restarted) this.told.set(targets[0]!, this.lives.incarnation(targets[0]!) - 1);
    const terminated: Terminated = { ...this.endOf(watch), ...(gone && { forGood: true }) };
    this.fire({ ...watch.obituary, terminated } as Message, watch);
  }

  /** The life that has ended: the watched one, or the last one where the next never began. */
  private endOf({ targets, incarnation }: Watch): Terminated {
    if (targets.length !== 1) return { incarnation };
    const last = this.lives.incarnation(targets[0]!) - 1;
    // It has never run, or has ended again since.
    if (last < this.lives.first(targets[0]!) || last > incarnation) return { incarnation };
    return { incarnation: last, reason: this.lives.endedBy(targets[0]!) };
  }

  private drop(watch: Watch): void {
    this.items = this.items.filter((other) => other !== watch);
  }
}

const sameActors = (a: readonly number[], b: readonly number[]): boolean =>
  a.length === b.length && a.every((actor, k) => actor === b[k]);
