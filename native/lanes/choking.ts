/**
 * A consumer that holds too many large messages chokes their lane. Its producer then gets no slabs for that lane, as if none were
 * free. Without this it would take every slab that the consumer frees for its own output.
 */
import type { Lane } from './lane.ts';
import { CHOKED } from './lane-memory.ts';

export const isChoked = (lane: Lane): boolean => Atomics.load(lane.control, CHOKED) === 1;

export const choke = (lane: Lane): void => void Atomics.store(lane.control, CHOKED, 1);

export const unchoke = (lane: Lane): void => {
  if (Atomics.exchange(lane.control, CHOKED, 0) === 1) lane.wakers.wake(lane.from);
};

/** Asks to be woken when the message that was refused last may fit. Returns true if it may fit already. */
export const awaitRoom = (lane: Lane, isAnswer = false): boolean =>
  lane.starved
    ? !isChoked(lane) && lane.slabs!.starve(lane.slabsWanted, lane.receiver)
    : lane.stall(isAnswer);
