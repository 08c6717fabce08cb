/**
 * Which message each actor is handling, in shared memory: the input lane and the position of the
 * record. When an actor is found dead, this says which message it died of, whatever killed the
 * thread: an exception, the end of its memory, or an endless loop.
 *
 * After a crash this message is a suspect. The next incarnation handles it once more, before
 * everything else in its lane. If it kills once too often, it is poison. A delivery is recognised by its
 * number instead of its position, because its sender sends it again.
 */
import type { StepSpan } from './record.ts';

const INPUT = 0;
const POSITION = 1;
const SUSPECT_INPUT = 2;
const SUSPECT_POSITION = 3;
const DEATHS = 4;
const SPAN = 5;
/** Set during `start` and `drain`. */
const PHASE = 7;
/** Indices into the same memory, read as 64-bit numbers. */
const DELIVERY = 4;
const SUSPECT_DELIVERY = 5;
const TOLD = 6;
/** Index of a 32-bit word after those numbers. It is set during a step whose message did not come from a lane. */
const OWN_STEP = 14;
const EVACUATED = 15;
/** Two cache lines for each actor. */
const STRIDE = 32;

/** How many crashes make a message poison, unless the actor's settings say otherwise. */
const ATTEMPTS = 2;
/** Replaces the crash count when the suspect did not cause the last crash. */
const BLAMELESS = -1;

export const handsBytes = (actors: number): number => actors * STRIDE * 4;

/** Lets other threads check whether an actor is handling a message. The answer may be slightly stale. */
export const busyIn = (memory: SharedArrayBuffer): ((actor: number) => boolean) => {
  const words = new Int32Array(memory);
  const word = (actor: number, at: number): number => Atomics.load(words, actor * STRIDE + at);
  return (actor) => (word(actor, INPUT) | word(actor, OWN_STEP)) !== 0;
};

/** Lets other threads read `evacuated` of each actor. */
export const evacuatedIn = (memory: SharedArrayBuffer): ((actor: number) => number) => {
  const words = new Int32Array(memory);
  return (actor) => Atomics.load(words, actor * STRIDE + EVACUATED);
};

/** The message that an actor was handling when it crashed: the index of its sender, and its position in that lane. */
export type Suspect = {
  readonly from: number;
  readonly position: number;
  /** Its number when it is a delivery; 0 when it is not. */
  readonly delivery: number;
};

export class Hand {
  declare private readonly words: Int32Array;
  declare private readonly numbers: Float64Array;
  declare readonly attempts: number;
  /** The last step of this incarnation that stashed its message. Steps count from 1. */
  private asideAt = -1;

  /** `attempts`: how many incarnations in a row a message may kill before it is poison. */
  constructor(memory: SharedArrayBuffer, actor: number, attempts = ATTEMPTS) {
    this.attempts = attempts;
    this.words = new Int32Array(memory, actor * STRIDE * 4, STRIDE);
    this.numbers = new Float64Array(memory, actor * STRIDE * 4, STRIDE / 2);
  }

  /** Called before a run of steps, and again after a step that handled a delivery. `span0` is the first half of their span ids. */
  begin(span0: number): void {
    this.words[SPAN] = span0;
    this.numbers[DELIVERY] = 0;
  }

  /**
   * A step begins whose message is in a lane. Plain stores are enough: the values are read by the same thread, or after
   * the thread has ended.
   */
  take(from: number, position: number, span1: number): void {
    const { words } = this;
    words[SPAN + 1] = span1;
    words[POSITION] = position;
    words[INPUT] = from + 1;
  }

  /** The number of the last message from the host program that the actor has begun to handle. */
  get toldUpTo(): number {
    return this.numbers[TOLD]!;
  }

  set toldUpTo(n: number) {
    this.numbers[TOLD] = n;
  }

  /** How many tells the actor has moved out of its lanes and not handled yet. */
  get evacuated(): number {
    return this.words[EVACUATED]!;
  }

  set evacuated(count: number) {
    this.words[EVACUATED] = count;
  }

  get isInStep(): boolean {
    return (this.words[INPUT]! | this.words[OWN_STEP]!) !== 0;
  }

  /** Marks the start or end of steps whose messages came from a timer, the actor's io or the host program. */
  ownStep(isUnderWay: boolean): void {
    this.words[OWN_STEP] = Number(isUnderWay);
  }

