/**
 * Slabs hold large message bodies. They are blocks of one shared arena and are passed by handle.
 * Allocation is lock-free.
 *
 * Each slab has a reference count: one for every record that names it and one for every thread that
 * holds it. Each thread also keeps a ledger of what it holds, which only it writes. All changes are
 * ordered so that a thread that dies in the middle leaves a count too high, never too low. The
 * sweep (sweep.ts) finds such slabs and frees them.
 *
 * A handle is two words: a mark with the index, and the generation of the slab. By the mark a sweep
 * recognises handles in a lane without knowing the layout of the records.
 */
import { copyInto } from './copying.ts';
import { SlabReserve } from './slab-reserve.ts';
import type { Wakers } from './wakers.ts';

export const HANDLE_MARK = 0x51ab0000 | 0;
export const HANDLE_INDEX = 0xffff;

/** Offsets of words in the arena's table. */
const ANY_STARVED = 0;
const TABLE = 32;

export type SlabArena = {
  /** The number of ordinary slabs, and that of all. The rest is the reserve (slab-reserve.ts). */
  readonly ordinary: number;
  readonly count: number;
  readonly bytes: number;
  readonly threads: number;
  readonly table: SharedArrayBuffer;
  readonly memory: SharedArrayBuffer;
};

/** Reserves the arena. The operating system gives it memory only when it is written to. */
export const createArena = (
  ordinary: number,
  bytes: number,
  threads: number,
  reserve = { count: 0, actors: 0 },
): SlabArena => {
  const count = ordinary + reserve.count;
  if (count > HANDLE_INDEX || bytes % 8 !== 0) {
    throw new RangeError(
      `slabs: at most ${HANDLE_INDEX} with the reserve, each a multiple of 8 bytes`,
    );
  }
  const words = TABLE + 2 * count + threads + threads * count + reserve.actors;
  return {
    ordinary,
    count,
    bytes,
    threads,
    table: new SharedArrayBuffer(words * 4),
    memory: new SharedArrayBuffer(count * bytes),
  };
};

/** The columns of the arena's table. */
export const arenaTable = (arena: SlabArena) => {
  const { table, count, threads } = arena;
  const column = (at: number, length: number): Int32Array => new Int32Array(table, at * 4, length);
  return {
    flags: column(0, TABLE),
    /** References to each slab; 0 means that it is free. */
    refs: column(TABLE, count),
    generations: column(TABLE + count, count),
    /** 1 while the thread is waiting for a slab. */
    starved: column(TABLE + 2 * count, threads),
    /** How many references thread t holds of slab i, at t * count + i. */
    ledger: column(TABLE + 2 * count + threads, threads * count),
    /** Each actor's claim on the reserve. */
    claims: new Int32Array(table, 4 * (TABLE + 2 * count + threads + threads * count)),
  };
};

/** Copies of slabs, by index and generation. */
export type Copies = Map<number, Uint8Array>;

/** Returns the object or list with `own` applied to the objects in it, or the same one if that changes none. */
const mapped = (object: object, own: (value: object, name: string | number) => object): object => {
  const values = object as { readonly [name: string | number]: unknown };
  const names = Array.isArray(object) ? undefined : Object.keys(object);
  const { length } = names ?? (object as readonly unknown[]);
  let copy: object | undefined;
  for (let k = 0; k < length; k++) {
    const name = names?.[k] ?? k;
    const value = values[name];
    if (typeof value !== 'object' || value === null) continue;
    const other = own(value, name);
    if (other === value) continue;
    copy ??= Array.isArray(object) ? [...object] : { ...object };
    Reflect.set(copy, name, other);
  }
  return copy ?? object;
};

/** One thread's view of the arena. Its lists are emptied with `pop`, because setting `length` takes forty times as long. */
export class SlabPool {
  declare readonly bytes: number;
  declare readonly ordinary: number;
  declare readonly count: number;
  /** Undefined if the arena has none. */
  declare readonly reserve: SlabReserve | undefined;
  declare readonly memory: Uint8Array<SharedArrayBuffer>;
  /** `settle` has something to do after the next publishing of lanes. */
  unsettled = false;
  /** The current step has received or written slabs, so it needs cleanup when it ends. */
  isUsed = false;
  declare private readonly thread: number;
  declare private readonly wakers: Wakers;
  declare private readonly table: ReturnType<typeof arenaTable>;
  declare private readonly ledgerAt: number;
  declare private next: number;
  /** Slabs taken for the message that is being written. */
  private readonly writing: number[] = [];
  /** Slabs that this thread still holds for records that may not be published yet. */
  private readonly committed: number[] = [];
  /** The arrays that were written during this step, so that an array sent to several actors is written only once. */
  private readonly cachedArrays: Uint8Array[] = [];
  private readonly cachedSlabs: number[] = [];
  /** References that end when the lanes are published. */
  private readonly ending: number[] = [];
  /**
   * Slabs of the record that is being received, in order: those to copy from, and those to look at
   * in place.
   */
  readonly copied: number[] = [];
  readonly viewed: number[] = [];

