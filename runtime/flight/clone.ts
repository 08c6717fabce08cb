/**
 * Copies the state of a core, so that a crash report can show the state before the message that
 * crashed it.
 */

export type CloneLimits = {
  /** Objects, lists, maps and sets, with their entries. */
  readonly valuesMax: number;
  readonly bytesMax: number;
};

/** Why the state cannot be copied. Shown in the report. */
export type Uncloneable =
  | 'too large'
  | 'an object of a class'
  | 'hidden in functions'
  | 'a getter throws';

export type Cloned =
  /** `share` says how near the state is to the limits, from 0 to 1. */
  | { readonly ok: true; readonly value: unknown; readonly share: number }
  | { readonly ok: false; readonly why: Uncloneable };

class Refusal extends Error {
  readonly why: Uncloneable;
  constructor(why: Uncloneable) {
    super(why);
    this.why = why;
  }
}

type Walk = {
  readonly limits: CloneLimits;
  readonly hides: () => boolean;
  readonly copies: Map<object, unknown>;
  values: number;
  bytes: number;
};

/** Defines an own property of any name. A plain assignment to `__proto__` would not. */
export const setOwn = (object: Record<string, unknown>, key: string, value: unknown): void => {
  if (key !== '__proto__') object[key] = value;
  else {
    const own = { value, writable: true, enumerable: true, configurable: true };
    Object.defineProperty(object, key, own);
  }
};

export const isPlain = (value: object): boolean => {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || prototype === Object.prototype;
};

const counted = (walk: Walk, values: number, bytes = 0): void => {
  walk.values += values;
  walk.bytes += bytes;
  if (walk.values > walk.limits.valuesMax || walk.bytes > walk.limits.bytesMax) {
    throw new Refusal('too large');
  }
};

const copyBytes = (view: ArrayBufferView): ArrayBufferView => {
  if (view instanceof DataView) {
    return new DataView(view.buffer.slice(view.byteOffset, view.byteOffset + view.byteLength));
  }
  if (Buffer.isBuffer(view)) return Buffer.from(view);
  return (view as Uint8Array).slice();
};

/** A getter may throw in states in which the core does not use it, such as `first` of an empty queue. */
const entriesOf = (value: object): [string, unknown][] | undefined => {
  try {
    return Object.entries(value);
  } catch {
    return undefined;
  }
};

/** A plain copy of a subclass would lose its methods, such as a `set` that evicts, and steps would compute another state on it. */
const refuseSubclass = (value: object, base: { readonly name: string }): void => {
  if (value.constructor?.name !== base.name) throw new Refusal('an object of a class');
};

const copyInside = (value: object, walk: Walk): unknown => {
  const keep = <T extends object>(copy: T): T => {
    walk.copies.set(value, copy);
    return copy;
  };
  if (ArrayBuffer.isView(value)) {
    counted(walk, 1, value.byteLength);
    return keep(copyBytes(value));
  }
  if (Array.isArray(value)) {
    refuseSubclass(value, Array);
    counted(walk, value.length);
    const copy = keep<unknown[]>(new Array(value.length));
    for (let k = 0; k < value.length; k++) copy[k] = copyOf(value[k], walk);
    return copy;
  }
  if (value instanceof Map) {
    refuseSubclass(value, Map);
    counted(walk, 2 * value.size);
    const copy = keep(new Map<unknown, unknown>());
    for (const [key, one] of value) copy.set(copyOf(key, walk), copyOf(one, walk));
    return copy;
  }
  if (value instanceof Set) {
    refuseSubclass(value, Set);
    counted(walk, value.size);
    const copy = keep(new Set<unknown>());
    for (const one of value) copy.add(copyOf(one, walk));
    return copy;
  }
  if (value instanceof Date) return keep(new Date(value));
  if (value instanceof URL) return keep(new URL(value));
  if (value instanceof RegExp) {
    return keep(Object.assign(new RegExp(value), { lastIndex: value.lastIndex }));
  }
  if (value instanceof ArrayBuffer) {
    counted(walk, 1, value.byteLength);
    return keep(value.slice(0));
  }
  if (value instanceof Error) return value; // Steps read errors, and do not change them.
  if (!isPlain(value)) throw new Refusal('an object of a class');
  const entries = entriesOf(value);
  if (entries === undefined) throw new Refusal('a getter throws');
  counted(walk, entries.length);
  const copy = keep<Record<string, unknown>>(Object.create(Object.getPrototypeOf(value) as object));
  for (const [key, one] of entries) setOwn(copy, key, copyOf(one, walk));
  return copy;
};

const copyOf = (value: unknown, walk: Walk): unknown => {
  // Functions are not copied. `hidesState` finds out once for each actor whether they hide state.
  if (typeof value === 'function' && walk.hides()) throw new Refusal('hidden in functions');
  if (typeof value !== 'object' || value === null) return value;
  const known = walk.copies.get(value);
  return known ?? copyInside(value, walk);
};

/** Keeps shared and circular references. `hides` is asked at each function whether it may hold a part of the state. */
export const cloneState = (
  state: unknown,
  limits: CloneLimits,
  hides = (): boolean => false,
): Cloned => {
  try {
    const walk: Walk = { limits, hides, copies: new Map(), values: 0, bytes: 0 };
    const value = copyOf(state, walk);
    const share = Math.max(walk.values / limits.valuesMax, walk.bytes / limits.bytesMax);
    return { ok: true, value, share };
  } catch (fault) {
    if (fault instanceof Refusal) return { ok: false, why: fault.why };
    // Nested deeper than the stack allows, which counts as too large.
    if (fault instanceof RangeError) return { ok: false, why: 'too large' };
    throw fault;
  }
};

/**
 * Compares two states from the same `init`. Returns true when they have different functions in the
 * same place. Those functions were made for their state and may keep a part of it that no copy can
 * reach.
 */
export const hidesState = (one: unknown, other: unknown, above = new Set<unknown>()): boolean => {
  if (typeof one === 'function') return one !== other;
  if (typeof one !== 'object' || one === null || one === other) return false;
  if (typeof other !== 'object' || other === null || above.has(one)) return false;
  above.add(one);
  if (one instanceof Map || one instanceof Set || ArrayBuffer.isView(one)) return false;
  return (entriesOf(one) ?? []).some(([key, value]) =>
    hidesState(value, (other as Record<string, unknown>)[key], above),
  );
};
