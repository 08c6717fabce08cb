/**
 * Flow control for the program's large messages to one thread. What a thread has received counts against its memory limits, so a
 * backlog of uploads would get it killed. That backlog waits here instead, in order for each actor.
 */
import type { MessagePort } from 'node:worker_threads';
import { TIMER_MS_MAX } from '#native/long-timer.ts';
import { err } from '#proto/result.ts';
import { backlogBytesMax } from '../mailbox/backlog-limit.ts';
import type { Message } from '../mailbox/message.ts';
import { LARGE_BYTES } from '../mailbox/message-size.ts';
import type { ProgramOutcome } from '../mailbox/program-questions.ts';
import { callProgramPort, type ProgramPort } from '../thread/program-port.ts';

/** How much may wait on the thread. Beyond it each actor still gets one message at a time, so that a stuck one blocks no other. */
const WINDOW_BYTES = 32 << 20;
/** How much may wait for one actor before further messages are refused. */
export const WAITING_BYTES_MAX = 2 ** 32;

export type Outgoing = {
  readonly actor: number;
  readonly message: Message;
  readonly bytes: number;
  /** Whether the receiver has ended permanently. Its index may belong to another actor by then. */
  readonly hasEnded: () => boolean;
};

/** `post` has to call `release` when the message no longer waits on the thread. Further calls are ignored. */
type Held = Pick<Outgoing, 'bytes' | 'hasEnded'> & { readonly post: (release: () => void) => void };
type Flow = { readonly held: Set<Held>; heldBytes: number; postedBytes: number };

export class ProgramWindow {
  private readonly port: ProgramPort;
  /** Only actors with large messages under way have an entry. */
  private readonly flows = new Map<number, Flow>();
  private readonly timers = new Set<NodeJS.Timeout>();
  private postedBytes = 0;
  /** From this amount on even those single messages wait, and their actors take turns. */
  private readonly postedBytesMax: number;
  private readonly turns = new Set<number>();

  constructor(port: ProgramPort, offHeapMb?: number) {
    this.postedBytesMax = backlogBytesMax(offHeapMb);
    this.port = port;
  }

  /** See ProgramPort. */
  tell({ actor, message, bytes, hasEnded }: Outgoing, n: number): Promise<void> {
    if (this.isFree(actor, bytes)) return this.port.tell(actor, message, n);
    return new Promise((done) => {
      const post = (release: () => void): void => {
        const told = hasEnded() ? Promise.resolve() : this.port.tell(actor, message, n);
        done(told.finally(release));
      };
      this.hold(actor, { bytes, hasEnded, post });
    });
  }

  /** See ProgramPort. */
  ask({ actor, message, bytes, hasEnded }: Outgoing, deadlineMs: number): Promise<ProgramOutcome> {
    if (this.isFree(actor, bytes)) return this.port.ask(actor, message, deadlineMs);
    const isFull = (this.flows.get(actor)?.heldBytes ?? 0) >= WAITING_BYTES_MAX;
    if (isFull) return Promise.resolve(err('mailbox-full'));
    const dueMs = performance.now() + deadlineMs;
    return new Promise((done) => {
      const post = (release: () => void): void => {
        clearTimeout(timer);
        this.timers.delete(timer);
        const outcome: Promise<ProgramOutcome> = hasEnded()
          ? Promise.resolve(err('target-restarted'))
          : this.port.ask(actor, message, Math.max(0, dueMs - performance.now()), release);
        done(outcome.finally(release));
      };
      const held = { bytes, hasEnded, post };
      const expire = (): void => {
        this.timers.delete(timer);
        this.remove(this.flows.get(actor)!, held);
        this.pump(actor);
        done(err('timeout'));
      };
      const timer = setTimeout(expire, Math.min(deadlineMs, TIMER_MS_MAX)).unref();
      this.timers.add(timer);
      this.hold(actor, held);
    });
  }

  /** The thread has ended, so calls no longer settle. Their deadlines must not keep their messages in memory. */
  close(): void {
    this.timers.forEach(clearTimeout);
    this.timers.clear();
    this.flows.clear();
  }

  private isFree(actor: number, bytes: number): boolean {
    return bytes < LARGE_BYTES && !this.flows.has(actor);
  }

  private hold(actor: number, held: Held): void {
    const flow = this.flows.get(actor) ?? { held: new Set(), heldBytes: 0, postedBytes: 0 };
    this.flows.set(actor, flow);
    flow.held.add(held);
    flow.heldBytes += held.bytes;
    this.pump(actor);
  }

  private remove(flow: Flow, held: Held): void {
    flow.held.delete(held);
    flow.heldBytes -= held.bytes;
  }

  /** Posts the actor's messages as far as there is room. If it has ended, they are all discarded. */
  pump(actor: number): void {
    const flow = this.flows.get(actor);
    if (flow === undefined) return;
    for (const held of flow.held) {
      let bytes = held.bytes < LARGE_BYTES || held.hasEnded() ? 0 : held.bytes;
      if (bytes > 0 && flow.postedBytes > 0 && this.postedBytes >= WINDOW_BYTES) return;
      if (bytes > 0 && this.postedBytes >= this.postedBytesMax) return void this.turns.add(actor);
      this.remove(flow, held);
      this.count(flow, bytes);
      held.post(() => {
        if (bytes === 0) return;
        this.count(flow, -bytes);
        bytes = 0;
        this.takeTurns();
        this.pump(actor);
      });
    }
    if (flow.postedBytes === 0) this.flows.delete(actor);
  }

  private takeTurns(): void {
    for (const actor of this.turns) {
      if (this.postedBytes >= this.postedBytesMax) return;
      this.turns.delete(actor);
      this.pump(actor);
    }
  }

  private count(flow: Flow, bytes: number): void {
    flow.postedBytes += bytes;
    this.postedBytes += bytes;
  }
}

/** `posted` is called after each message. */
export const windowOn = (
  port: MessagePort,
  posted: () => void,
  offHeapMb?: number,
): ProgramWindow => {
  const window = new ProgramWindow(callProgramPort(port, posted), offHeapMb);
  port.once('close', () => window.close());
  return window;
};
