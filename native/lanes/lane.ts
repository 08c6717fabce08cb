/**
 * A lane carries the messages from one actor to one other: a ring buffer in shared memory with a
 * single producer and a single consumer. It belongs to the supervisor, so it survives the crash of
 * either side.
 *
 * A record is an even number of words: a header (14 words) and a body. Positions only grow, and
 * wrap around as int32.
 */
import * as laneMemory from './lane-memory.ts';
import type { Envelope, StepSpan, TextBuffer } from './record.ts';
import * as record from './record.ts';
import type { SlabPool } from './slab.ts';
import type { Wakers } from './wakers.ts';

// V8 reloads an imported constant at each use, but inlines a local one.
const { HEAD, TAKEN, CURSOR, TAIL, SENT, ORIGIN, BELL, STALLED, WRITTEN, WRAP } = laneMemory;
const { REPLY } = record;

/** Values of STALLED while the producer is waiting. */
const WITH_MESSAGE = 1;
const WITH_ANSWER = 2;

/** After this many words the producer checks whether the lane is empty. A lane without a backlog thus uses one or two pages. */
const CHECK_WORDS = 512;

/**
 * Fields that the constructor sets use `declare`, as in the other classes on the message path. An ordinary field starts as
 * undefined, and V8 then checks the type of its value at every read.
 */
export class Lane {
  declare readonly i32: Int32Array;
  declare readonly f64: Float64Array;
  declare readonly i64: BigInt64Array;
  declare readonly u8: Uint8Array;
  declare readonly u16: Uint16Array;
  declare readonly text: TextBuffer;
  declare readonly control: Int32Array;
  declare readonly capacity: number;
  declare readonly quarter: number;
  /** Index of the sending actor, and the threads of producer and consumer. */
  declare readonly index: number;
  declare readonly from: number;
  declare readonly to: number;
  declare readonly wakers: Wakers;
  declare readonly slabs: SlabPool | undefined;
  /** How many messages may wait here. Answers do not count. */
  declare depthMax: number;

  // used by the producer
  declare tail: number;
  declare sequence: number;
  dirty = false;
  /** The last message was refused because no slab was free, not because the lane was full. */
  starved = false;
  /** How many slabs that message needs at least. */
  slabsWanted = 1;
  /** Index of the receiving actor. A lane without one gets no slabs of the reserve. */
  receiver = -1;
  /** The end of the ring, or 0 when the next `reserve` has to check whether the lane is empty. */
  private limit = 0;
  private checkAt = 0;
  // used by the consumer
  declare head: number;
  declare released: number;
  declare taken: number;
  /** A quarter of the lane has been read and not been released. */
  late = false;
  /** The consumer does not poll this lane, so the producer rings a doorbell. */
  hasBell = false;
  /** The value of `head` when `useBellIfIdle` was called last. */
  private idleAt = 0;
  /**
   * When an actor sends to itself: the sending end of this lane, so that messages can be published
   * as soon as they are wanted.
   */
  twin: Lane | undefined;
  declare private readonly mask: number;
  declare private origin: number;
  declare private seenHead: number;
  declare private seenTaken: number;
  declare private seenTail: number;
  /**
   * The consumer's position when `stall` was called last. Everything that was refused since then
   * was refused with that much room.
   */
  declare private stalledHead: number;
  declare private stalledTaken: number;

