/**
 * The flight recorder of one actor. It keeps references to the last messages, and from time to time
 * a copy of the state. After a crash it computes the state before the last message: it takes the
 * copy and runs the messages since then. A new copy is made when the list is full, and only while
 * the copies take less than one percent of the time. Actors with large states share that percent
 * with the others on their thread.
 */
import type { Actor } from '../actor.ts';
import type { Message } from '../mailbox/message.ts';
import { recorder } from '../recorder.ts';
import { FlightBudget, type Tape } from './budget.ts';
import { cloneState, hidesState, type Uncloneable } from './clone.ts';

const LIMITS = { valuesMax: 100_000, bytesMax: 4 << 20 };
/** Enough for the large messages that a thread keeps (budget.ts). */
const MESSAGE_LIMITS = { valuesMax: 500_000, bytesMax: 32 << 20 };
/** The time since the last copy must be at least this many times the cost of a copy. */
const COST_FACTOR = 100;
/** A state is large from this share of the limits. Time would be no measure, because a busy machine makes any copy slow. */
const LARGE_SHARE = 0.05;
/** The next copy is postponed by at most this many times the number of messages since the last copy. */
const AHEAD_MAX = 1000;
/** How long computing the state may take after a crash. */
const REMAKE_MS = 500;
const PAGE = 32;

export type Phase = 'start' | 'step' | 'drain';
export type Kept = { readonly phase: Phase; readonly message: Message; readonly atMs: number };

/** The state before the last message, or why it is not known. */
export type Before =
  | { readonly known: true; readonly state: unknown }
  | { readonly known: false; readonly why: string };

/** These placeholders represent `start` and `drain` in the list of messages. They are recognised by identity. */
const PHASES: { readonly [P in 'start' | 'drain']: Message } = {
  start: { kind: 'start' },
  drain: { kind: 'drain' },
};

const phaseOf = (message: Message): Phase =>
  message === PHASES.start ? 'start' : message === PHASES.drain ? 'drain' : 'step';

/** The time before which no large state may be copied. */
export type LargeCopies = { notBeforeMs: number };
const ofThisThread: LargeCopies = { notBeforeMs: 0 };
const budget = new FlightBudget();

export class FlightRecorder implements Tape {
  declare private readonly actor: Actor;
  declare private readonly config: unknown;
  declare private readonly capacity: number;
  declare private readonly now: () => number;
  declare private readonly large: LargeCopies;
  declare private readonly pageMask: number;
  declare private readonly pages: Message[][];
  declare private readonly times: Float64Array;
  private page: Message[] = [];
  /** How many messages have been kept before this page, and where in it the next one goes. */
  private earlier = 0;
  private at = 0;
  /** The position in the page at which a new page or a copy of the state is due. */
  private until = 0;
  /** Unix time of the newest messages. When it changes, it is written to `times` for all messages since `noted`. */
  private atMs = 0;
  private noted = 0;
  /** How many messages came before the copy of the state. */
  private base = 0;
  private copy: { readonly state: unknown } | undefined;
  /** The message count at which a new copy is due. It is lowered to `sooner` when the clock advances. */
  declare private due: number;
  declare private sooner: number;
  /**
   * `isPassing`: the newest message refers to memory that is valid only during its step.
   * `isBroken`: this was so for an earlier message since the last copy, so the state cannot be
   * computed.
   */
  private isPassing = false;
  private isBroken = false;
  private costMs = 0;
  private copiedMs = 0;
  private isLarge = false;
  private hides: boolean | undefined;
  private uncloneable: Uncloneable | undefined;