  constructor(arena: SlabArena, thread: number, wakers: Wakers) {
    this.bytes = arena.bytes;
    this.ordinary = arena.ordinary;
    this.count = arena.count;
    this.memory = new Uint8Array(arena.memory);
    this.table = arenaTable(arena);
    this.thread = thread;
    this.wakers = wakers;
    this.ledgerAt = thread * arena.count;
    this.next = Math.floor((thread * arena.ordinary) / arena.threads);
    const hasReserve = arena.count > arena.ordinary;
    this.reserve = hasReserve ? new SlabReserve(this.table, () => this.feed()) : undefined;
  }

  generation(index: number): number {
    return Atomics.load(this.table.generations, index);
  }

  /** How many slabs a message to this actor could get. */
  free(receiver = -1): number {
    const end = this.reserve?.isOpenTo(receiver) ? this.count : this.ordinary;
    let n = 0;
    for (let k = 0; k < end; k++) if (Atomics.load(this.table.refs, k) === 0) n++;
    return n;
  }

  // ---- used to send

  /** Takes a free slab for the message that is being written. Returns -1 when there is none. */
  take(receiver = -1): number {
    for (let k = 0; k < this.ordinary; k++) {
      const index = (this.next + k) % this.ordinary;
      if (!this.acquire(index)) continue;
      this.next = (index + 1) % this.ordinary;
      return index;
    }
    return this.reserve === undefined ? -1 : this.takeFrom(this.reserve, receiver);
  }

  /** Takes the lowest free slab, so that only as much of the reserve becomes resident as is needed at one time. */
  private takeFrom(reserve: SlabReserve, receiver: number): number {
    const hasClaim = this.writing.some((index) => index >= this.ordinary);
    if (!hasClaim && !reserve.isOpenTo(receiver)) return -1;
    for (let index = this.ordinary; index < this.count; index++) {
      if (!this.acquire(index)) continue;
      // Until the new generation was written, a sender may have mistaken this slab for its receiver's earlier claim.
      this.feed();
      if (hasClaim || reserve.claim(receiver, index)) return index;
      this.drop(this.writing.pop()!);
      break;
    }
    return -1;
  }

  private acquire(index: number): boolean {
    const { refs, generations } = this.table;
    if (Atomics.load(refs, index) !== 0) return false;
    if (Atomics.compareExchange(refs, index, 0, 1) !== 0) return false;
    Atomics.add(generations, index, 1);
    this.hold(index, 1);
    this.writing.push(index);
    return true;
  }

  /**
   * Returns the slab with these bytes, and writes it if this step has not done so yet. Returns -1
   * when no slab is free.
   */
  share(bytes: Uint8Array, receiver: number): number {
    const known = this.cachedArrays.lastIndexOf(bytes);
    if (known >= 0 && this.holds(this.cachedSlabs[known]!, bytes)) {
      const index = this.cachedSlabs[known]!;
      Atomics.add(this.table.refs, index, 1);
      this.hold(index, 1);
      this.writing.push(index);
      return index;
    }
    const index = this.take(receiver);
    if (index < 0) return -1;
    copyInto(this.memory, bytes, index * this.bytes);
    if (index >= this.ordinary) return index; // Another receiver's backlog must not prolong this one's claim.
    Atomics.add(this.table.refs, index, 1); // held by the cache until the step ends
    this.hold(index, 1);
    this.isUsed = true;
    this.cachedArrays.push(bytes);
    this.cachedSlabs.push(index);
    return index;
  }

  /** False if the sender has changed the array since it was written into this slab. */
  private holds(index: number, bytes: Uint8Array): boolean {
    const start = index * this.bytes;
    const written = this.memory.subarray(start, start + bytes.length);
    return bytes instanceof Uint8Array && Buffer.compare(written, bytes) === 0;
  }

  /** The message could not be written, so its slabs are given back. Returns how many it needs at least. */
  abort(): number {
    const wanted = this.writing.length + 1;
    while (this.writing.length > 0) this.drop(this.writing.pop()!);
    return wanted;
  }

