/**
 * Prevents deadlocks between actors that wait for room. An actor that cannot write takes no steps,
 * so its inputs fill up and others wait for it in turn. To break such circles, its unread messages
 * are copied out of its lanes into private memory, which is bounded by number and by bytes.
 *
 * An actor that waits for a slab moves all of its inputs, because its own unread messages may hold
 * the slabs. Any other actor moves only the lanes in which a sender is waiting to write an answer. So
 * answers always get through.
 *
 * Refusing to copy a slab could leave every slab in an unread message. So those copies are bounded by choking their lanes instead.
 */
import { choke, unchoke } from '#native/lanes/choking.ts';
import type { Lane } from '#native/lanes/lane.ts';
import { REPLY } from '#native/lanes/record.ts';
import type { Copies } from '#native/lanes/slab.ts';
import type { ActorContext } from './actor-context.ts';
import type { Asking } from './asking.ts';
import type { HeldMessages } from './held.ts';
import type { Host } from './host.ts';
import type { Inbox } from './inbox.ts';
import { messageSize } from './message-size.ts';
import type { Own, OwnMessages } from './own-messages.ts';

/** The bound of an actor's records. With as many bytes from slabs on its thread, it moves only one such message of a lane at a time. */
const EVACUATED_BYTES_MAX = 64 * 1024 * 1024;

type Waiting = ActorContext & {
  readonly inputs: readonly Lane[];
  readonly asking: Asking;
  readonly held: HeldMessages;
  readonly local: OwnMessages;
  /** There is room for more messages in the actor's own queue. */
  readonly deliverable: boolean;
};

export class Evacuation {
  private readonly mailbox: Waiting;
  private readonly host: Host;
  private readonly inbox: Inbox;
  private bytes = 0;
  private slabBytes = 0;
  private readonly choked = new Set<Lane>();

  constructor(mailbox: Waiting, host: Host, inbox: Inbox) {
    this.mailbox = mailbox;
    this.host = host;
    this.inbox = inbox;
  }

  /** Called while the actor waits for room. Returns how many messages were moved. */
  run(): number {
    const { inputs, held } = this.mailbox;
    const copies: Copies = new Map();
    if (this.starved) held.detach();
    let moved = 0;
    for (const lane of inputs) if (this.isInTheWay(lane)) moved += this.empty(lane, copies);
    return moved;
  }

  /** True when there is something to move and private memory for it. */
  possible(): boolean {
    return this.mayMove() && this.mailbox.inputs.some((lane) => this.isInTheWay(lane));
  }

  private get starved(): boolean {
    return this.mailbox.held.first()?.starved === true;
  }

  private isInTheWay(lane: Lane): boolean {
    return !lane.empty() && (this.starved || lane.holdsAnswerBack());
  }

  private empty(lane: Lane, copies: Copies): number {
    const { mailbox, inbox } = this;
    const { pool, evacuated } = this.host;
    let moved = 0;
    while (this.mayMove()) {
      const at = lane.peek();
      if (at < 0) break;
      const bytes = lane.i32[at]! * 4;
      mailbox.deadlines.clear();
      inbox.readOrigin(lane, at);
      const key = lane.i32[at + 1]! & REPLY ? mailbox.asking.keyOf(lane.i32[at + 4]!) : undefined;
      const message = inbox.open(lane, at);
      const hasSlabs = pool.copied.length + pool.viewed.length > 0;
      pool.releaseCopied();
      if (message === undefined) continue;
      const own = pool.detached(message, copies);
      const slabBytes = hasSlabs ? messageSize(own) : 0;
      const context = { ...mailbox.contextOf(message), ...mailbox.asking.ticketFor(key) };
      const { from, cause } = mailbox.out;
      const origin = { trace: mailbox.out.origin(), cause, from };
      mailbox.local.pushMoved({ message: own, bytes, slabBytes, ...origin, ...context });
      this.bytes += bytes;
      for (const index of pool.takeViewed()) pool.drop(index);
      moved++;
      if (!hasSlabs) continue;
      this.count(slabBytes);
      if (evacuated.bytes >= evacuated.bytesMax) {
        choke(lane);
        this.choked.add(lane);
      }
      if (evacuated.bytes >= EVACUATED_BYTES_MAX) break;
    }
    lane.release();
    return moved;
  }

  /** Called when an evacuated message is handled, to release its share of the memory limit. */
  handled({ bytes = 0, slabBytes = 0 }: Own): void {
    this.bytes -= bytes;
    // A stand-in may have inherited the message from its previous incarnation.
    this.count(-Math.min(slabBytes, this.slabBytes));
    const { evacuated } = this.host;
    // An actor without such messages must not wait for its neighbours, which may be waiting for it.
    if (this.slabBytes > 0 && evacuated.bytes >= evacuated.bytesMax) return;
    this.choked.forEach(unchoke);
    this.choked.clear();
  }

  /** Called after the actor's last step. */
  close(): void {
    this.count(-this.slabBytes);
  }

  private count(slabBytes: number): void {
    this.slabBytes += slabBytes;
    this.host.evacuated.bytes += slabBytes;
  }

  private mayMove(): boolean {
    return this.mailbox.deliverable && this.bytes < EVACUATED_BYTES_MAX;
  }
}