  /** `messages`: how many are kept, 0 for none; rounded up to a power of two. `now`: milliseconds. */
  constructor(
    actor: Actor,
    config: unknown,
    messages: number,
    now = () => performance.now(),
    large = ofThisThread,
  ) {
    this.now = now;
    this.large = large;
    this.actor = actor;
    this.config = config;
    this.capacity = messages === 0 ? 0 : 2 ** Math.ceil(Math.log2(messages));
    const pageSize = Math.min(PAGE, this.capacity);
    this.pageMask = pageSize - 1;
    // One page more than needed, because the oldest is given up while the newest fills.
    this.pages = Array.from(
      { length: pageSize === 0 ? 0 : this.capacity / pageSize + 1 },
      () => [],
    );
    this.times = new Float64Array(this.pages.length * pageSize);
    this.due = this.capacity;
    this.sooner = this.capacity;
  }

  /** How many messages have been kept so far. */
  private get total(): number {
    return this.earlier + this.at;
  }

  /** The steps that follow run at this Unix time. */
  time(atMs: number): void {
    if (atMs !== this.atMs) this.advance(atMs);
  }

  private advance(atMs: number): void {
    this.tick(atMs);
    if (this.capacity > 0) budget.use(this, atMs);
  }

  /** Called after the last step. */
  close(): void {
    budget.leave(this);
  }

  range(): readonly [first: number, end: number] {
    return [Math.max(0, this.earlier - this.capacity), this.total];
  }

  messageAt(index: number): Message {
    return this.pageOf(index)[index & this.pageMask]!;
  }

  /** The message cannot be run again, so the state is copied before the next one, if possible. */
  erase(index: number): void {
    if (index < this.range()[0]) return;
    const erased = { kind: this.messageAt(index).kind, fields: 'not kept, to save memory' };
    this.pageOf(index)[index & this.pageMask] = erased;
    if (index < this.base) return;
    this.isBroken = true;
    this.pass();
  }

  private pageOf(index: number): Message[] {
    return this.pages[Math.floor(index / (this.pageMask + 1)) % this.pages.length]!;
  }

  /** Keeps the message of the next step. */
  keep(message: Message, state: unknown): void {
    if (this.at === this.until && !this.prepare(state)) return;
    this.page[this.at++] = message;
  }

  /** Copies the state and starts a new page if they are due. Returns false if recording is disabled. */
  private prepare(state: unknown): boolean {
    if (this.capacity === 0) return false;
    if (this.total >= this.due) this.copyState(state);
    if (this.isPassing) this.isBroken = true;
    this.isPassing = false;
    if (this.at === this.page.length) this.turn();
    this.look();
    return true;
  }

  /**
   * The newest message refers to memory that is taken back after its step. It cannot be run again, so the state is copied
   * before the next one, if possible.
   */
  pass(): void {
    this.isPassing = true;
    this.due = this.total;
    this.until = this.at;
  }

  private look(): void {
    this.until = Math.min(this.page.length, this.at + this.due - this.total);
  }

  /** Writes the timestamps in bulk, because all messages of one pass have the same time. */
  private tick(atMs: number): void {
    const { times, total } = this;
    for (let k = Math.max(this.noted, total - times.length); k < total; k++) {
      times[k % times.length] = this.atMs;
    }
    this.noted = total;
    this.atMs = atMs;
    if (this.sooner >= this.due) return;
    this.due = Math.max(this.sooner, total);
    this.look();
  }

  /** `start` and `drain` change the state, too, so they are kept like messages. */
  keepPhase(phase: 'start' | 'drain', state: unknown, atMs: number): void {
    this.time(atMs);
    this.keep(PHASES[phase], state);
  }

  /** All kept messages, oldest first. The last one is the message that is being handled. */
  kept(): Kept[] {
    this.tick(this.atMs);
    const count = Math.min(this.total, this.capacity);
    return Array.from({ length: count }, (_, k) => {
      const index = this.total - count + k;
      const message = this.messageAt(index);
      return { phase: phaseOf(message), message, atMs: this.times[index % this.times.length]! };
    });
  }

  /**
   * Each page is a new array. Storing into a young object costs a tenth of storing into an old one,
   * because of the garbage collector.
   */
  private turn(): void {
    this.earlier += this.at;
    this.at = 0;
    this.page = new Array<Message>(this.pageMask + 1);
    this.pages[(this.earlier / this.page.length) % this.pages.length] = this.page;
  }

