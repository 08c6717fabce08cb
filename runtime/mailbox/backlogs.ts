/**
 * A queue for each full receiver, for a stand-in that passes on the messages of many senders. An actor stops while one of its messages
 * waits for room (held.ts), but here that would be head-of-line blocking. The receiver's credit bounds each queue (remote/credit.ts).
 */
import { awaitRoom } from '#native/lanes/choking.ts';
import type { HeldMessages } from './held.ts';
import type { Own, OwnMessages } from './own-messages.ts';
import { Queue } from './queue.ts';

type Backlog = {
  /** The message that has found no room. */
  readonly held: HeldMessages;
  /** The stand-in's later steps for this receiver, and callbacks that wait for those before them. */
  readonly queue: Queue<Own | (() => void)>;
  readonly senders: Set<number>;
};

export class Backlogs {
  private readonly held: HeldMessages;
  private readonly local: OwnMessages;
  private readonly byReceiver = new Map<number, Backlog>();

  constructor({ held, local }: { readonly held: HeldMessages; readonly local: OwnMessages }) {
    this.held = held;
    this.local = local;
  }

  get isEmpty(): boolean {
    return this.byReceiver.size === 0;
  }

  /** The number of postponed steps. */
  get length(): number {
    return this.byReceiver.values().reduce((sum, { queue }) => sum + queue.length, 0);
  }

  /** Whether a step for this receiver has to be postponed. `isNext` is true if no other step for it comes first. */
  blocks(to: number, isNext = false): boolean {
    const backlog = this.byReceiver.get(to);
    return backlog !== undefined && (!isNext || backlog.held.length > 0);
  }

  postpone(to: number, from: number, step: Own, isNext: boolean): void {
    const { queue, senders } = this.byReceiver.get(to)!;
    senders.add(from);
    if (isNext) queue.unshift(step);
    else queue.push(step);
  }

  /** Called after each step for a receiver. A wait for shared memory still blocks the stand-in, so that the watchdog sees it. */
  stepped(to: number, from: number): void {
    const known = this.byReceiver.get(to);
    if (this.held.first()?.starved === false) {
      const backlog: Backlog = known ?? {
        held: this.held.another(),
        queue: new Queue(),
        senders: new Set(),
      };
      this.byReceiver.delete(to); // It goes to the end, so that the backlogs take turns.
      this.byReceiver.set(to, backlog);
      backlog.senders.add(from);
      this.held.moveTo(backlog.held);
    } else if (known !== undefined) this.feed(to, known);
  }

  /** Calls `done` when the messages that now wait have been passed on: those of this sender, or of all. */
  afterwards(done: () => void, from?: number): void {
    const all = [...this.byReceiver.values()];
    const awaited = all.filter(({ senders }) => from === undefined || senders.has(from));
    let left = awaited.length;
    if (left === 0) done();
    for (const { queue } of awaited) queue.push(() => --left === 0 && done());
  }

  pump(): void {
    if (this.isEmpty) return;
    for (const [to, backlog] of this.byReceiver) {
      if (backlog.held.flush()) this.feed(to, backlog);
      else if (backlog.held.first()!.starved) return backlog.held.moveTo(this.held);
    }
  }

  /** True when `pump` has something to do. When it returns false, this thread will be woken as soon as that changes. */
  wants(): boolean {
    if (this.isEmpty) return false;
    return this.byReceiver
      .values()
      .some(({ held }) => held.length === 0 || awaitRoom(held.first()!));
  }

  /** Called when the stand-in ends. Counts the held tells as dead letters, and returns the postponed steps to its own queue. */
  abandon(): void {
    for (const { held, queue } of this.byReceiver.values()) {
      held.abandonTold();
      this.local.putBack([...queue].filter((step) => typeof step !== 'function'));
    }
    this.byReceiver.clear();
  }

  /** Queues the receiver's next step, unless the last one may be unfinished: it can leave a held message, or put its rest back. */
  private feed(to: number, { queue }: Backlog): void {
    if (this.held.length > 0 || this.local.ahead > 0) return;
    while (queue.length > 0) {
      const next = queue.shift();
      if (typeof next !== 'function') return this.local.putBack([next]);
      next();
    }
    this.byReceiver.delete(to);
  }
}
