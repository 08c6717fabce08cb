/**
 * Messages for an actor that are not in a lane, in three queues. First come terminations and
 * listings of services. Then comes what the actor had stashed, or had to move out of its lanes.
 * Last come timers, answers that failed, and messages from its io.
 */
import type { Delivered } from '../actor.ts';
import type { Allowance } from './deadlines.ts';
import type { Trace } from './envelope.ts';
import type { Message } from './message.ts';
import { Queue } from './queue.ts';

/** Lets whoever queued a message withdraw it, and tells him when it is handled. */
export type Ticket = {
  withdrawn: boolean;
  /** Called before the step. */
  readonly begun?: () => void;
  /** Called instead, for a question that nobody waits for any more. */
  readonly skipped?: () => void;
  /** Called after the step. */
  readonly handled?: () => void;
  /** Makes the message when its turn has come, so that it has the newest content. */
  readonly message?: () => Message;
};

export type Own = {
  readonly message: Message;
  /** Undefined: the step begins a new trace. */
  readonly trace: Trace | undefined;
  /**
   * Why the step runs, see CAUSE; and the index of the actor that sent the message, where one did.
   */
  readonly cause: number;
  readonly from?: number;
  /** Set for a message of the actor's io, which has no sender and none of the fields below. */
  readonly isPlain?: true;
  /** The time that is left for the question that the message belongs to. */
  readonly allowance?: Allowance | undefined;
  readonly ticket?: Ticket;
  /** Private memory that the message takes up because it was copied out of slabs. */
  readonly bytes?: number;
  /** Set for a delivery. If it kills the actor, it is recognised by this when it is sent again. */
  readonly delivered?: Delivered;
  /** Set for a question: its deadline, and whether the asker has given it up. */
  readonly asked?: { readonly dueMs: number; readonly givenUp: () => boolean };
};

export class OwnMessages {
  private readonly control = new Queue<Own>();
  private readonly aside = new Queue<Own>();
  private readonly rest = new Queue<Own>();

  /** How many messages go before those in the lanes. */
  ahead = 0;

  get length(): number {
    return this.ahead + this.rest.length;
  }

  push(item: Own): void {
    this.rest.push(item);
  }

  pushControl(item: Own): void {
    this.ahead++;
    this.control.push(item);
  }

  /** Queues a message that was moved out of a lane. It is older than what is in the lane now. */
  pushMoved(item: Own): void {
    this.ahead++;
    this.aside.push(item);
  }

  /** Queues messages before those that were put back earlier, because they are older. */
  putBack(items: readonly Own[]): void {
    this.ahead += items.length;
    for (let k = items.length - 1; k >= 0; k--) this.aside.unshift(items[k]!);
  }

  /** Takes out what was moved out of lanes, or put back. */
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