  /** Computes the state before the message that is being handled. */
  before(): Before {
    if (this.capacity === 0)
      return { known: false, why: 'nothing is kept (node.flight.messages is 0)' };
    const since = this.total - 1 - this.base;
    if (since < 0) return { known: false, why: 'no message was being handled' };
    if (since < this.capacity && !this.isBroken) return this.remake(since);
    const why =
      this.uncloneable === undefined
        ? 'more messages since its last copy than are kept'
        : `it cannot be copied: ${this.uncloneable}`;
    return { known: false, why };
  }

  /** The state from which steps are replayed. It must share nothing with the config, which the next incarnation is already using. */
  private origin(): Before {
    if (this.copy !== undefined) return { known: true, state: this.copy.state };
    const config = cloneState(this.config, LIMITS);
    if (!config.ok) return { known: false, why: `its config cannot be copied: ${config.why}` };
    return { known: true, state: this.actor.core.init(config.value) };
  }

  /** Asked only of a state with functions, because it runs `init` twice. */
  private hidesState(): boolean {
    const { core } = this.actor;
    this.hides ??= hidesState(core.init(this.config), core.init(this.config));
    return this.hides;
  }

  private remake(since: number): Before {
    // An object from the actor's io may have become part of the state, and may still be in use, for example by a pending save.
    const steps = cloneState(this.kept().slice(-1 - since, -1), MESSAGE_LIMITS);
    if (!steps.ok) return { known: false, why: `a message cannot be copied: ${steps.why}` };
    const origin = this.origin();
    if (!origin.known) return origin;
    const { state } = origin;
    const fx = recorder();
    const untilMs = this.now() + REMAKE_MS;
    for (const { phase, message, atMs } of steps.value as readonly Kept[]) {
      if (this.now() > untilMs) return { known: false, why: 'making it again takes too long' };
      try {
        if (phase === 'step') this.actor.core.step(state, message, fx, atMs);
        else this.actor.core[phase]?.(state, fx, atMs);
      } catch (error) {
        return { known: false, why: `making it again failed: ${String(error)}` };
      }
      fx.take();
    }
    return { known: true, state };
  }

  private copyState(state: unknown): void {
    const { total, large } = this;
    // The messages since this copy are no longer kept, so it only takes memory.
    if (total - this.base >= this.capacity) this.copy = undefined;
    const startMs = this.now();
    const elapsedMs = startMs - this.copiedMs;
    const missingMs = this.isLarge
      ? large.notBeforeMs - startMs
      : COST_FACTOR * this.costMs - elapsedMs;
    this.sooner = total + Math.max(1, this.capacity >> 2);
    this.due = this.sooner;
    if (missingMs > 0) {
      // Estimate how many more messages will arrive before the next copy is allowed.
      const more = ((total - this.base) * missingMs) / Math.max(elapsedMs, missingMs / AHEAD_MAX);
      this.due = Math.max(this.sooner, total + Math.ceil(more));
      return;
    }
    const cloned = this.hides
      ? ({ ok: false, why: 'hidden in functions' } as const)
      : cloneState(state, LIMITS, () => this.hidesState());
    this.copiedMs = this.now();
    this.costMs = this.copiedMs - startMs;
    this.isLarge = cloned.ok ? cloned.share >= LARGE_SHARE : cloned.why === 'too large';
    if (this.isLarge) {
      large.notBeforeMs = Math.max(large.notBeforeMs, startMs) + COST_FACTOR * this.costMs;
    }
    if (!cloned.ok) {
      this.uncloneable = cloned.why;
      return;
    }
    this.uncloneable = undefined;
    this.copy = { state: cloned.value };
    this.isPassing = false;
    this.isBroken = false;
    this.base = total;
    this.due = total + this.capacity;
    this.sooner = this.due;
  }
}
