/**
 * Computes which elements each set of a firewall should hold, and which of them differ from what was written last.
 * Several policies may need the same element: it stays until the last of them ends. Pure.
 */
import { type Box, disjoint } from './decomposition.ts';
import type { Direction, Effect, Family, FirewallRule } from './firewall-rules.ts';

/** A set of the firewall. The elements of a `ranged` set are disjoint ranges (decomposition.ts). */
export type SetSpec = {
  readonly name: string;
  readonly family: Family;
  readonly direction: Direction;
  readonly effect: Effect;
  /** The backend's name for the structure of an element, such as `port`. */
  readonly shape: string;
  readonly ranged: boolean;
  /** Present if the whole set is for one protocol, which its elements then omit. */
  readonly protocol?: number;
};

/** Finds the set of addresses that bypass the limits on other addresses; undefined if the family has no such set. */
export const exemptSetOf = (sets: readonly SetSpec[], family: Family): SetSpec | undefined =>
  sets.find((set) => set.effect.action === 'allow' && set.family === family);

/** Where a rule goes: into an element, given by its text, or into a box of a ranged set. */
export type SetMember =
  | { readonly set: SetSpec; readonly key: string }
  | { readonly set: SetSpec; readonly box: Omit<Box, 'expiresMs'> };

export type Layout = {
  /** The longest timeout that an element can have; undefined if no policy lasts longer than the firewall allows. */
  readonly lastsMsMax?: number;
  readonly membersOf: (rule: FirewallRule) => readonly SetMember[];
  /** The text of a piece of a ranged set. */
  readonly pieceText: (set: SetSpec, piece: Box) => string;
};

/** `expiresMs` is Unix ms, or infinite for an element that never expires. */
export type Element = { readonly key: string; readonly expiresMs: number };
export type SetChange = {
  readonly set: SetSpec;
  /** Elements to remove, because they are not wanted any more or have to get another timeout. */
  readonly gone: readonly string[];
  readonly fresh: readonly Element[];
};

/** Elements of a set with their expiry, Unix ms. */
export type Contents = Map<string, number>;

type Table = {
  readonly set: SetSpec;
  /** For a set that is not ranged, maps each element to the policies that need it and their expiry times. */
  readonly wanted: Map<string, Map<string, number>>;
  /** For a ranged set, the boxes of each policy. */
  readonly boxes: Map<string, Box[]>;
  /** The pieces of the last decomposition, by their text. */
  pieces: Map<string, Box>;
  written: Contents;
  /** Elements that expire before their policies, because the firewall accepts no longer timeout. */
  readonly cutShort: Set<string>;
  readonly touched: Set<string>;
  isStale: boolean;
};

type Policy = { readonly members: readonly SetMember[]; readonly expiresMs: number };

/** Firewall timers are coarse, so an element may expire this much earlier or later than requested. */
const SLACK_MS = 2500;

/**
 * How long writing and reading took. The firewall counts a timeout from the end of a write, and what was read is older than
 * the moment at which it is compared.
 */
type Took = { readonly writingMs: number; readonly readingMs: number };

