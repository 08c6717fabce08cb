/**
 * Copies the messages that are written into their lanes later than the call of `fx`, or more than once. Otherwise a core that reuses a
 * list or a buffer would work until the first full mailbox, and then send wrong data.
 */
import { BLOB_INLINE_BYTES } from '#native/lanes/codecs.ts';
import type { Lane } from '#native/lanes/lane.ts';
import type { Copier, Protocol } from '#native/lanes/layout.ts';
import { Encoded } from '#native/lanes/nested.ts';
import type { ReplyTo } from '../actor.ts';
import type { ActorContext } from './actor-context.ts';
import type { Host } from './host.ts';
import { LARGE_BYTES } from './message-size.ts';
import { warnOnce } from './misuse.ts';

/** The copy of one field, and the number of waiting messages that contain it. */
type Copy = { bytes: Uint8Array; users: number };

/** It must be released when the message no longer waits. */
export type Snapshot<M extends object> = {
  readonly message: M;
  readonly copies: readonly Copy[] | undefined;
};

/** Large values leave the rest of the budget to small ones, so that one backlog of uploads does not affect a whole thread. */
const LARGE_PART = 0.9;
const RELEASED = new Uint8Array(0);

const UNCOPIED =
  'too many messages are waiting, so their lists, structs and bytes are no longer copied: ' +
  'do not change them after sending, or raise offHeapMb and memoryMb';

/** Throws as writing the message would, and also if its fields together would wait for more slabs than exist. */
export const checkFit = (lane: Lane, by: Protocol, message: object, answers?: number): void => {
  let needed = 0;
  const bytes = (value: Uint8Array): Uint8Array => {
    if (value.length > BLOB_INLINE_BYTES) needed += Math.ceil(value.length / lane.slabs!.bytes);
    return value;
  };
  by.snapshot(lane, message, { bytes, nested: (_, encoded) => bytes(encoded) }, answers);
  const count = lane.slabs?.count ?? 0;
  if (needed > count) throw new RangeError(`its fields need ${needed} slabs, limit ${count}`);
};

export class Snapshots implements Copier {
  /** This actor's part of the thread's budget. */
  readonly used = { bytes: 0, count: 0 };
  private readonly mailbox: ActorContext;
  private readonly host: Host;
  /** False for stand-ins and keepers, whose messages nobody changes. */
  readonly isNeeded: boolean;
  /** How many messages have been taken. Every message that is kept beyond the call that sends it is among them. */
  count = 0;
  /** The copies for the message that is being taken. */
  private taken: Copy[] | undefined;
  /** The newest copy of each large value. One that is sent to several actors is kept once, and takes one slab if it is `shared`. */
  private readonly newest = new WeakMap<object, Copy>();

  constructor(mailbox: ActorContext, host: Host, isNeeded: boolean) {
    this.mailbox = mailbox;
    this.host = host;
    this.isNeeded = isNeeded;
  }

  /** Throws as writing the message would. `to` is given for an answer. */
  take<M extends object>(lane: Lane, by: Protocol, given: M, to?: ReplyTo<unknown>): Snapshot<M> {
    this.count++;
    if (!this.isNeeded) checkFit(lane, by, given, to?.kind);
    const message = this.isNeeded ? by.snapshot(lane, given, this, to?.kind) : given;
    const copies = this.taken;
    this.taken = undefined;
    return { message, copies };
  }

  release({ copies }: Snapshot<object>): void {
    if (copies === undefined || this.mailbox.closed) return;
    for (const copy of copies) {
      if (--copy.users > 0) continue;
      this.charge(-copy.bytes.length, -1);
      copy.bytes = RELEASED;
    }
  }

  close(): void {
    this.charge(-this.used.bytes, -this.used.count);
  }

  bytes(value: Uint8Array): Uint8Array {
    if (!(value instanceof Uint8Array)) return value;
    // A view of a slab does not change, and is copied only if it has to outlive its step (`SlabPool.detached`).
    if (value.length >= LARGE_BYTES && value.buffer === this.host.pool.memory.buffer) return value;
    return this.keep(value, value) ?? value;
  }

  nested(value: unknown, encoded: Uint8Array): unknown {
    if (typeof value !== 'object' || value === null) return value;
    const bytes = this.keep(value, encoded);
    return bytes === undefined ? value : new Encoded(bytes);
  }

  /** `content` is the value itself, or its encoding, which nobody else holds. Returns undefined if the budget is used up. */
  private keep(value: object, content: Uint8Array): Uint8Array | undefined {
    const isLarge = content.length >= LARGE_BYTES;
    let copy = isLarge ? this.newest.get(value) : undefined;
    if (copy === undefined || Buffer.compare(copy.bytes, content) !== 0) {
      if (!this.admits(content.length, isLarge)) return undefined;
      copy = { bytes: content === value ? new Uint8Array(content) : content, users: 0 };
      this.charge(content.length, 1);
      if (isLarge) this.newest.set(value, copy);
    }
    copy.users++;
    if (this.taken === undefined) this.taken = [copy];
    else this.taken.push(copy);
    return copy.bytes;
  }

  /** The originals may stay alive, and the watchdog does not count the copies, so they need a limit of their own. */
  private admits(length: number, isLarge: boolean): boolean {
    const { bytes, bytesMax, count, countMax } = this.host.snapshots;
    if (count < countMax && bytes + length <= bytesMax * (isLarge ? LARGE_PART : 1)) return true;
    warnOnce(this.host, this.mailbox, UNCOPIED);
    return false;
  }

  private charge(bytes: number, count: number): void {
    const { snapshots } = this.host;
    snapshots.bytes += bytes;
    snapshots.count += count;
    this.used.bytes += bytes;
    this.used.count += count;
  }
}
