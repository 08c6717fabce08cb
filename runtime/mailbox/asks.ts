/**
 * The table of an actor's open questions. Its size is bounded and every question has a deadline.
 * The numbers of the open questions are also kept in shared memory, so that the actor that was
 * asked can see whether anybody is still waiting.
 */
import type { Protocol } from '#native/lanes/layout.ts';
import type { Trace } from '../trace/context.ts';
import type { Allowance } from './deadlines.ts';
import type { Message } from './message.ts';
import type { Route } from './routes.ts';

/**
 * The lower 12 bits of a question's number are its slot. The next 19 are a generation, which
 * changes each time the slot is used, so that a late answer is not mistaken for the answer to a
 * newer question. The sign bit stays clear, because a negative number means that there is no room.
 */
export const OPEN_ASKS_MAX = 4096;
const SLOT_BITS = 12;
const SLOT_MASK = OPEN_ASKS_MAX - 1;
const GENERATION_MASK = 0x7ffff;
/**
 * A busy actor uses up the generations of one slot within a second, and an answer can be later than that. Such a slot therefore
 * rests until this many slots do, so that a number comes back only after 134 million questions.
 */
const RESTING_MAX = 256;

/** The slot of the question with this number. */
export const slotOf = (ask: number): number => ask & SLOT_MASK;

/** One question that was put to several actors. The first answer counts. */
export type AskGroup = { open: number; answered: boolean };

export type OpenAsk = {
  /** Assigned by `add`. */
  slot: number;
  readonly resume: Message;
  readonly route: Route;
  readonly protocol: Protocol;
  /** The target's incarnation when it was asked. */
  readonly incarnation: number;
  /** Monotonic milliseconds. */
  readonly dueMs: number;
  /** The trace of the step that asked. */
  readonly trace: Trace;
  /** The question that was being handled when this one was asked, if there was one. */
  readonly allowance: Allowance | undefined;
  readonly group: AskGroup | undefined;
  /** The key by which the actor can give the question up. */
  readonly key: string | undefined;
};

/**
 * Size of the shared table: for each actor one word for each slot, with the number of the question
 * that is open in it. Plain stores are enough, because the atomic store that publishes a lane or
 * changes the register comes after them.
 */
export const openAskBytes = (actors: number): number => actors * OPEN_ASKS_MAX * 4;

/** One actor's part of the shared table. */
export const openAsksOf = (table: SharedArrayBuffer, actor: number): Int32Array =>
  new Int32Array(table, actor * OPEN_ASKS_MAX * 4, OPEN_ASKS_MAX);

export class Asks {
  private readonly slots: (OpenAsk | undefined)[] = [];
  private readonly generations: number[] = [];
  private readonly free: number[] = [];
  /** Slots that have used up their generations, the oldest first. */
  private readonly resting: number[] = [];
  private readonly shared: Int32Array;
  open = 0;

  /**
   * `shared` is this actor's part of the shared table. It is cleared, because the questions of an
   * earlier incarnation are not open any more.
   */
  constructor(shared: Int32Array) {
    this.shared = shared;
    shared.fill(0);
  }

  /**
   * False when 4,096 questions are open, or when the answers to this target's open questions could
   * fill the room that lanes keep for answers.
   */
  hasRoom({ protocol, route: { answers } }: OpenAsk): boolean {
    if (answers.bespoken + protocol.answerWords > answers.words) return false;
    return this.open < OPEN_ASKS_MAX;
  }

  /** Returns the number that travels with the question, or -1 when there is no room. */
  add(entry: OpenAsk): number {
    if (!this.hasRoom(entry)) return -1;
    const slot = this.free.pop() ?? this.furtherSlot();
    entry.slot = slot;
    this.slots[slot] = entry;
    entry.route.answers.bespoken += entry.protocol.answerWords;
    this.open++;
    const ask = slot | (this.generations[slot]! << SLOT_BITS);
    this.shared[slot] = ask;
    return ask;
  }

  /** Ends the question with this number. Returns undefined when it had ended before. */
  settle(ask: number): OpenAsk | undefined {
    const slot = slotOf(ask);
    const entry = this.slots[slot];
    if (entry === undefined || this.generations[slot] !== ((ask >>> SLOT_BITS) & GENERATION_MASK)) {
      return undefined;
    }
    this.close(slot);
    return entry;
  }

  /** The question with this number, if it is open. */
  at(ask: number): OpenAsk | undefined {
    return isOpen(this.shared, ask) ? this.slots[slotOf(ask)] : undefined;
  }

  filter(which: (entry: OpenAsk) => boolean): readonly OpenAsk[] {
    return this.slots.filter((entry): entry is OpenAsk => entry !== undefined && which(entry));
  }

  /** Ends and returns all questions that match. */
  take(which: (entry: OpenAsk) => boolean): OpenAsk[] {
    const taken: OpenAsk[] = [];
    for (const entry of this.slots) {
      if (entry === undefined || !which(entry)) continue;
      this.close(entry.slot);
      taken.push(entry);
    }
    return taken;
  }

  /** The earliest deadline, or Infinity when no question is open. */
  nextDueMs(): number {
    let dueMs = Number.POSITIVE_INFINITY;
    for (const entry of this.slots) if (entry && entry.dueMs < dueMs) dueMs = entry.dueMs;
    return dueMs;
  }

  private furtherSlot(): number {
    const { resting, slots } = this;
    if (resting.length >= RESTING_MAX || slots.length === OPEN_ASKS_MAX) return resting.shift()!;
    this.generations.push(1);
    return slots.push(undefined) - 1;
  }

  private close(slot: number): void {
    const { route, protocol } = this.slots[slot]!;
    route.answers.bespoken -= protocol.answerWords;
    this.shared[slot] = 0;
    this.slots[slot] = undefined;
    const generation = (this.generations[slot]! + 1) & GENERATION_MASK;
    // A generation is never 0, so a question's number is never 0, which stands for "no question".
    this.generations[slot] = generation || 1;
    if (generation === 0) this.resting.push(slot);
    else this.free.push(slot);
    this.open--;
  }
}

/** True while the question is open in the asker's part of the shared table. */
export const isOpen = (shared: Int32Array, ask: number): boolean =>
  Atomics.load(shared, slotOf(ask)) === ask;
