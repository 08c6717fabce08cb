/** The baselines of a bounded number of hosts, and those that all hosts share. */

import { admit, type CrowdedLru, newCrowdedLru } from '#proto/crowded-lru.ts';
import { peek } from '#proto/lru.ts';
import { type Baseline, newBaseline } from './baseline.ts';

export type Memory = {
  readonly hosts: CrowdedLru<Baseline>;
  /** By side and span. */
  readonly shared: Map<string, Baseline>;
  /** Baselines that were evicted while their host was active, and that no metric has counted yet. */
  displaced: number;
};
export const newMemory = (): Memory => ({
  hosts: newCrowdedLru(),
  shared: new Map(),
  displaced: 0,
});

/** A host counts as active for this long after its last window. */
const ACTIVE_MS = 60_000;

/** Returns the host's baseline, which may be a new one, and marks it as used. */
export const baselineOf = (
  memory: Memory,
  key: string,
  hostsMax: number,
  atMs: number,
): Baseline => {
  const baseline = peek(memory.hosts, key) ?? newBaseline();
  const isActive = ({ lastMs }: Baseline): boolean => Math.abs(atMs - lastMs) <= ACTIVE_MS;
  const gone = admit(memory.hosts, key, baseline, hostsMax, isActive);
  if (gone?.wasInUse === true) memory.displaced += 1;
  return baseline;
};

export const sharedOf = (memory: Memory, key: string): Baseline => {
  const known = memory.shared.get(key) ?? newBaseline();
  memory.shared.set(key, known);
  return known;
};
