/**
 * One shell a thread: drains lanes, steps cores, carries out their effects at once, parks when there is nothing to do.
 * Supervision is seen first, then what was held, then data in quanta; one clock reading a pass; publishing in groups.
 */
import { performance } from 'node:perf_hooks'; // the global one is looked up each time
import { unixMs } from '#native/clock.ts';
import type { Lane } from '#native/lanes/lane.ts';
import type { Register } from '#native/lanes/register.ts';
import type { SlabPool } from '#native/lanes/slab.ts';
import type { Wakers } from '#native/lanes/wakers.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import type { Publishable } from '../mailbox/receipts.ts';
import type { Account } from '../metrics/account.ts';
import { onceNextTurn } from './next-turn.ts';
import { Pace, TURN_MS } from './pace.ts';
import { Patience, type PatienceOptions, type Waiting } from './patience.ts';

/** Messages of one drain before the event loop gets its turn; or so many as take TURN_MS. */
const BUDGET = 1024;
/** Time that is dozed away does not count there; but the event loop gets its turn after so long. */
const TURN_MAX_MS = 10;
/** Unix time is read again after so long. */
const UNIX_FRESH_MS = 0.5;

/** What the shell works with. */
export type Machine = {
  readonly wakers: Wakers;
  readonly register: Register;
  readonly pool: SlabPool;
};

/** What its last step has said leaves first. */
const hasEnded = ({ ending, held }: Mailbox): boolean => ending !== undefined && held.length === 0;

export class Shell {
  readonly mailboxes: Mailbox[] = [];
  /** The mailbox whose step runs, for the report of a crash. */
  inHand: Mailbox | undefined;
  stopped = false;
  /** How the thread waits: another one where messages come from elsewhere, too. */
  patience: Waiting;
  private readonly thread: number;
  private readonly machine: Machine;
  private readonly onEnding: (mailbox: Mailbox) => void;
  private readonly onCrash: (mailbox: Mailbox, error: unknown) => void;
  private readonly onWaking: (mailbox: Mailbox) => void;
  private readonly onPause: () => void;
  private readonly mayBlock: () => boolean;
  private readonly dirty: Publishable[] = [];
  private running = false;
  private queued = false;
  private readonly askForTurn = onceNextTurn(() => this.due());
  /** A wait is open that nobody has settled. */
  private waiting = false;
  private epoch = -1;
  private readonly pace = new Pace();
  private passMs = 0;
  /** The clock as it was read last, 0 = time has gone by since. */
  private clockMs = 0;
  /** So many messages of the mailbox in hand were timed one by one in this pass, and their time together. */
  private lapped = 0;
  private lappedMs = 0;
  private longestMs = 0;
  private atMs = 0;
  private unixAtMs = Number.NEGATIVE_INFINITY;
  private handled = 0;

  constructor(
    options: PatienceOptions,
    machine: Machine,
    on: {
      readonly ending: (mailbox: Mailbox) => void;
      readonly crash: (mailbox: Mailbox, error: unknown) => void;
      /** It sleeps, and a message has come. */
      readonly waking: (mailbox: Mailbox) => void;
      /** The thread comes from elsewhere, or has woken others: what follows does not follow on the last step. */
      readonly pause: () => void;
      /** Nothing but its actors is under way on the thread. */
      readonly mayBlock: () => boolean;
    },
  ) {
    this.thread = options.thread;
    this.machine = machine;
    this.patience = new Patience(options, machine.wakers, () => this.idle());
    this.onEnding = on.ending;
    this.onCrash = on.crash;
    this.onWaking = on.waking;
    this.onPause = on.pause;
    this.mayBlock = on.mayBlock;
  }

  touch(what: Publishable): void {
    if (what.dirty) return;
    what.dirty = true;
    this.dirty.push(what);
  }

  soon(): void {
    if (this.running || this.queued || this.stopped) return;
    this.nextTurn();
  }

  /** Goes on in the next turn of the event loop. */
  private nextTurn(): void {
    this.queued = true;
    this.askForTurn();
  }

  add(mailbox: Mailbox): void {
    this.mailboxes.push(mailbox);
    this.soon();
  }

  remove(mailbox: Mailbox): void {
    const at = this.mailboxes.indexOf(mailbox);
    if (at >= 0) this.mailboxes.splice(at, 1);
    mailbox.account.settle();
  }

  stop(): void {
    this.stopped = true;
  }

  /** The longest that its actors have kept the event loop from others since this was asked last, in one go. */
  takeLongestMs(): number {
    const { longestMs } = this;
    this.longestMs = 0;
    return longestMs;
  }

