/**
 * Messages for an actor that are not in a lane, in three queues. First come terminations and
 * listings of services. Then comes what the actor had stashed, or had to move out of its lanes.
 * Last come timers, answers that failed, and messages from its io.
 */
import type { Delivered } from '../actor.ts';
import { CAUSE } from '../trace/ring.ts';
import type { Allowance } from './deadlines.ts';
import type { Trace } from './envelope.ts';
import type { Message } from './message.ts';
import { Queue } from './queue.ts';

/** Lets the code that queued a message withdraw it and be notified when it is handled. */
export type Ticket = {
  withdrawn: boolean;
  /** Called before the step. */
  readonly begun?: () => void;
  /** Called instead of `begun` for a question that has expired or been cancelled. */
  readonly skipped?: () => void;
  /** Called after the step. */
  readonly handled?: () => void;
  /** Builds the message just before it is handled, so that its content is current. */
  readonly message?: () => Message;
};

export type Own = {
  readonly message: Message;
  /** If undefined, the step begins a new trace. */
  readonly trace: Trace | undefined;
  /** `cause` is the reason why the step runs (see CAUSE). `from` is the index of the sending actor, if there is one. */
  readonly cause: number;
  readonly from?: number;
  /** Set for a message of the actor's io, which has no sender and none of the fields below. */
  readonly isPlain?: true;
  /** The time that is left for the question that the message belongs to. */
  readonly allowance?: Allowance | undefined;
  readonly ticket?: Ticket;
  /** Private memory that the message takes up because it was moved out of a lane, and out of slabs. */
  readonly bytes?: number;
  readonly slabBytes?: number;
  /** Set for a moved tell that the thread keeps for the next incarnation (evacuated-tells.ts). */
  readonly isKept?: true;
  /** Set for a delivery, so that one that crashes the actor is recognised when it is redelivered. */
  readonly delivered?: Delivered;
  /** Set for a question: its deadline, and whether the asker has given it up. */
  readonly asked?: { readonly dueMs: number; readonly givenUp: () => boolean };
};

/** Whether a message from another actor is a tell, and not a question, a delivery or an answer. */
export const isTell = ({ asked, delivered, cause }: Own): boolean =>
  asked === undefined && delivered === undefined && cause !== CAUSE.answer;

export class OwnMessages {
  private readonly control = new Queue<Own>();
  private readonly aside = new Queue<Own>();
  private readonly rest = new Queue<Own>();

  /** How many messages go before those in the lanes. */
  ahead = 0;
  /** Set while the thread does not poll this actor. Messages are moved or put back only while it does. */
  onPush: (() => void) | undefined;

  get length(): number {
    return this.ahead + this.rest.length;
  }

  push(item: Own): void {
    this.rest.push(item);
    this.onPush?.();
  }

  /** The waiting messages that were queued with `push`, oldest first. */
  pushed(): Iterable<Own> {
    return this.rest;
  }

  /** Removes and returns those of them that have this cause. */
  takePushed(cause: number): readonly Own[] {
    const items = Array.from({ length: this.rest.length }, () => this.rest.shift());
    for (const item of items) if (item.cause !== cause) this.rest.push(item);
    return items.filter((item) => item.cause === cause);
  }

  pushControl(item: Own): void {
    this.ahead++;
    this.control.push(item);
    this.onPush?.();
  }

  /** Queues a message that was moved out of a lane. It is older than what is in the lane now. */
  pushMoved(item: Own): void {
    this.ahead++;
    this.aside.push(item);
  }

  hasMovedFrom(sender: number): boolean {
    for (const { from } of this.aside) if (from === sender) return true;
    return false;
  }

  /** Queues messages before those that were put back earlier, because they are older. */
  putBack(items: readonly Own[]): void {
    this.ahead += items.length;
    for (let k = items.length - 1; k >= 0; k--) this.aside.unshift(items[k]!);
  }

  /** Removes and returns the messages that were evacuated from lanes or unstashed. */
  takeAside(): readonly Own[] {
    const items = Array.from({ length: this.aside.length }, () => this.aside.shift());
    this.ahead -= items.length;
    return items;
  }

  /** Takes the next message. There must be one. */
  shift(): Own {
    if (this.ahead === 0) return this.rest.shift();
    this.ahead--;
    return this.control.length > 0 ? this.control.shift() : this.aside.shift();
  }
}
