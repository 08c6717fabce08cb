/**
 * The register says for every actor whether it is alive and in which incarnation. It is a table in
 * shared memory, so that the end of an actor cannot be missed: a message about it could be lost or
 * wait behind others, but every thread compares the epoch of the register in each pass and then
 * looks at the table before it handles data.
 *
 * The supervisor writes it and every thread reads it. A thread writes only about its own actors,
 * and only when their restart was granted in advance or their deliveries have to be resent.
 */
const EPOCH = 0;
const FIRST = 32;

/** `down`: ended, and being restarted. `gone`: ended for good. */
export type Life = 'down' | 'up' | 'gone';
const LIVES: readonly Life[] = ['down', 'up', 'gone'];
/**
 * Why an incarnation ended. `shutdown`: its supervisor stopped it. `normal` and `halt`: it stopped
 * itself. `crash`: it failed, or its thread was ended. `unreachable`: it runs on another node, which
 * does not answer; it may be alive.
 */
export type EndReason = 'shutdown' | 'normal' | 'halt' | 'crash' | 'unreachable';
const REASONS: readonly EndReason[] = ['shutdown', 'normal', 'halt', 'crash', 'unreachable'];
/**
 * The actor has begun to start and is not ready yet. Others see it as down, but messages that it
 * sends already belong to the new incarnation.
 */
const OPENING = 3;

export type Register = {
  /** Grows with every change. */
  epoch(): number;
  /** Counts on when another actor takes the place, and wraps around to 0 at 2^30. It is never negative. */
  incarnation(actor: number): number;
  life(actor: number): Life;
  /** The incarnation has ended. */
  end(actor: number, life: 'down' | 'gone', reason?: EndReason): void;
  /** Why the last incarnation that has ended did so. */
  endedBy(actor: number): EndReason;
  /** Records that the actor stops because the whole system does, so it may return when the system starts again. */
  leave(actor: number): void;
  isLeaving(actor: number): boolean;
  /**
   * The next incarnation begins to start. It counts as an incarnation even if it dies before it is
   * ready.
   */
  open(actor: number): void;
  /** Changes whenever the actor's unconfirmed deliveries have to be resent: with each incarnation, and with `repeat`. */
  round(actor: number): number;
  /** Makes senders resend their unconfirmed deliveries, although no incarnation has ended. */
  repeat(actor: number): void;
  /** The next incarnation is ready. */
  begin(actor: number): void;
  /**
   * Grants or revokes the thread's permission to restart the actor once without asking the supervisor. `claims` is the number of
   * used permissions that the supervisor knows of. The grant has no effect if there has been a crash that it has not yet seen.
   */
  grant(actor: number, may: boolean, claims: number): void;
  /** How many permissions have been used. */
  claims(actor: number): number;
  /** Uses the permission. Returns false when there is none. */
  claim(actor: number): boolean;
  /** Adds or removes a sender and returns the number of senders, which determines each one's share of the mailbox. */
  senders(actor: number, by: 1 | -1): number;
  /**
   * Moves the epoch, because something else has changed that threads check together with the
   * register.
   */
  stir(): void;
};

/** Words for each actor, and what they hold. */
const WORDS = 6;
/**
 * The incarnation and its life state share one word, so that no reader sees an actor as gone together with an outdated incarnation
 * number.
 */
const STATE = 0;
const LIFE_BITS = 2;
const LIFE_MASK = 3;
/** The number of used restart permissions. The lowest bit says whether another one is available. */
const PERMISSION = 1;
/** Why the last incarnation ended. */
const REASON = 2;
const SENDERS = 3;
const LEAVING = 4;
const REPEATS = 5;
export const registerBytes = (actors: number): number => (FIRST + WORDS * actors) * 4;

export const openRegister = (memory: SharedArrayBuffer): Register => {
  const words = new Int32Array(memory);
  const place = (actor: number): number => FIRST + WORDS * actor;
  const incarnation = (actor: number): number =>
    Atomics.load(words, place(actor) + STATE) >>> LIFE_BITS;
  const isLiving = (state: number): boolean =>
    [LIVES.indexOf('up'), OPENING].includes(state & LIFE_MASK);
  /** Uses compare-and-swap, because the main thread and the actor's thread may update the state concurrently. */
  const change = (actor: number, life: number, isEnd = false): void => {
    const at = place(actor) + STATE;
    for (;;) {
      const was = Atomics.load(words, at);
      const next = (was >>> LIFE_BITS) + (isEnd && isLiving(was) ? 1 : 0);
      const state = (next << LIFE_BITS) | life;
      if (Atomics.compareExchange(words, at, was, state) === was) return;
    }
  };
  return {
    epoch: () => Atomics.load(words, EPOCH),
    incarnation,
    life: (actor) => LIVES[Atomics.load(words, place(actor) + STATE) & LIFE_MASK] ?? 'down',
    end: (actor, life, reason = 'shutdown') => {
      const at = place(actor);
      Atomics.and(words, at + PERMISSION, ~1);
      // The reason is stored first, so a reader that sees the new incarnation also sees the reason.
      if (isLiving(Atomics.load(words, at + STATE))) {
        Atomics.store(words, at + REASON, REASONS.indexOf(reason));
      }
      change(actor, LIVES.indexOf(life), true);
      Atomics.add(words, EPOCH, 1);
    },
    endedBy: (actor) => REASONS[Atomics.load(words, place(actor) + REASON)] ?? 'shutdown',
    leave: (actor) => void Atomics.store(words, place(actor) + LEAVING, 1),
    isLeaving: (actor) => Atomics.load(words, place(actor) + LEAVING) === 1,
    open: (actor) => change(actor, OPENING),
    round: (actor) => incarnation(actor) + Atomics.load(words, place(actor) + REPEATS),
    repeat: (actor) => {
      Atomics.add(words, place(actor) + REPEATS, 1);
      Atomics.add(words, EPOCH, 1);
    },
    begin: (actor) => {
      change(actor, LIVES.indexOf('up'));
      Atomics.add(words, EPOCH, 1);
    },
    grant: (actor, may, claims) => {
      const at = place(actor) + PERMISSION;
      if (may) Atomics.compareExchange(words, at, claims << 1, (claims << 1) | 1);
      else Atomics.and(words, at, ~1);
    },
    claims: (actor) => Atomics.load(words, place(actor) + PERMISSION) >> 1,
    claim: (actor) => {
      const at = place(actor) + PERMISSION;
      const was = Atomics.load(words, at);
      return (was & 1) === 1 && Atomics.compareExchange(words, at, was, was + 1) === was;
    },
    senders: (actor, by) => Atomics.add(words, place(actor) + SENDERS, by) + by,
    stir: () => {
      Atomics.add(words, EPOCH, 1);
    },
  };
};