  constructor(
    memory: SharedArrayBuffer,
    ends: { readonly index: number; readonly from: number; readonly to: number },
    wakers: Wakers,
    slabs?: SlabPool,
    depthMax = 0x7fffffff,
  ) {
    const views = laneMemory.opened(memory);
    this.control = views.control;
    this.i32 = views.i32;
    this.f64 = views.f64;
    this.i64 = views.i64;
    this.u8 = views.u8;
    this.u16 = views.u16;
    this.text = views.text;
    this.capacity = this.i32.length;
    this.mask = this.capacity - 1;
    this.quarter = this.capacity >> 2;
    this.index = ends.index;
    this.from = ends.from;
    this.to = ends.to;
    this.wakers = wakers;
    this.slabs = slabs;
    this.depthMax = depthMax;
    this.tail = Atomics.load(this.control, TAIL);
    this.seenTail = this.tail;
    this.origin = Atomics.load(this.control, ORIGIN);
    this.seenHead = Atomics.load(this.control, HEAD);
    this.seenTaken = Atomics.load(this.control, TAKEN);
    this.stalledHead = this.seenHead;
    this.stalledTaken = this.seenTaken;
    this.sequence = this.seenTaken;
    this.head = Atomics.load(this.control, CURSOR);
    this.released = this.seenHead;
    this.taken = this.seenTaken;
  }

  // ---- used by the producer

  /**
   * Called when a new producer takes over. It publishes the complete records of its predecessor and
   * continues the sequence. The sequence is read from the records, because the predecessor's count
   * may be ahead of them.
   *
   * `broken` is the span of the step in which the predecessor died. That step has not completed,
   * so what it wrote is removed.
   */
  resume(broken?: StepSpan): void {
    const written = Atomics.load(this.control, WRITTEN);
    if (((written - this.tail) | 0) > 0) this.tail = written;
    if (broken !== undefined) this.retract(broken.span0, broken.span1);
    const taken = Atomics.load(this.control, TAKEN);
    this.sequence = this.lastSequence(Atomics.load(this.control, HEAD), this.tail, taken);
    this.publish();
  }

  /** The newest sequence in the records between two positions. */
  private lastSequence(from: number, to: number, known: number): number {
    let sequence = known;
    for (const { offset } of laneMemory.recordsBetween(this, from, to)) {
      const counted = this.i32[offset + 2]!;
      if (((counted - sequence) | 0) > 0) sequence = counted;
    }
    return sequence;
  }

  /**
   * Returns the offset for a record of at most `words` words, or -1 when there is no room that
   * leaves `room` words free.
   */
  reserve(words: number, room: number): number {
    this.starved = false;
    const { tail } = this;
    const offset = (tail - this.origin) & this.mask;
    const used = (tail - this.seenHead) | 0;
    const fits = offset + words <= this.limit && used + words + room <= this.capacity;
    return fits ? offset : this.reserveFurther(words, room);
  }

  /** Returns to the beginning of an empty ring, so that the rest of it never becomes resident. */
  private moveOriginIfEmpty(): void {
    this.limit = this.capacity;
    this.seenHead = Atomics.load(this.control, HEAD);
    const backlog = (this.tail - this.seenHead) | 0;
    // A lane with a long backlog will not be empty soon, and checks would only slow it down.
    this.checkAt = (this.tail + CHECK_WORDS + 4 * backlog) | 0;
    if (backlog > 0) return;
    this.origin = this.tail;
    laneMemory.moveOrigin(this, this.origin);
  }

  /** The slow path of `reserve`: the record does not fit before `limit`, or into the last known free space. */
  private reserveFurther(words: number, room: number): number {
    if (this.limit === 0) this.moveOriginIfEmpty();
    const offset = (this.tail - this.origin) & this.mask;
    const end = this.capacity - offset;
    const need = end < words ? end + words : words;
    if (((this.tail + need - this.seenHead) | 0) > this.capacity - room) {
      this.seenHead = Atomics.load(this.control, HEAD);
      if (((this.tail + need - this.seenHead) | 0) > this.capacity - room) return -1;
    }
    if (end >= words) return offset;
    this.i32[offset] = WRAP;
    this.tail = (this.tail + end) | 0;
    return 0;
  }

  /** True when `depthMax` messages are waiting. */
  full(): boolean {
    this.starved = false;
    if (((this.sequence - this.seenTaken) | 0) < this.depthMax) return false;
    return this.backlog() >= this.depthMax;
  }

