/**
 * Each thread has one shell. It drains lanes, steps cores, carries out their effects at once, and parks when idle. A pass handles
 * supervision changes, then held output, then data in quanta. Clock readings and publishing are batched.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { performance } from 'node:perf_hooks'; // The global `performance` costs a lookup at each use.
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
import { PollSet } from './poll-set.ts';
import { isReady } from './readiness.ts';

/** The most messages that one drain handles before it yields to the event loop. It also yields after TURN_MS. */
const BUDGET = 1024;
/** Time spent dozing does not count towards TURN_MS, but the shell yields to the event loop after this long. */
const TURN_MAX_MS = 10;
/** The interval at which Unix time is read again. */
const UNIX_FRESH_MS = 0.5;

/** What the shell works with. */
export type Machine = {
  readonly wakers: Wakers;
  readonly register: Register;
  readonly pool: SlabPool;
};

type ShellListener = {
  readonly ending: (mailbox: Mailbox) => void;
  readonly crash: (mailbox: Mailbox, error: unknown) => void;
  /** Called when a message has arrived for a passivated actor. */
  readonly waking: (mailbox: Mailbox) => void;
  /** Called when the thread resumes or has woken others, so that the next step does not directly follow the previous one. */
  readonly pause: () => void;
  /** Whether the thread has nothing in progress apart from its actors' steps. */
  readonly mayBlock: () => boolean;
};

/** A stopping actor has ended only when the messages of its last step have been sent. */
const hasEnded = ({ ending, held }: Mailbox): boolean => ending !== undefined && held.length === 0;

export class Shell {
  readonly pollSet: PollSet;
  /** The mailbox whose step runs, for the report of a crash. */
  inHand: Mailbox | undefined;
  stopped = false;
  /** The thread's waiting strategy. It is replaced on a thread that also gets messages from outside the lanes. */
  patience: Waiting;
  private readonly thread: number;
  private readonly machine: Machine;
  private readonly on: ShellListener;
  private readonly dirty: Publishable[] = [];
  private running = false;
  private queued = false;
  private readonly askForTurn = onceNextTurn(() => this.due());
  /** True while an asynchronous wait on the waker is pending. */
  private waiting = false;
  private readonly pace = new Pace();
  private passMs = 0;
  /** The last reading of the clock, or 0 if that is stale. */
  private clockMs = 0;
  /** How many messages of the current mailbox were timed individually in this pass, and their total time. */
  private lapped = 0;
  private lappedMs = 0;
  private longestMs = 0;
  private atMs = 0;
  private unixAtMs = Number.NEGATIVE_INFINITY;
  private handled = 0;

  constructor(options: PatienceOptions, machine: Machine, on: ShellListener) {
    this.thread = options.thread;
    this.machine = machine;
    this.pollSet = new PollSet(options.thread, machine.wakers.bells);
    this.patience = new Patience(options, machine.wakers, () => this.idle());
    this.on = on;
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
    this.pollSet.add(mailbox);
    this.soon();
  }

  remove(mailbox: Mailbox): void {
    this.pollSet.remove(mailbox);
    mailbox.account.settle();
  }

  stop(): void {
    this.stopped = true;
  }

  /** Returns the longest time for which the actors have blocked the event loop in one pass since the last call. */
  takeLongestMs(): number {
    const { longestMs } = this;
    this.longestMs = 0;
    return longestMs;
  }

  /** Runs a part of a core outside the drain loop (start, drain), and makes its effects visible. */
  enter(mailbox: Mailbox, kind: string, part: () => void): void {
    mailbox.atMs = unixMs();
    this.inHand = mailbox;
    if (this.pollSet.activate(mailbox)) mailbox.catchUp(this.pollSet.epoch);
    mailbox.run(kind, part);
    this.flush();
    if (hasEnded(mailbox)) this.on.ending(mailbox);
    this.soon();
  }

  /** Steps must not inherit the async context of whoever woke the shell, such as another actor's database transaction. */
  readonly run = AsyncLocalStorage.bind((): void => {
    if (this.running || this.stopped || this.queued) return; // one drain loop only
    this.running = true;
    this.machine.wakers.disarm(this.thread); // run() may come from a timer while parked
    try {
      this.drain();
    } catch (error) {
      const fallen = this.inHand;
      if (fallen === undefined) throw error;
      this.inHand = undefined;
      this.on.crash(fallen, error);
      this.running = false;
      this.soon(); // the other actors of the thread go on
      return;
    }
    this.running = false;
  });

  private readonly woken = (): void => {
    this.waiting = false;
    this.run();
  };

  /** Defers the drain while messages arrive from outside the lanes. The caller must call `due` once all have arrived. */
  gather(): void {
    this.queued = true;
  }

  /** Runs the drain that `soon` has scheduled right away. It must not be called from within a step. */
  readonly again = (): void => {
    this.queued = false;
    this.run();
  };

  /** Runs the drain that `soon` has scheduled, unless it has already run. */
  readonly due = (): void => {
    if (this.queued) this.again();
  };

