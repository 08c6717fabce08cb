/** The baselines of a bounded number of hosts, and those that all hosts share. */

import { hex } from '#proto/bytes.ts';
import { admit, type CrowdedLru, newCrowdedLru } from '#proto/crowded-lru.ts';
import { remembering } from '#proto/known-addresses.ts';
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

/** The keys of the baselines for one side and span. They are made once, because a new string has to be hashed again. */
type Keys = { readonly shared: string; readonly ofHost: (view: DataView, at: number) => string };
const ofSources = new Map<number, Keys>();
const ofDestinations = new Map<number, Keys>();

export const keysOf = (side: 'source' | 'destination', spanMs: number): Keys => {
  const bySpan = side === 'source' ? ofSources : ofDestinations;
  const known = bySpan.get(spanMs);
  if (known !== undefined) return known;
  const shared = `${side[0]}${spanMs}`;
  const keys = { shared, ofHost: remembering((address) => `${shared}/${hex(address)}`) };
  bySpan.set(spanMs, keys);
  return keys;
};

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