  /** Messages that have been written, and whose room the consumer has not given back. */
  private backlog(): number {
    this.seenTaken = Atomics.load(this.control, TAKEN);
    return (this.sequence - this.seenTaken) | 0;
  }

  /**
   * Counts the messages that wait for the consumer; 0 once it has taken the last one. The consumer releases their space only after
   * publishing its answers, so `backlog` may still count a question that has been answered.
   */
  unread(): number {
    return Atomics.load(this.control, CURSOR) === this.tail ? 0 : this.backlog();
  }

  /** Writes the header. The record becomes visible with `publish`. */
  commit(at: number, words: number, tag: number, ask: number, echo: number, e: Envelope): void {
    const i = this.i32;
    if ((tag & REPLY) === 0) this.sequence = (this.sequence + 1) | 0;
    i[at] = words;
    i[at + 1] = tag;
    i[at + 2] = this.sequence;
    i[at + 3] = e.incarnation;
    i[at + 4] = ask | 0;
    i[at + 5] = echo;
    this.f64[(at + 6) >> 1] = e.deadline;
    if (e.traced) {
      i[at + 8] = e.trace0;
      i[at + 9] = e.trace1;
      i[at + 10] = e.trace2;
      i[at + 11] = e.trace3;
    }
    // Written even without traces, because `retract` finds the records of a step by their span.
    i[at + 12] = e.span0;
    i[at + 13] = e.span1;
    this.tail = (this.tail + words) | 0;
    // Like the cursor, a plain store: it is read after this thread has died, and by the sweep,
    // which also counts what this thread holds.
    this.control[WRITTEN] = this.tail;
  }

  /**
   * Makes the committed records visible. The shell of the thread wakes the receiver, at the latest
   * when it has no more work.
   */
  publish(): void {
    this.control[SENT] = this.sequence; // plain: becomes visible with the tail, at the latest
    Atomics.store(this.control, TAIL, this.tail);
    if (((this.tail - this.checkAt) | 0) >= 0) this.limit = 0;
    const bell = Atomics.load(this.control, BELL);
    if (bell !== 0) this.wakers.bells.ring(this.to, bell - 1);
  }

  /**
   * Removes the records of the step with this span, the last one before a crash, and of the later
   * spans that it opened. Nobody has seen them. Slabs named by those records stay counted until a
   * sweep finds them.
   */
  retract(span0: number, span1: number): void {
    let sequence = Atomics.load(this.control, SENT);
    const published = Atomics.load(this.control, TAIL);
    for (const { position, offset } of laneMemory.recordsBetween(this, published, this.tail)) {
      if (this.i32[offset + 12] === span0 && ((this.i32[offset + 13]! - span1) | 0) >= 0) {
        this.tail = position;
        this.sequence = sequence;
        this.control[WRITTEN] = position;
        return;
      }
      sequence = this.i32[offset + 2]!;
    }
  }

  /**
   * Asks to be woken when half of the lane is free. Returns true when the consumer has moved since
   * the last call, so that a refused message may fit now. The free room alone would not tell: a
   * large record that has to start at the beginning of the ring needs more than half of it.
   *
   * With `answers`, the consumer is told that an answer is waiting. It may itself be waiting for
   * room, and only it can make room here.
   */
  stall(answers = false): boolean {
    const before = Atomics.exchange(this.control, STALLED, answers ? WITH_ANSWER : WITH_MESSAGE);
    const head = Atomics.load(this.control, HEAD);
    const taken = Atomics.load(this.control, TAKEN);
    if (head === this.stalledHead && taken === this.stalledTaken) {
      if (answers && before !== WITH_ANSWER) this.wakers.wake(this.to);
      return false;
    }
    this.stalledHead = head;
    this.stalledTaken = taken;
    this.calm();
    return true;
  }

