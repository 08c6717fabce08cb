/** The baselines of a bounded number of hosts, and those that all hosts share. */
import { type Lru, newLru, peek, touch } from '#proto/lru.ts';
import { makeRoom } from '#proto/make-room.ts';
import { type Baseline, newBaseline } from './baseline.ts';

export type Memory = {
  readonly hosts: Lru<string, Baseline>;
  /** By side and span. */
  readonly shared: Map<string, Baseline>;
  /** Baselines that were evicted while their host was active, and that no metric has counted yet. */
  displaced: number;
};
export const newMemory = (): Memory => ({ hosts: newLru(), shared: new Map(), displaced: 0 });

/** A host counts as active for this long after its last window. */
const ACTIVE_MS = 60_000;

const worthOf = ({ lastMs, samples }: Baseline, atMs: number): number => {
  const quietMs = Math.abs(atMs - lastMs);
  return quietMs > ACTIVE_MS ? -quietMs : samples;
};

/** Returns the host's baseline. A new one takes the place of a silent host's, or else of one that has learned little. */
export const baselineOf = (
  memory: Memory,
  key: string,
  hostsMax: number,
  atMs: number,
): Baseline => {
  const known = peek(memory.hosts, key);
  if (known === undefined && makeRoom(memory.hosts, key, hostsMax, (one) => worthOf(one, atMs))) {
    memory.displaced += 1;
  }
  const baseline = known ?? newBaseline();
  touch(memory.hosts, key, baseline, hostsMax);
  return baseline;
};

export const sharedOf = (memory: Memory, key: string): Baseline => {
  const known = memory.shared.get(key) ?? newBaseline();
  memory.shared.set(key, known);
  return known;
};
