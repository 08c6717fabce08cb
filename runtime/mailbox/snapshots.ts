/**
 * Copies the messages that are written into their lanes later than the call of `fx`, or more than once. Otherwise a core that reuses a
 * list or a buffer would work until the first full mailbox, and then send wrong data.
 */
import type { Lane } from '#native/lanes/lane.ts';
import type { Copier, Protocol } from '#native/lanes/layout.ts';
import { Encoded } from '#native/lanes/nested.ts';
import type { ReplyTo } from '../actor.ts';
import type { ActorContext } from './actor-context.ts';
import type { Host } from './host.ts';
import { LARGE_BYTES } from './message-size.ts';
import { warnOnce } from './misuse.ts';

/** `copiedBytes` must be released when the message no longer waits. */
export type Snapshot<M extends object> = { readonly message: M; readonly copiedBytes: number };

/** Large values leave the rest of the budget to small ones, so that one backlog of uploads does not affect a whole thread. */
const LARGE_PART = 0.9;

const UNCOPIED =
  'waiting messages exceed a quarter of offHeapMb, so their lists, structs and bytes are no longer copied: ' +
  'do not change them after sending, or raise offHeapMb';

export class Snapshots implements Copier {
  private readonly mailbox: ActorContext;
  private readonly host: Host;
  private readonly isNeeded: boolean;
  /** This actor's part of the thread's budget. */
  used = 0;
  /** The copies of large arrays. One that is sent to several actors is copied once, and so also takes only one slab. */
  private copies: WeakMap<Uint8Array, Uint8Array> | undefined;

  constructor(mailbox: ActorContext, host: Host, isNeeded: boolean) {
    this.mailbox = mailbox;
    this.host = host;
    this.isNeeded = isNeeded;
  }

  /** Throws as writing the message would. `to` is given for an answer. */
  take<M extends object>(lane: Lane, by: Protocol, given: M, to?: ReplyTo<unknown>): Snapshot<M> {
    if (!this.isNeeded) return { message: given, copiedBytes: 0 };
    const before = this.used;
    const message = by.snapshot(lane, given, this, to?.kind);
    return { message, copiedBytes: this.used - before };
  }

  release({ copiedBytes }: Snapshot<object>): void {
    if (copiedBytes > 0 && !this.mailbox.closed) this.giveBack(copiedBytes);
  }

  close(): void {
    this.giveBack(this.used);
  }

  bytes(value: Uint8Array): Uint8Array {
    if (!(value instanceof Uint8Array)) return value;
    if (value.length < LARGE_BYTES) return this.admits(value) ? new Uint8Array(value) : value;
    // A view of a slab does not change, and is copied only if it has to outlive its step (`SlabPool.detached`).
    if (value.buffer === this.host.pool.memory.buffer || !this.admits(value)) return value;
    this.copies ??= new WeakMap();
    const known = this.copies.get(value);
    if (known !== undefined && Buffer.compare(known, value) === 0) return known;
    const copy = new Uint8Array(value);
    this.copies.set(value, copy);
    return copy;
  }

  nested(value: unknown, bytes: Uint8Array): unknown {
    return this.admits(bytes) ? new Encoded(bytes) : value;
  }

  /** The originals may stay alive, and the watchdog does not count the copies, so they need a limit of their own. */
  private admits({ length }: Uint8Array): boolean {
    const budget = this.host.snapshots;
    if (budget.bytes + length > budget.bytesMax * (length < LARGE_BYTES ? 1 : LARGE_PART)) {
      warnOnce(this.host, this.mailbox, UNCOPIED);
      return false;
    }
    budget.bytes += length;
    this.used += length;
    return true;
  }

  private giveBack(bytes: number): void {
    this.host.snapshots.bytes -= bytes;
    this.used -= bytes;
    this.copies = undefined;
  }
}