  /** Runs a part of a core outside the drain loop (start, drain), and makes its effects visible. */
  enter(mailbox: Mailbox, kind: string, part: () => void): void {
    mailbox.atMs = unixMs();
    this.inHand = mailbox;
    mailbox.run(kind, part);
    this.flush();
    if (hasEnded(mailbox)) this.onEnding(mailbox);
    this.soon();
  }

  readonly run = (): void => {
    if (this.running || this.stopped || this.queued) return; // one drain loop only
    this.running = true;
    this.machine.wakers.disarm(this.thread); // run() may come from a timer while parked
    try {
      this.drain();
    } catch (error) {
      const fallen = this.inHand;
      if (fallen === undefined) throw error;
      this.inHand = undefined;
      this.onCrash(fallen, error);
      this.running = false;
      this.soon(); // the other actors of the thread go on
      return;
    }
    this.running = false;
  };

  private readonly woken = (): void => {
    this.waiting = false;
    this.run();
  };

  /** Messages come in from elsewhere: whoever says so runs `due` when all of them are there. */
  gather(): void {
    this.queued = true;
  }

  /** At once what `soon` has announced. Not from within a step. */
  readonly again = (): void => {
    this.queued = false;
    this.run();
  };

  /** What `soon` has announced, if it has not been done since. */
  readonly due = (): void => {
    if (this.queued) this.again();
  };

  private drain(): void {
    const { wakers } = this.machine;
    const { thread, patience } = this;
    let budget = BUDGET;
    const beganMs = performance.now();
    this.clockMs = beganMs;
    let busySinceMs = beganMs;
    while (!this.stopped) {
      const n = this.pass();
      if (n > 0) {
        budget -= n;
        if (budget > 0 && this.passMs - busySinceMs < TURN_MS) continue;
        return this.nextTurn();
      }
      if (patience.spin(this.mailboxes, this.atMs)) continue;
      if (patience.polls?.(this.passMs)) return this.nextTurn();
      for (const mailbox of this.mailboxes) mailbox.account.settle();
      wakers.arm(thread);
      if (!this.idle()) {
        wakers.disarm(thread);
        continue;
      }
      if (this.mayBlock() && patience.doze(this.mailboxes)) {
        const nowMs = performance.now();
        if (nowMs - beganMs < TURN_MAX_MS) busySinceMs = nowMs;
        continue;
      }
      // What else runs a parked thread (a timer, io) leaves its wait open: whoever wakes the thread settles that one.
      if (this.waiting) return;
      const wait = wakers.wait(thread);
      if (!wait.async) {
        wakers.disarm(thread);
        continue;
      }
      this.waiting = true;
      void wait.value.then(this.woken);
      return;
    }
  }

  /** Makes visible; a receiver that is awake sees it, one that sleeps is woken only by `flush`. */
  private publish(): void {
    for (const lane of this.dirty) lane.publish();
    if (this.machine.pool.unsettled) this.machine.pool.settle();
  }

  /** Makes everything visible and wakes whoever sleeps. */
  flush(): void {
    const { dirty } = this;
    for (let k = 0; k < dirty.length; k++) {
      const lane = dirty[k]!;
      lane.dirty = false;
      lane.publish();
      this.machine.wakers.wake(lane.to);
    }
    if (dirty.length > 0) this.onPause();
    while (dirty.length > 0) dirty.pop(); // to set its length takes forty times as long
    if (this.machine.pool.unsettled) this.machine.pool.settle();
  }

  /** Publishes what so many steps have written, if they are enough. Returns how many steps still wait for that. */
  private group(steps: number): number {
    const { publishEvery } = this.pace;
    if (steps < publishEvery) return steps;
    if (this.dirty.length === 0) return 0;
    if (publishEvery === 1) this.flush();
    else this.publish();
    return 0;
  }

  /** One message is timed by itself, without what it takes to wake its receivers. */
  private lap(account: Account, beganMs: number): void {
    const elapsedMs = performance.now() - beganMs;
    account.time(1, elapsedMs);
    this.lappedMs += elapsedMs;
    this.lapped++;
  }

  private drainLane(mailbox: Mailbox, lane: Lane): number {
    let n = 0;
    let since = 0;
    const { quantum, publishEvery } = this.pace;
    const { account, steps } = mailbox;
    while (n < quantum && lane.peek() >= 0) {
      // Whoever the first one is passed on to wakes up while the rest is handled.
      const isFirst = n === 0 && lane.twin === undefined;
      const beganMs = account.each ? performance.now() : 0;
      const most = isFirst || beganMs > 0 ? 1 : Math.min(quantum - n, publishEvery - since);
      const handled = steps.fromLane(lane, most, mailbox.atMs);
      if (beganMs > 0) this.lap(account, beganMs);
      n += handled;
      if (isFirst) this.flush();
      else since = this.group(since + handled);
      if (mailbox.interrupted || this.lappedMs >= TURN_MS) break;
    }
    if (n > 0) {
      if (this.dirty.length > 0) this.flush();
      lane.release();
    }
    return n;
  }

