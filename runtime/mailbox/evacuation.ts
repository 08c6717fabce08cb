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
import type { EvacuatedTells, Evacuee } from './evacuated-tells.ts';
import type { HeldMessages } from './held.ts';
import type { Host } from './host.ts';
import type { Inbox } from './inbox.ts';
import type { Message } from './message.ts';
import { messageSize } from './message-size.ts';
import { isTell, type Own, type OwnMessages } from './own-messages.ts';
import { withOwnAddresses } from './program-queues.ts';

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
  /** Undefined for a stand-in, whose whole queue passes to its next incarnation (remote/successions.ts). */
  private tells: EvacuatedTells | undefined;
  /** The oldest of `tells` is being handled. */
  private isInStep = false;
  /** The memory of the moved messages that are not in `tells`. */
  private bytes = 0;
  private slabBytes = 0;
  private readonly choked = new Set<Lane>();

  constructor(mailbox: Waiting, host: Host, inbox: Inbox) {
    this.mailbox = mailbox;
    this.host = host;
    this.inbox = inbox;
  }

  /** Queues the tells that earlier incarnations have left, and reports those that were lost with an earlier thread. */
  resume(): void {
    const { mailbox, host } = this;
    const tells = host.evacuated.tellsTo(mailbox.index);
    for (let lost = mailbox.hand.evacuated - tells.length; lost > 0; lost--) {
      host.dead(mailbox, 'actor-stopped', mailbox.path, 'tell', true);
    }
    mailbox.hand.evacuated = 0;
    this.tells = tells;
    for (const tell of tells.takeAll()) this.keepTell(tells, tell);
  }

  /** The actor has crashed. If an evacuated tell has caused that too often, it becomes a dead letter. */
  blame(): void {
    const { mailbox, tells } = this;
    if (tells === undefined || !this.isInStep || ++tells.crashes < mailbox.hand.attempts) return;
    const { from, message } = this.finishTell(tells);
    this.host.dead(mailbox, 'poison', `#${from}`, message.kind);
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
      const own = message && pool.detached(message, copies);
      for (const slab of pool.takeViewed()) pool.drop(slab);
      if (own === undefined) continue;
      const slabBytes = hasSlabs ? messageSize(own) : 0;
      const context = { ...mailbox.contextOf(own), ...mailbox.asking.ticketFor(key) };
      const { from, cause } = mailbox.out;
      const origin = { trace: mailbox.out.origin(), cause, from };
      this.keep({ message: own, bytes, slabBytes, ...origin, ...context });
      moved++;
      if (!hasSlabs) continue;
      if (evacuated.bytes >= evacuated.bytesMax) {
        choke(lane);
        this.choked.add(lane);
      }
      if (evacuated.bytes >= EVACUATED_BYTES_MAX) break;
    }
    lane.release();
    return moved;
  }

  private keep(moved: Evacuee): void {
    if (this.tells !== undefined && isTell(moved)) return this.keepTell(this.tells, moved);
    this.mailbox.local.pushMoved(moved);
    this.bytes += moved.bytes;
    this.count(moved.slabBytes);
  }

  private keepTell(tells: EvacuatedTells, tell: Evacuee): void {
    const { actor, hand, local } = this.mailbox;
    tells.push(tell);
    hand.evacuated = tells.length;
    const begun = (): void => {
      this.isInStep = true;
    };
    // The step gets a copy, because it may change the message before it crashes.
    const message = (): Message =>
      withOwnAddresses(actor.self.declaration, structuredClone(tell.message));
    const handled = (): void => void this.finishTell(tells);
    const ticket = { withdrawn: false, begun, message, handled };
    local.pushMoved({ ...tell, bytes: 0, slabBytes: 0, isKept: true, ticket });
  }

  private finishTell(tells: EvacuatedTells): Evacuee {
    const tell = tells.shift();
    tells.crashes = 0;
    this.isInStep = false;
    this.mailbox.hand.evacuated = tells.length;
    this.mayUnchoke();
    return tell;
  }

  /** Called when any other evacuated message is handled, to release its share of the memory limit. */
  handled({ bytes = 0, slabBytes = 0 }: Own): void {
    this.bytes -= bytes;
    // A stand-in may have inherited the message from its previous incarnation.
    this.count(-Math.min(slabBytes, this.slabBytes));
    this.mayUnchoke();
  }

  private mayUnchoke(): void {
    const { evacuated } = this.host;
    const slabBytes = this.slabBytes + (this.tells?.slabBytes ?? 0);
    // An actor without such messages must not wait for its neighbours, which may be waiting for it.
    if (slabBytes > 0 && evacuated.bytes >= evacuated.bytesMax) return;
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
    return this.mailbox.deliverable && this.bytes + (this.tells?.bytes ?? 0) < EVACUATED_BYTES_MAX;
  }
}
