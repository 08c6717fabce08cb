/** Allocates the memory that all threads of a system share, for the given numbers of threads and actors. */
import { custodyBytes } from '#native/custody.ts';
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