export const desiredElements = (layout: Layout) => {
  const policies = new Map<string, Policy>();
  const tables = new Map<string, Table>();

  const keep = (id: string, { members, expiresMs }: Policy): void => {
    drop(id);
    policies.set(id, { members, expiresMs });
    for (const member of members) want(tableOf(tables, member.set), member, id, expiresMs);
  };
  const drop = (id: string): void => {
    for (const member of policies.get(id)?.members ?? []) {
      const table = tables.get(member.set.name);
      if (table === undefined) continue;
      unwant(table, member, id);
      // Nothing has to be removed from a set that was never written.
      if (isEmpty(table) && table.written.size === 0) tables.delete(member.set.name);
    }
    policies.delete(id);
  };

  /** The sets that some policy needs. */
  const sets = (): SetSpec[] =>
    [...tables.values()].filter((table) => !isEmpty(table)).map(({ set }) => set);

  /** Returns what has changed since the last call. From then on it counts as written. */
  const changes = (atMs: number): SetChange[] =>
    [...tables.values()].flatMap((table) => {
      const change = changeOf(table, layout, atMs);
      return change.gone.length + change.fresh.length === 0 ? [] : [change];
    });

  /** Returns every element of every set that is not empty. From then on these, and no others, count as written. */
  const everything = (atMs: number): SetChange[] => {
    for (const [name, table] of tables) {
      table.written = new Map();
      for (const key of table.wanted.keys()) table.touched.add(key);
      table.isStale ||= table.set.ranged;
      if (isEmpty(table)) tables.delete(name);
    }
    return changes(atMs);
  };

  return {
    put: (id: string, rules: readonly FirewallRule[], expiresMs: number): void =>
      keep(id, { members: rules.flatMap(layout.membersOf), expiresMs }),
    drop,
    /** Drops a known policy, and returns the function that puts it back. */
    withdraw: (id: string): (() => void) => {
      const policy = policies.get(id)!;
      drop(id);
      return () => keep(id, policy);
    },
    ids: (): IterableIterator<string> => policies.keys(),
    sets,
    /** The policies that need the set of this name. */
    idsIn: (name: string): string[] =>
      [...policies]
        .filter(([, { members }]) => members.some(({ set }) => set.name === name))
        .map(([id]) => id),
    setNames: (): IterableIterator<string> => tables.keys(),
    /** Sets of exempt addresses are not counted, so that no number of blocks can crowd them out. Nor are empty sets, which a new set replaces. */
    setCount: (): number => sets().filter(({ effect }) => effect.action !== 'allow').length,
    changes,
    everything,
    /** Finds the policies whose elements are all present, and counts the elements that no policy needs. */
    compare: (read: ReadonlyMap<string, Contents>, atMs: number, took: Took) =>
      compare(policies, tables, read, atMs, took),
  };
};

export type DesiredElements = ReturnType<typeof desiredElements>;

const isEmpty = ({ wanted, boxes }: Table): boolean => wanted.size + boxes.size === 0;

const tableOf = (tables: Map<string, Table>, set: SetSpec): Table => {
  const known = tables.get(set.name);
  if (known !== undefined) return known;
  const table: Table = {
    set,
    wanted: new Map(),
    boxes: new Map(),
    pieces: new Map(),
    written: new Map(),
    cutShort: new Set(),
    touched: new Set(),
    isStale: false,
  };
  tables.set(set.name, table);
  return table;
};

const want = (table: Table, member: SetMember, id: string, expiresMs: number): void => {
  if ('key' in member) {
    const wanting = table.wanted.get(member.key) ?? new Map<string, number>();
    table.wanted.set(member.key, wanting.set(id, expiresMs));
    table.touched.add(member.key);
    return;
  }
  const boxes = table.boxes.get(id) ?? [];
  boxes.push({ ...member.box, expiresMs });
  table.boxes.set(id, boxes);
  table.isStale = true;
};

const unwant = (table: Table, member: SetMember, id: string): void => {
  if ('key' in member) {
    const wanting = table.wanted.get(member.key);
    wanting?.delete(id);
    if (wanting?.size === 0) table.wanted.delete(member.key);
    table.touched.add(member.key);
    return;
  }
  table.boxes.delete(id);
  table.isStale = true;
};

/** The pieces of a ranged set by their text. */
const decompose = ({ set, boxes }: Table, layout: Layout): Table['pieces'] =>
  new Map(disjoint([...boxes.values()].flat()).map((box) => [layout.pieceText(set, box), box]));

/**
 * Returns the expiry to write for an element that is needed until `wantedMs` and currently expires at `hasMs`, or 0 if it is no
 * longer needed. An element that is needed for longer than the firewall's maximum timeout is renewed when half of that timeout has
 * passed.
 */
