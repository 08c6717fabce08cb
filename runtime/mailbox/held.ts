/**
 * Messages that a step wrote while their lanes were full. Once one has to wait, everything else
 * that the step writes waits behind it, and the actor takes no further step until all of it has
 * been sent. So the memory for waiting messages is bounded by the output of one step.
 */
import type { Lane } from '#native/lanes/lane.ts';
import type { Protocol } from '#native/lanes/layout.ts';
import type { ReplyTo } from '../actor.ts';
import type { DeadReason } from '../events.ts';
import type { ActorContext } from './actor-context.ts';
import type { Trace } from './envelope.ts';
import type { Host } from './host.ts';
import type { Message } from './message.ts';
import type { Route } from './routes.ts';
import type { Snapshot, Snapshots } from './snapshots.ts';

type Entry = {
  readonly lane: Lane;
  /** Undefined for an answer. */
  readonly route: Route | undefined;
  readonly protocol: Protocol;
  readonly message: object;
  readonly ask: number;
  readonly to?: ReplyTo<unknown> | undefined;
};
type Sender = ActorContext & { readonly snapshots: Snapshots };
type Held = Entry &
  Snapshot<object> & { readonly deadline: number; readonly trace: Trace; readonly span1: number };

const kindOf = (held: Entry): string =>
  held.to === undefined
    ? (held.message as Message).kind
    : `answer to ${held.protocol.kinds[held.to.kind] ?? ''}`;

const isTold = ({ to, ask }: Entry): boolean => to === undefined && ask === 0;

export class HeldMessages {
  length = 0;
  /** Since when no message has left, on the performance clock. */
  sinceMs = 0;
  private items: Held[] = [];
  private waiters: (() => void)[] = [];
  private readonly next: (() => void)[] = [];
  declare private readonly mailbox: Sender;
  declare private readonly host: Host;
  declare private readonly refused: (ask: number) => void;

  /** `refused` is called with the number of a question that is given up. */
  constructor(mailbox: Sender, host: Host, refused: (ask: number) => void) {
    this.refused = refused;
    this.mailbox = mailbox;
    this.host = host;
  }

  /** Throws for a message that does not fit its layout, as writing it would. */
  push({ lane, route, protocol, message: given, ask, to }: Entry): void {
    const { out, snapshots } = this.mailbox;
    const { message, copies } = snapshots.take(lane, protocol, given, to);
    if (this.length === 0) this.sinceMs = performance.now();
    const { deadline, span1 } = out;
    const trace = out.trace();
    const held = { lane, route, protocol, message, copies, ask, to, deadline, trace, span1 };
    this.items.push(held);
    this.length++;
    this.host.touch(lane);
  }

  /** Returns an empty list of the same actor, whose messages do not stop it (backlogs.ts). */
  another(): HeldMessages {
    return new HeldMessages(this.mailbox, this.host, this.refused);
  }

  moveTo(other: HeldMessages): void {
    other.sinceMs = performance.now();
    other.length = other.items.push(...this.items.splice(0));
    this.length = 0;
    this.end();
  }

  /** The lane that the first message waits for. */
  first(): Lane | undefined {
    return this.items[0]?.lane;
  }

  /** The first message is an answer. */
  get answers(): boolean {
    return this.items[0]?.to !== undefined;
  }

  /** Resolves when nothing is waiting any more. */
  flushed(): Promise<void> {
    return new Promise((done) => {
      this.waiters.push(done);
    });
  }

  /**
   * Runs `what` as soon as nothing is waiting any more, before the next step. It does not run if
   * the actor crashes first.
   */
  afterwards(what: () => void): void {
    this.next.push(what);
  }

  /** Sends held messages in order while their lanes have room. Returns true when none is left. */
  flush(): boolean {
    const { out } = this.mailbox;
    const own = { trace: out.origin(), deadline: out.deadline, span1: out.span1 };
    let sent = 0;
    for (const held of this.items) {
      out.setTrace(held.trace);
      out.deadline = held.deadline;
      out.span1 = held.span1;
      if (!this.send(held)) break;
      this.mailbox.snapshots.release(held);
      sent++;
    }
    if (sent > 0) this.items.splice(0, sent);
    this.length = this.items.length;
    if (sent > 0 && this.length > 0) this.sinceMs = performance.now();
    out.setTrace(own.trace);
    out.deadline = own.deadline;
    out.span1 = own.span1;
    this.host.pool.endStep();
    if (this.length === 0) this.end();
    return this.length === 0;
  }

  /** Replaces views of slabs by copies, so that the slabs can be given back. */
  detach(): void {
    const { pool } = this.host;
    // The step that had the views is over, so the pool no longer knows of them.
    const own = (message: object): object => pool.detached(message, undefined, true);
    this.items = this.items.map((held) => ({ ...held, message: own(held.message) }));
    this.settle();
  }

  /**
   * Gives up waiting. Tells and questions become dead letters. Answers are kept, unless there is
   * nothing else to give up. Returns how many were given up.
   */
  discard(): number {
    const hasMessages = this.items.some((held) => held.to === undefined);
    const isKept = (held: Held): boolean => hasMessages && held.to !== undefined;
    const given = this.items.filter((held) => !isKept(held));
    this.items = this.items.filter(isKept);
    this.length = this.items.length;
    for (const held of given) {
      this.mailbox.snapshots.release(held);
      this.refuse(held);
    }
    if (this.length === 0) this.end();
    return given.length;
  }

  /** Called after a crash. Discards the messages that the actor's last step could not send. */
  drop(): void {
    this.items = [];
    this.length = 0;
    this.settle();
  }

  /** Drops all held messages and reports them as dead letters. */
  abandon(): void {
    for (const held of this.items) this.bury(held, 'actor-stopped');
    this.drop();
  }

  /** Called when the actor closes. Only its tells become dead letters, because askers detect its termination themselves. */
  abandonTold(): void {
    this.items = this.items.filter(isTold);
    this.abandon();
  }

  private refuse(held: Held): void {
    if (held.ask !== 0) this.refused(held.ask);
    this.bury(held, held.route?.onFull === 'drop-new' ? 'dropped-new' : 'mailbox-full');
  }

  private bury(held: Held, reason: DeadReason): void {
    const peer = `#${held.route?.target ?? held.to?.from}`;
    this.host.dead(this.mailbox, reason, peer, kindOf(held), isTold(held));
  }

  private end(): void {
    for (const run of this.next.splice(0)) run();
    this.settle();
  }

  private settle(): void {
    for (const done of this.waiters.splice(0)) done();
  }

  /** Returns true when the message has been sent, or has no receiver any more. */
  private send(held: Held): boolean {
    const { mailbox, host } = this;
    if (held.to !== undefined) {
      if (!mailbox.unclaimed(held.to)) {
        mailbox.out.room = 0;
        if (!held.protocol.sendReply(held.lane, held.message, mailbox.out, held.to)) return false;
        host.touch(held.lane);
      }
      held.lane.calm();
      return true;
    }
    if (held.route?.gone) {
      this.bury(held, 'actor-stopped');
      return true;
    }
    if (mailbox.write(held.lane, held.protocol, held.message as Message, held.ask)) return true;
    if (held.route === undefined || held.route.onFull === 'backpressure') return false;
    this.refuse(held);
    return true;
  }
}
