/** Allocates the memory that all threads of a system share, for the given numbers of threads and actors. */
import { custodyBytes } from '#native/custody.ts';
import { giveUpMemory } from '#native/lanes/ballast.ts';
import { handsBytes } from '#native/lanes/hand.ts';
import { registerBytes } from '#native/lanes/register.ts';
import { createArena } from '#native/lanes/slab.ts';
import { wakersBytes } from '#native/lanes/wakers.ts';
import { openAskBytes } from '../mailbox/asks.ts';
import { SLAB_DEFAULTS, type SlabSettings } from '../spec.ts';

export const sharedMemory = (
  { count, bytes }: SlabSettings = SLAB_DEFAULTS,
  threads: number,
  actors: number,
) => ({
  wakers: new SharedArrayBuffer(wakersBytes(threads)),
  register: new SharedArrayBuffer(registerBytes(actors)),
  hands: new SharedArrayBuffer(handsBytes(actors)),
  loads: new SharedArrayBuffer(4 * actors),
  custody: new SharedArrayBuffer(custodyBytes(threads)),
  openAsks: new SharedArrayBuffer(openAskBytes(actors)),
  arena: createArena(count, bytes, threads),
});

/** Enough to make V8 collect soon, and so large that glibc always maps it afresh, which takes no physical memory. */
const STOPPED_BYTES = 64 * 2 ** 20;

/** Without this, V8 leaves the memory of a hundred stopped systems uncollected, and glibc makes 16 MiB of each resident. */
export const giveUpShared = ({ openAsks }: ReturnType<typeof sharedMemory>): void =>
  giveUpMemory(openAsks, STOPPED_BYTES);
