/**
 * Copies messages by encoding and decoding them in their lane layout. A value that does not fit the layout throws a RangeError that
 * names the field. The copy shares no memory with the original.
 */
import { SizeError } from '#native/lanes/codecs.ts';
import { Lane } from '#native/lanes/lane.ts';
import { laneBytes } from '#native/lanes/lane-memory.ts';
import { compile } from '#native/lanes/layout.ts';
import { mappedMemory } from '#native/lanes/mapped-memory.ts';
import { HEADER_WORDS, KIND_MASK } from '#native/lanes/record.ts';
import { createArena, type SlabArena, SlabPool } from '#native/lanes/slab.ts';
import { openWakers, wakersBytes } from '#native/lanes/wakers.ts';
import type { Address } from '../actor.ts';
import { LANE_DEFAULTS, type LaneSettings, type Sizes, SLAB_DEFAULTS } from '../spec.ts';
import { arenaFor } from '../system/shared-memory.ts';
import { OutEnvelope } from './envelope.ts';
import type { Message } from './message.ts';

/** Enough for the largest blob. */
const SLABS = 65;

export type LayoutCopy = {
  readonly message: (to: Address, message: Message) => Message;
  readonly answer: (to: Address, kind: string, answer: object) => object;
  /** The size of the last copy's record and of all the slabs that it took. */
  readonly lastBytes: () => number;
};

const copyThrough = (arena: SlabArena, { words }: LaneSettings = LANE_DEFAULTS): LayoutCopy => {
  const wakers = openWakers(new SharedArrayBuffer(wakersBytes(1)));
  const pool = new SlabPool(arena, 0, wakers);
  const memory = mappedMemory(laneBytes(words));
  const lane = new Lane(memory, { index: 0, from: 0, to: 0 }, wakers, pool);
  lane.receiver = 0; // Only a lane with a receiver may use the reserve.
  const out = new OutEnvelope(0, () => 1, false);
  let lastBytes = 0;
  const received = <T extends object>(read: (body: number, kind: number) => T): T => {
    lane.publish();
    pool.endStep();
    const at = lane.peek();
    const copy = pool.detached(read(at + HEADER_WORDS, lane.i32[at + 1]! & KIND_MASK));
    lastBytes = 4 * lane.i32[at]! + (pool.copied.length + pool.viewed.length) * pool.bytes;
    lane.take(at);
    lane.release();
    pool.settle();
    pool.releaseCopied();
    for (const index of pool.takeViewed()) pool.drop(index);
    return copy;
  };
  return {
    lastBytes: () => lastBytes,
    message: ({ declaration }, message) => {
      const protocol = compile(declaration);
      if (!protocol.send(lane, message, out, 1)) throw new SizeError(`${message.kind}: too large`);
      return received((body, kind) => protocol.receive(lane, body, kind));
    },
    answer: ({ declaration }, kind, answer) => {
      const protocol = compile(declaration);
      const to = { ask: 1, incarnation: 0, kind: protocol.kindOf.get(kind)! };
      if (!protocol.sendReply(lane, answer, out, to)) throw new SizeError(`${kind}: too large`);
      return received((body, k) => protocol.receiveReply(lane, body, k));
    },
  };
};

/** The copy refuses what an actor of a system with these sizes cannot send, with the same error. */
export const openExactCopy = ({ lanes, slabs }: Sizes = {}): LayoutCopy =>
  copyThrough(arenaFor(slabs, 1, 1), lanes);

/** The copy takes what fits a default lane and 32 MiB of slabs. Only for a larger message does it allocate the system's own sizes. */
export const openLayoutCopy = (sizes?: Sizes): LayoutCopy => {
  const usual = copyThrough(createArena(SLABS, SLAB_DEFAULTS.bytes, 1));
  let exact: LayoutCopy | undefined;
  let last = usual;
  const either = <T>(use: (copy: LayoutCopy) => T): T => {
    try {
      last = usual;
      return use(usual);
    } catch (error) {
      if (!(error instanceof SizeError)) throw error;
      exact ??= openExactCopy(sizes);
      last = exact;
      return use(exact);
    }
  };
  return {
    message: (to, message) => either((copy) => copy.message(to, message)),
    answer: (to, kind, answer) => either((copy) => copy.answer(to, kind, answer)),
    lastBytes: () => last.lastBytes(),
  };
};