  /** The producer is not waiting any more. */
  calm(): void {
    Atomics.store(this.control, STALLED, 0);
  }

  // ---- used by the consumer

  /** Called when a new consumer takes over: releases what its predecessor had read. */
  recover(): void {
    this.removeBell();
    this.taken = this.lastSequence(this.released, this.head, this.taken);
    this.release();
  }

  /** Returns the offset of the next record, or -1. */
  peek(): number {
    const offset = (this.head - this.origin) & this.mask;
    return this.head !== this.seenTail && this.i32[offset]! > 0 ? offset : this.lookFurther();
  }

  /** The slow path of `peek`: all known records have been read, or the next record is at the beginning of the ring. */
  private lookFurther(): number {
    for (;;) {
      if (this.head === this.seenTail) {
        if (this.twin?.dirty) this.twin.publish();
        this.seenTail = Atomics.load(this.control, TAIL);
        if (this.head === this.seenTail) return -1;
        // The origin is read after the tail, and cannot move until these records are released.
        this.origin = Atomics.load(this.control, ORIGIN);
      }
      const offset = (this.head - this.origin) & this.mask;
      if (this.i32[offset] !== WRAP) return offset;
      // The producer may have started again at the beginning of the ring and then failed to write,
      // so look for a record once more. The cursor moves, too: otherwise it would point into room
      // that has been given back.
      this.head = (this.head + this.capacity - offset) | 0;
      Atomics.store(this.control, CURSOR, this.head);
    }
  }

  /** Moves past the record at `at`. Its bytes stay valid until `release`. */
  take(at: number): void {
    this.pass(this.i32[at]!, this.i32[at + 2]!);
  }

  /** Like `take`, for a caller that has already read the length and sequence number from the header. */
  pass(words: number, sequence: number): void {
    const head = (this.head + words) | 0;
    this.head = head;
    this.taken = sequence;
    // A plain store: it is read after this thread has died, and by the sweep, to which an older
    // position only shows more records.
    this.control[CURSOR] = head;
    if (((head - this.released) | 0) >= this.quarter) this.late = true;
  }

  /**
   * Gives back the room of all records that were read, and wakes the producer if it is waiting for
   * it.
   */
  release(): void {
    this.late = false;
    if (this.released === this.head) return;
    this.released = this.head;
    this.control[TAKEN] = this.taken; // plain: becomes visible with the head, at the latest
    Atomics.store(this.control, HEAD, this.head);
    if (Atomics.load(this.control, STALLED) === 0) return;
    const used = (Atomics.load(this.control, TAIL) - this.head) | 0;
    const waiting = (Atomics.load(this.control, SENT) - this.taken) | 0;
    if (used > this.capacity >> 1 || waiting > this.depthMax >> 1) return;
    if (Atomics.exchange(this.control, STALLED, 0) !== 0) this.wakers.wake(this.from);
  }

  /** If nothing has arrived since the last call, asks the producer to ring this bell from now on, and returns true. */
  useBellIfIdle(bell: number): boolean {
    const wasRead = this.head !== this.idleAt;
    this.idleAt = this.head;
    if (wasRead) return false;
    // Each side writes its own word before it reads the other's, so at least one of them notices a message that is published now.
    Atomics.store(this.control, BELL, bell + 1);
    if (this.empty()) this.hasBell = true;
    else this.removeBell();
    return this.hasBell;
  }

  removeBell(): void {
    this.hasBell = false;
    Atomics.store(this.control, BELL, 0);
  }

  /** An answer is waiting for room here. */
  holdsAnswerBack(): boolean {
    return Atomics.load(this.control, STALLED) === WITH_ANSWER;
  }

  empty(): boolean {
    return Atomics.load(this.control, TAIL) === this.head;
  }

  /** Messages that are published and have not been read. */
  depth(): number {
    return Math.max(0, (Atomics.load(this.control, SENT) - this.taken) | 0);
  }
}