const endOf = (wantedMs: number, hasMs: number, atMs: number, lastsMsMax: number): number => {
  if (wantedMs <= atMs) return 0;
  if (wantedMs - atMs <= lastsMsMax || !Number.isFinite(wantedMs)) return wantedMs;
  return hasMs - atMs > lastsMsMax / 2 ? hasMs : atMs + lastsMsMax;
};

const changeOf = (table: Table, layout: Layout, atMs: number): SetChange => {
  const { lastsMsMax = Number.POSITIVE_INFINITY } = layout;
  const gone: string[] = [];
  const fresh: Element[] = [];
  const settle = (key: string, wantedMs: number): void => {
    const hasMs = table.written.get(key) ?? 0;
    const untilMs = endOf(wantedMs, hasMs, atMs, lastsMsMax);
    if (untilMs !== 0 && untilMs < wantedMs) table.cutShort.add(key);
    else table.cutShort.delete(key);
    if (hasMs === untilMs) return;
    // An element whose time has just ended is gone from the firewall already. If it ended long ago, the clock may have jumped, as
    // after a suspension, and the firewall's timers do not count that time.
    const isSkipped = hasMs !== 0 && atMs - hasMs > SLACK_MS;
    if (hasMs > atMs || isSkipped) gone.push(key);
    table.written.delete(key);
    if (untilMs === 0) return;
    fresh.push({ key, expiresMs: untilMs });
    table.written.set(key, untilMs);
  };
  for (const key of table.cutShort) table.touched.add(key);
  for (const key of table.touched) {
    settle(key, Math.max(0, ...(table.wanted.get(key)?.values() ?? [])));
  }
  table.touched.clear();
  if (table.isStale) {
    table.pieces = decompose(table, layout);
    for (const key of [...table.written.keys()]) if (!table.pieces.has(key)) settle(key, 0);
    for (const [key, box] of table.pieces) settle(key, box.expiresMs);
    table.isStale = false;
  }
  return { set: table.set, gone, fresh };
};

export type Comparison = { readonly ids: ReadonlySet<string>; readonly foreign: number };

const NOTHING: Contents = new Map();

const compare = (
  policies: ReadonlyMap<string, Policy>,
  tables: ReadonlyMap<string, Table>,
  read: ReadonlyMap<string, Contents>,
  atMs: number,
  { writingMs, readingMs }: Took,
): Comparison => {
  const earlyMs = SLACK_MS + readingMs;
  const lateMs = SLACK_MS + writingMs;
  const missing = new Map<string, Set<string>>();
  let foreign = 0;
  for (const [name, table] of tables) {
    const actual = read.get(name) ?? NOTHING;
    const lost = new Set<string>();
    for (const [key, untilMs] of table.written) {
      const hasMs = actual.get(key) ?? 0;
      const overMs = hasMs === untilMs ? 0 : hasMs - untilMs;
      const isDue = untilMs <= atMs + earlyMs;
      if (!isDue && (overMs < -earlyMs || overMs > lateMs)) lost.add(key);
    }
    if (lost.size > 0) missing.set(name, lost);
    for (const [key, untilMs] of actual) {
      if (!table.written.has(key) && untilMs > atMs + lateMs) foreign++;
    }
  }
  for (const [name, actual] of read) if (!tables.has(name)) foreign += actual.size;
  const ids = new Set<string>();
  for (const [id, { members }] of policies) {
    if (!members.some((member) => isLost(member, missing, tables))) ids.add(id);
  }
  return { ids, foreign };
};

const isLost = (
  member: SetMember,
  missing: ReadonlyMap<string, ReadonlySet<string>>,
  tables: ReadonlyMap<string, Table>,
): boolean => {
  const lost = missing.get(member.set.name);
  if (lost === undefined) return false;
  if ('key' in member) return lost.has(member.key);
  const { box } = member;
  return [...lost].some((key) => {
    const piece = tables.get(member.set.name)!.pieces.get(key);
    if (piece === undefined) return false;
    const { low, high, from, to } = piece;
    return low <= box.high && high >= box.low && from <= box.to && to >= box.from;
  });
};