  /**
   * The message is in the lane. Its slabs now belong to the record, and this thread holds them
   * until the record is published.
   */
  commit(): void {
    while (this.writing.length > 0) this.committed.push(this.writing.pop()!);
    this.unsettled = true;
  }

  /** Called after a step, to forget the arrays that it has written. */
  endStep(): void {
    if (this.cachedSlabs.length === 0) return;
    while (this.cachedSlabs.length > 0) this.ending.push(this.cachedSlabs.pop()!);
    while (this.cachedArrays.length > 0) this.cachedArrays.pop();
    this.unsettled = true;
  }

  /**
   * Called after publishing: the records now keep the slabs alive, so this thread lets go of them.
   */
  settle(): void {
    this.unsettled = false;
    while (this.committed.length > 0) this.hold(this.committed.pop()!, -1);
    while (this.ending.length > 0) this.drop(this.ending.pop()!);
  }

  // ---- used to receive

  /** Holds a slab that a record names. Called before the consumer moves past the record. */
  adopt(index: number, view: boolean): void {
    this.hold(index, 1);
    this.isUsed = true;
    if (view) this.viewed.push(index);
    else this.copied.push(index);
  }

  /**
   * The record that was being handled is unread again, so it needs references to its slabs again,
   * besides those that this thread still holds.
   */
  restore(): void {
    for (const index of [...this.copied, ...this.viewed]) {
      Atomics.add(this.table.refs, index, 1);
    }
  }

  /**
   * Called after the step, for the slabs that were copied from. Until then the record may have to
   * be handled again.
   */
  releaseCopied(): void {
    while (this.copied.length > 0) this.drop(this.copied.pop()!);
    this.isUsed = this.viewed.length + this.cachedSlabs.length > 0;
  }

  /**
   * Returns the slabs that are looked at in place. The caller drops each of them when the step and
   * its io calls have ended.
   */
  takeViewed(): number[] {
    return this.viewed.splice(0);
  }

  /**
   * Returns the message with copies instead of views of slabs; the message itself when it has none.
   * With `copies`, messages that share a slab share its copy. Lists and structs are searched only if
   * `isDeep`, because a step that has no views cannot have put any there.
   */
  detached<M extends object>(message: M, copies?: Copies, isDeep = this.viewed.length > 0): M {
    // A message of the actor to itself may hold any value, also one that refers to itself.
    let seen: Map<object, object> | undefined;
    const own = (value: object, name: string | number): object => {
      if (ArrayBuffer.isView(value)) return this.copyOf(value, copies);
      if (!isDeep && name !== 'result' && name !== 'value') return value;
      seen ??= new Map();
      if (!seen.has(value)) seen.set(value, value).set(value, mapped(value, own));
      return seen.get(value)!;
    };
    return mapped(message, own) as M;
  }

  private copyOf(view: ArrayBufferView, copies: Copies | undefined): ArrayBufferView {
    if (!(view instanceof Uint8Array) || view.buffer !== this.memory.buffer) return view;
    const index = Math.floor(view.byteOffset / this.bytes);
    const key = this.generation(index) * this.count + index;
    const copy = copies?.get(key) ?? new Uint8Array(view);
    copies?.set(key, copy);
    return copy;
  }

  /** Ends one hold of this thread, and the reference that goes with it. */
  drop(index: number): void {
    if (Atomics.sub(this.table.refs, index, 1) === 1) this.feed();
    this.hold(index, -1);
  }

  /** Asks to be woken when a slab is free. Returns true when enough are free already. */
  starve(wanted: number, receiver = -1): boolean {
    Atomics.store(this.table.starved, this.thread, 1);
    Atomics.store(this.table.flags, ANY_STARVED, 1);
    return this.free(receiver) >= wanted;
  }

  private hold(index: number, by: number): void {
    const { ledger } = this.table;
    Atomics.store(ledger, this.ledgerAt + index, ledger[this.ledgerAt + index]! + by);
  }

  private feed(): void {
    if (Atomics.load(this.table.flags, ANY_STARVED) === 1) feedStarved(this.table, this.wakers);
  }
}

/** Wakes every thread that is waiting for a slab. */
export const feedStarved = (table: ReturnType<typeof arenaTable>, wakers: Wakers): void => {
  Atomics.store(table.flags, ANY_STARVED, 0);
  for (let t = 0; t < table.starved.length; t++) {
    if (Atomics.exchange(table.starved, t, 0) === 1) wakers.wake(t);
  }
};
