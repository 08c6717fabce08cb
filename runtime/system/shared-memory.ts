/** Allocates the memory that all threads of a system share, for the given numbers of threads and actors. */
import { custodyBytes } from '#native/custody.ts';
import { giveUpMemory } from '#native/lanes/ballast.ts';
import { handsBytes } from '#native/lanes/hand.ts';
import { mappedMemory } from '#native/lanes/mapped-memory.ts';
import { registerBytes } from '#native/lanes/register.ts';
import { arenaTable, createArena, HANDLE_INDEX, type SlabArena } from '#native/lanes/slab.ts';
import { wakersBytes } from '#native/lanes/wakers.ts';
import { openAskBytes } from '../mailbox/asks.ts';
import { SLAB_DEFAULTS, type SlabSettings } from '../spec.ts';

const reserveFor = (count: number): number =>
  Math.max(0, Math.min(2 * count, 2 * SLAB_DEFAULTS.count, HANDLE_INDEX - count));

export const arenaFor = (
  { count, bytes, reserve = reserveFor(count) }: SlabSettings = SLAB_DEFAULTS,
  threads: number,
  actors: number,
): SlabArena => createArena(count, bytes, threads, { count: reserve, actors });

export const sharedMemory = (slabs: SlabSettings | undefined, threads: number, actors: number) => ({
  wakers: new SharedArrayBuffer(wakersBytes(threads)),
  register: new SharedArrayBuffer(registerBytes(actors)),
  hands: new SharedArrayBuffer(handsBytes(actors)),
  loads: new SharedArrayBuffer(4 * actors),
  custody: new SharedArrayBuffer(custodyBytes(threads)),
  openAsks: mappedMemory(openAskBytes(actors)),
  arena: arenaFor(slabs, threads, actors),
});

/**
 * What a stopped system counts without its slabs. V8 marks the program's whole heap after each 64 MiB, so a larger figure would make
 * every stop pay for that.
 */
const STOPPED_BYTES = 8 * 2 ** 20;

/** Without this, V8 leaves the memory of a hundred stopped systems uncollected. */
export const giveUpShared = ({ openAsks, arena }: ReturnType<typeof sharedMemory>): void => {
  const used = arenaTable(arena).generations.filter((one) => one !== 0).length;
  giveUpMemory(openAsks, STOPPED_BYTES + used * arena.bytes);
};