  private drain(): void {
    const { wakers } = this.machine;
    const { thread, patience, pollSet } = this;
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
      if (patience.spin(pollSet.active, this.atMs)) continue;
      if (patience.polls?.(this.passMs)) return this.nextTurn();
      for (const mailbox of pollSet.active) mailbox.account.settle();
      wakers.arm(thread);
      if (!this.idle()) {
        wakers.disarm(thread);
        continue;
      }
      if (this.on.mayBlock() && pollSet.mayBlock && patience.doze(pollSet.active)) {
        const nowMs = performance.now();
        if (nowMs - beganMs < TURN_MAX_MS) busySinceMs = nowMs;
        continue;
      }
      // If a timer or io has run the parked thread, its earlier wait is still pending, and the next wake-up settles that wait.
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

  /** Publishes the written messages. A receiver that is awake sees them, but only `flush` wakes a sleeping one. */
  private publish(): void {
    for (const lane of this.dirty) lane.publish();
    if (this.machine.pool.unsettled) this.machine.pool.settle();
  }

  /** Publishes all written messages and wakes their sleeping receivers. */
  flush(): void {
    const { dirty } = this;
    for (let k = 0; k < dirty.length; k++) {
      const lane = dirty[k]!;
      lane.dirty = false;
      lane.publish();
      this.machine.wakers.wake(lane.to);
    }
    if (dirty.length > 0) this.on.pause();
    while (dirty.length > 0) dirty.pop(); // Setting the length to 0 takes forty times as long.
    if (this.machine.pool.unsettled) this.machine.pool.settle();
  }

  /** Publishes the output once enough steps have accumulated. Returns the number of steps that are still unpublished. */
  private group(steps: number): number {
    const { publishEvery } = this.pace;
    if (steps < publishEvery) return steps;
    if (this.dirty.length === 0) return 0;
    if (publishEvery === 1) this.flush();
    else this.publish();
    return 0;
  }

  /** Times a single message, excluding the time to wake its receivers. */
  private lap(account: Account, beganMs: number): void {
    const elapsedMs = performance.now() - beganMs;
    account.time(1, elapsedMs);
    this.pace.stepped(account, elapsedMs);
    this.lappedMs += elapsedMs;
    this.lapped++;
  }

  private drainLane(mailbox: Mailbox, lane: Lane): number {
    let n = 0;
    let since = 0;
    const { quantum, publishEvery } = this.pace;
    const { account, steps } = mailbox;
    while (n < quantum && lane.peek() >= 0) {
      // The first message's output is flushed at once, so that its receivers wake up while the rest is handled.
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
      if (mailbox.wakes()) this.on.waking(mailbox);
      return 0;
    }
    if (mailbox.deliveries.pending > 0) mailbox.deliveries.pump();
    if (mailbox.held.length > 0) {
      let out = mailbox.held.flush();
      if (!out && mailbox.evacuation.run() > 0) out = mailbox.held.flush();
      // Deliveries have waited behind those messages. If their own lanes have room, no receiver will wake this thread for them.
      if (out) mailbox.deliveries.pump();
      if (this.dirty.length > 0) this.flush();
      if (!out) return 0;
      mailbox.checkFeeds(); // An evacuated answer may have ended its question without a step.
    }
    if (mailbox.suspended) {
      this.flush(); // The deliveries of its earlier steps still leave.
      return 0;
    }
    if (mailbox.asking.waiting > 0) {
      mailbox.asking.pump();
      mailbox.checkFeeds();
    }
    mailbox.backlogs?.pump();
    const { polled: inputs, account } = mailbox;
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
    else mailbox.checkFeeds();
    if (this.dirty.length > 0) this.flush();
    return n;
  }

  private drainShare(mailbox: Mailbox, sinceMs: number): number {
    const untilMs = sinceMs + this.pace.shareMs;
    let total = 0;
    while (!mailbox.halted && performance.now() < untilMs) {
      const n = this.drainMailbox(mailbox);
      if (n === 0) break;
      total += n;
    }
    return total;
  }

  /** Makes one pass over the active mailboxes, and returns the number of messages handled. */
  private pass(): number {
    this.on.pause();
    let nowMs = this.clockMs === 0 ? performance.now() : this.clockMs;
    this.pace.learn(this.handled, nowMs - this.passMs);
    this.passMs = nowMs;
    if (nowMs - this.unixAtMs >= UNIX_FRESH_MS) {
      this.unixAtMs = nowMs;
      this.atMs = unixMs();
      this.machine.wakers.work(this.thread, this.atMs);
    }
    const { pollSet } = this;
    const epoch = this.machine.register.epoch();
    pollSet.beginPass(epoch);
    let total = 0;
    for (let k = 0; k < pollSet.active.length; k++) {
      const mailbox = pollSet.active[k]!;
      mailbox.atMs = this.atMs;
      this.inHand = mailbox;
      mailbox.catchUp(epoch);
      const sinceMs = nowMs;
      this.lapped = 0;
      this.lappedMs = 0;
      let n = this.drainMailbox(mailbox);
      if (n > 0) {
        if (this.pace.owes(mailbox.account)) n += this.drainShare(mailbox, sinceMs);
        total += n;
        nowMs = performance.now();
        const othersMs = nowMs - sinceMs - this.lappedMs;
        if (n > this.lapped) mailbox.account.time(n - this.lapped, othersMs);
        pollSet.answerBells();
      }
      if (hasEnded(mailbox)) this.on.ending(mailbox);
    }
    this.inHand = undefined;
    this.clockMs = total === 0 ? 0 : nowMs;
    if (nowMs - this.passMs > this.longestMs) this.longestMs = nowMs - this.passMs;
    this.handled = total;
    this.patience.judgeGap(total, this.passMs);
    return total;
  }

  /** Whether the thread's actors have nothing that they could handle now. */
  idle(): boolean {
    const { register } = this.machine;
    if (register.epoch() !== this.pollSet.epoch || this.pollSet.hasRung) return false;
    for (const mailbox of this.pollSet.active) if (isReady(mailbox)) return false;
    return true;
  }
}
