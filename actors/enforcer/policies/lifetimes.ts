/**
 * The end of a policy is a time of the chain. On a clock that is behind it, the policy would last longer by the whole difference.
 * So the agent also adds up its ticks, which setting the clock does not affect and which never come early.
 */
import { desired, type Entry, type Registry } from './registry.ts';

/** By policy id, the remaining lifetime and the chain's expiry time from which it was computed. */
export type Lifetimes = Map<string, { readonly expiresMs: number; leftMs: number }>;

/**
 * Subtracts one tick from each lifetime. Returns the policies that have used theirs up but have not expired by the clock. Those that have
 * failed are among them, because they may be in force in part.
 */
export const outlived = (
  lifetimes: Lifetimes,
  { entries }: Registry,
  tickMs: number,
  atMs: number,
): readonly Entry[] => {
  for (const id of lifetimes.keys()) if (!entries.has(id)) lifetimes.delete(id);
  const over: Entry[] = [];
  for (const entry of entries.values()) {
    const { id, committedMs, expiresMs, status } = entry;
    const known = lifetimes.get(id);
    if (known?.expiresMs !== expiresMs) {
      lifetimes.set(id, { expiresMs, leftMs: expiresMs - committedMs });
      continue;
    }
    known.leftMs -= tickMs;
    if (known.leftMs <= 0 && status !== 'pending' && desired(entry, atMs)) over.push(entry);
  }
  return over;
};
