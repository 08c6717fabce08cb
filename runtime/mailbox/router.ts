/**
 * Chooses the member of a pool that gets a message. Pure functions: each sender chooses for itself,
 * and no router stands between sender and pool.
 */
import { type Declaration, fieldsOf } from '#native/lanes/fields.ts';
import type { PoolRouting } from '../spec.ts';

/** The finalizer of MurmurHash3. */
const mix = (value: number): number => {
  let h = value | 0;
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return (h ^ (h >>> 16)) >>> 0;
};

const FNV_OFFSET = 0x811c9dc5;
const FNV_PRIME = 0x01000193;

/** A 32-bit hash of the field that holds the key. It is the same in every thread and process. */
export const hashOf = (key: unknown): number => {
  let h = FNV_OFFSET;
  if (key instanceof Uint8Array) {
    for (const byte of key) h = Math.imul(h ^ byte, FNV_PRIME);
    return mix(h);
  }
  const text = typeof key === 'string' ? key : String(key);
  for (let k = 0; k < text.length; k++) h = Math.imul(h ^ text.charCodeAt(k), FNV_PRIME);
  return mix(h);
};

/**
 * Rendezvous hashing: every member gets a weight for this key, and the largest one wins. When
 * members come or go, only their own keys move. Returns -1 when no member is usable.
 */
export const rendezvous = (
  hash: number,
  count: number,
  usable: (member: number) => boolean,
): number => {
  let best = -1;
  let weight = -1;
  for (let member = 0; member < count; member++) {
    const w = mix(hash ^ Math.imul(member + 1, 0x9e3779b1));
    if (w <= weight || !usable(member)) continue;
    best = member;
    weight = w;
  }
  return best;
};

/** Round-robin: the next usable member after `last`. Returns -1 when none is usable. */
export const nextInTurn = (
  last: number,
  count: number,
  usable: (member: number) => boolean,
): number => {
  for (let k = 1; k <= count; k++) {
    const member = (last + k) % count;
    if (usable(member)) return member;
  }
  return -1;
};

/** Returns the usable member with the least load, or -1 if none is usable. A tie goes to the first member after `last`. */
export const leastLoaded = (
  last: number,
  count: number,
  usable: (member: number) => boolean,
  loadOf: (member: number) => number,
): number => {
  let [best, least] = [-1, Number.POSITIVE_INFINITY];
  for (let k = 1; k <= count && least > 0; k++) {
    const member = (last + k) % count;
    if (!usable(member)) continue;
    const load = loadOf(member);
    if (best < 0 || load < least) [best, least] = [member, load];
  }
  return best;
};

const KEYLESS: ReadonlySet<string> = new Set(['address', 'list', 'optional', 'shared', 'struct']);

/** Says why messages of this declaration cannot be routed that way; undefined when they can. */
export const routingFault = (
  { route, by }: PoolRouting,
  declaration: Declaration,
): string | undefined => {
  if (route !== 'consistent-hash') return undefined;
  if (by === undefined) return 'a consistent-hash pool needs `by`, the field that holds the key';
  for (const [kind, declared] of Object.entries(declaration)) {
    const field = fieldsOf(declared)[by];
    if (field === undefined) {
      return `its message ${kind} has no field ${by}: send it by another address, or add the field`;
    }
    if (KEYLESS.has(field.code)) return `${kind}.${by} is a ${field.code}, which is no key`;
  }
  return undefined;
};