  private drainLocal(mailbox: Mailbox): number {
    let n = 0;
    let since = 0;
    const { quantum, publishEvery } = this.pace;
    const { local, account, steps } = mailbox;
    while (local.length > 0 && n < quantum && !mailbox.halted) {
      const beganMs = account.each ? performance.now() : 0;
      const most = beganMs > 0 ? 1 : Math.min(quantum - n, publishEvery - since);
      const handled = steps.fromOwnQueue(most, mailbox.atMs);
      if (beganMs > 0) this.lap(account, beganMs);
      n += handled;
      since = this.group(since + handled);
      if (this.lappedMs >= TURN_MS) break;
    }
    return n;
  }

  private drainMailbox(mailbox: Mailbox): number {
    if (mailbox.rest !== 'awake') {
      if (mailbox.wakes()) this.onWaking(mailbox);
      return 0;
    }
    if (mailbox.deliveries.pending > 0) mailbox.deliveries.pump();
    if (mailbox.held.length > 0) {
      let out = mailbox.held.flush();
      if (!out && mailbox.evacuation.run() > 0) out = mailbox.held.flush();
      if (this.dirty.length > 0) this.flush();
      if (!out) return 0;
    }
    if (mailbox.suspended) return 0;
    if (mailbox.asking.waiting > 0) mailbox.asking.pump();
    const { inputs, account } = mailbox;
    const first = mailbox.nextInput;
    let n = this.drainLocal(mailbox);
    let depth = 0;
    for (let c = 0; c < inputs.length; c++) {
      if (mailbox.interrupted) break;
      const lane = inputs[(first + c) % inputs.length]!;
      if (lane.peek() < 0) continue;
      depth += lane.depth();
      const relayed = mailbox.relay?.(lane) ?? 0;
      if (relayed > 0) lane.release();
      n += relayed > 0 ? relayed : this.drainLane(mailbox, lane);
    }
    mailbox.nextInput = inputs.length === 0 ? 0 : (first + 1) % inputs.length;
    account.waiting(depth);
    if (n === 0) mailbox.relieved = false;
    if (this.dirty.length > 0) this.flush();
    return n;
  }

  /** One pass over everything; how many messages were handled. */
  private pass(): number {
    this.onPause();
    let nowMs = this.clockMs === 0 ? performance.now() : this.clockMs;
    this.pace.learn(this.handled, nowMs - this.passMs);
    this.passMs = nowMs;
    if (nowMs - this.unixAtMs >= UNIX_FRESH_MS) {
      this.unixAtMs = nowMs;
      this.atMs = unixMs();
      this.machine.wakers.work(this.thread, this.atMs);
    }
    const epoch = this.machine.register.epoch();
    const moved = epoch !== this.epoch;
    this.epoch = epoch;
    let total = 0;
    for (let k = 0; k < this.mailboxes.length; k++) {
      const mailbox = this.mailboxes[k]!;
      mailbox.atMs = this.atMs;
      this.inHand = mailbox;
      if (moved) mailbox.lives();
      const sinceMs = nowMs;
      this.lapped = 0;
      this.lappedMs = 0;
      const n = this.drainMailbox(mailbox);
      if (n > 0) {
        total += n;
        nowMs = performance.now();
        const othersMs = nowMs - sinceMs - this.lappedMs;
        if (n > this.lapped) mailbox.account.time(n - this.lapped, othersMs);
      }
      if (hasEnded(mailbox)) this.onEnding(mailbox);
    }
    this.inHand = undefined;
    this.clockMs = total === 0 ? 0 : nowMs;
    if (nowMs - this.passMs > this.longestMs) this.longestMs = nowMs - this.passMs;
    this.handled = total;
    this.patience.judgeGap(total, this.passMs);
    return total;
  }

  /** Nothing waits that its actors could handle now. */
  idle(): boolean {
    const { register, pool } = this.machine;
    if (register.epoch() !== this.epoch) return false;
    for (const mailbox of this.mailboxes) {
      if (mailbox.rest !== 'awake') {
        if (mailbox.wakes()) return false;
        continue;
      }
      if (mailbox.deliveries.pending > 0 && mailbox.deliveries.wants()) return false;
      const waits = mailbox.held.first();
      if (waits !== undefined) {
        if (waits.starved ? pool.starve() : waits.stall(mailbox.held.answers)) return false;
        if (mailbox.evacuation.possible()) return false;
        continue;
      }
      if (mailbox.suspended) continue;
      if (mailbox.asking.waiting > 0 && mailbox.asking.wants()) return false;
      if (mailbox.local.length > 0) return false;
      for (const lane of mailbox.inputs) if (!lane.empty()) return false;
    }
    return true;
  }
}
