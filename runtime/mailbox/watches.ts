/** The watches of one actor (`fx.watch`). Each fires once, when the watched actor has ended. */
import type { EndReason } from '#native/lanes/register.ts';
import type { Terminated } from '../actor.ts';
import type { Message } from './message.ts';
import type { Ticket } from './own-messages.ts';

/** The part of the register that watches read: who is alive, and in which incarnation. */
export type Lives = {
  incarnation(actor: number): number;
  /** The actor's first incarnation. Lower numbers belong to earlier actors with the same index. */
  first(actor: number): number;
  gone(actor: number): boolean;
  /** The actor has ended and is being restarted. */
  down(actor: number): boolean;
  /** The reason why the actor's most recently ended incarnation ended. */
  endedBy(actor: number): EndReason;
};

type Watch = Ticket & {
  /** One actor, or all members of a pool. */
  readonly targets: readonly number[];
  /** The watch is on one actor and not on a pool, so a restart makes it fire too. */
  readonly isSingle: boolean;
  readonly incarnation: number;
  readonly obituary: Message;
  /** It fires when an actor that had ended permanently runs again. */
  readonly awaitsReturn?: true;
  fired: boolean;
};

export class Watches {
  private readonly items = new Set<Watch>();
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
    return this.items.size;
  }

  /** Adds a watch. On a pool of any size, it fires when all members have stopped permanently. With no targets, it fires at once. */
  add(targets: readonly number[], obituary: Message, isPool = false): void {
    const isSingle = !isPool && targets.length === 1;
    const incarnation = isSingle ? this.watched(targets[0]!) : 0;
    this.look(this.enter({ targets, isSingle, incarnation, obituary }));
  }

  /**
   * Queues the message when a restart of its group has brought back this ended actor. For actors of the runtime itself. It fires no
   * earlier than the next epoch, because until then the watcher's routes take a starting actor for an ended one.
   */
  addReturn(actor: number, obituary: Message): void {
    this.enter({ targets: [actor], isSingle: false, incarnation: 0, obituary, awaitsReturn: true });
  }

  private enter(given: Omit<Watch, 'withdrawn' | 'fired'>): Watch {
    const watch: Watch = {
      ...given,
      withdrawn: false,
      fired: false,
      begun: () => this.items.delete(watch),
    };
    this.items.add(watch);
    return watch;
  }

  /** Ends the watches on these targets. A message that is waiting in the queue is withdrawn. */
  remove(targets: readonly number[]): void {
    for (const watch of this.items) {
      if (!sameActors(watch.targets, targets)) continue;
      watch.withdrawn = true;
      this.items.delete(watch);
    }
  }

  /** Called when actors have started or ended. */
  check(): void {
    for (const watch of this.items) if (!watch.fired) this.look(watch);
  }

  clear(): void {
    for (const watch of this.items) watch.withdrawn = true;
    this.items.clear();
  }

  /**
   * Returns the incarnation that a new watch applies to. While an actor is restarting, this is the incarnation that has just ended,
   * so that the watch fires at once. If that termination was already reported here, it is the next incarnation. Otherwise a watcher
   * that renews its watch on every notification would be notified repeatedly until the restart.
   */
  private watched(actor: number): number {
    const { lives } = this;
    for (;;) {
      const next = lives.incarnation(actor);
      const last = next - 1;
      const ended = lives.gone(actor) || (lives.down(actor) && this.told.get(actor) !== last);
      // If the incarnation changed between the reads, the values are inconsistent and are read again.
      if (lives.incarnation(actor) === next)
        return ended && last >= lives.first(actor) ? last : next;
    }
  }

  private look(watch: Watch): void {
    const { targets, isSingle, incarnation } = watch;
    // The incarnation is read first: once a termination is visible, `gone` reliably shows whether it was permanent.
    const restarted = isSingle && this.lives.incarnation(targets[0]!) !== incarnation;
    const gone = targets.every((actor) => this.lives.gone(actor));
    if (watch.awaitsReturn ? gone : !gone && !restarted) return;
    watch.fired = true;
    if (restarted) this.told.set(targets[0]!, this.lives.incarnation(targets[0]!) - 1);
    const terminated: Terminated = { ...this.endOf(watch), ...(gone && { forGood: true }) };
    this.fire({ ...watch.obituary, terminated } as Message, watch);
  }

  /** Describes the incarnation that ended: the watched one, or the previous one if the watched one never started. */
  private endOf({ targets, isSingle, incarnation }: Watch): Terminated {
    if (!isSingle) return { incarnation };
    const last = this.lives.incarnation(targets[0]!) - 1;
    // No reason is known if the actor has never run, or if a later incarnation has ended since.
    if (last < this.lives.first(targets[0]!) || last > incarnation) return { incarnation };
    return { incarnation: last, reason: this.lives.endedBy(targets[0]!) };
  }
}

const sameActors = (a: readonly number[], b: readonly number[]): boolean =>
  a.length === b.length && a.every((actor, k) => actor === b[k]);