  /** The message is a stashed delivery with this number. It is not in a lane any more. */
  takeAgain(from: number, n: number, span1: number): void {
    this.take(from, 0, span1);
    this.delivers(n);
  }

  /** The message is the delivery with this number. */
  delivers(n: number): void {
    this.numbers[DELIVERY] = n;
  }

  /** Starts a step whose message is not in a lane. Everything that the step writes carries this span. */
  step(span1: number): void {
    this.words[SPAN + 1] = span1;
  }

  beginPhase({ span0, span1 }: StepSpan): void {
    this.begin(span0);
    this.step(span1);
    this.words[PHASE] = 1;
  }

  endPhase(): void {
    this.words[PHASE] = 0;
  }

  /** The span of the step, `start` or `drain` in which the thread has died. Read it before `blame` or `acquit`. */
  broken(): StepSpan | undefined {
    const { words } = this;
    if (!this.isInStep && words[PHASE] === 0) return undefined;
    return { span0: words[SPAN]!, span1: words[SPAN + 1]! };
  }

  /** The current step stashes its message, so the message has not been handled yet. */
  putAside(): void {
    this.asideAt = this.words[SPAN + 1]!;
  }

  /** The message that was being handled when the thread ended. */
  held(): Suspect | undefined {
    const { words, numbers } = this;
    if (words[INPUT] === 0) return undefined;
    return { from: words[INPUT]! - 1, position: words[POSITION]!, delivery: numbers[DELIVERY]! };
  }

  /** The step has completed. If the actor dies from now on, this message was not the cause. */
  done(): void {
    const { words } = this;
    if (words[DEATHS] !== 0) this.survived();
    words[INPUT] = 0;
  }

  private survived(): void {
    if (this.asideAt !== this.words[SPAN + 1] && this.holdsSuspect()) this.words[DEATHS] = 0;
  }

  /**
   * The actor died while it handled a message, which becomes the suspect. Returns false when it was
   * handling none. With `counts: false` the message is not to blame and may be tried as often as it
   * takes.
   */
  blame(counts = true): boolean {
    const { words } = this;
    if (words[INPUT] === 0) return false;
    const before = this.holdsSuspect() ? Math.max(0, words[DEATHS]!) : 0;
    words[DEATHS] = counts ? before + 1 : before || BLAMELESS;
    words[SUSPECT_INPUT] = words[INPUT]!;
    words[SUSPECT_POSITION] = words[POSITION]!;
    this.numbers[SUSPECT_DELIVERY] = this.numbers[DELIVERY]!;
    words[INPUT] = 0;
    return true;
  }

  /**
   * The actor was killed from outside. The message that it was handling is lost, and is no suspect.
   */
  acquit(): void {
    this.done();
  }

  /** Returns the message that the previous incarnation crashed on. If it is `poison`, it must not be handled again. */
  suspect(): (Suspect & { readonly poison: boolean }) | undefined {
    const { words } = this;
    if (words[DEATHS] === 0) return undefined;
    const [from, position] = [words[SUSPECT_INPUT]! - 1, words[SUSPECT_POSITION]!];
    const delivery = this.numbers[SUSPECT_DELIVERY]!;
    return { from, position, delivery, poison: words[DEATHS]! >= this.attempts };
  }

  /**
   * True when this delivery has killed too often. It stays poison until another message is the suspect,
   * because its sender may send it again several times.
   */
  isPoison(from: number, n: number): boolean {
    const suspect = this.suspect();
    return suspect?.poison === true && suspect.from === from && suspect.delivery === n;
  }

  /** The suspect has been dealt with in another way. */
  clear(): void {
    this.words[DEATHS] = 0;
  }

  /** Clears the slot so that another actor can use it. */
  forget(): void {
    this.words[INPUT] = 0;
    this.endPhase();
    this.evacuated = 0;
    this.clear();
  }

  private holdsSuspect(): boolean {
    const { words, numbers } = this;
    if (words[INPUT] !== words[SUSPECT_INPUT]) return false;
    if (numbers[DELIVERY] !== numbers[SUSPECT_DELIVERY]) return false;
    return numbers[DELIVERY] !== 0 || words[POSITION] === words[SUSPECT_POSITION];
  }
}
