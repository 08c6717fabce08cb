/**
 * Reads the output of `nft -j -n list table`: the elements of our sets, the packet counters, and the rules as one text
 * for comparison.
 */
import { z } from 'zod';
import { formatIp, parseIp } from '#proto/ip.ts';
import { NO_PACKETS, PACKET_COUNTS } from '../backend.ts';
import type { Listing } from '../driver.ts';
import { NOTHING_OBSERVED } from '../policy-effects.ts';
import type { Contents } from '../set-elements.ts';
import { NO_TRACKING, TRACKING_COUNTS } from '../tracking-gaps.ts';
import { clientsOf, hitsOf, strangersOf, talkersOf, translatedOf } from './clients.ts';
import { counterOf } from './script.ts';
import { FAMILIES, TABLE } from './table.ts';

const part = z.union([
  z.string(),
  z.number(),
  z.object({ prefix: z.object({ addr: z.string(), len: z.int() }) }),
  z.object({
    range: z.tuple([z.union([z.string(), z.number()]), z.union([z.string(), z.number()])]),
  }),
]);
const value = z.union([part, z.object({ concat: z.array(part) })]);
const element = z.union([
  z.object({
    elem: z.object({
      val: value,
      expires: z.number().optional(),
      counter: z.object({ packets: z.number() }).optional(),
    }),
  }),
  value,
]);
const item = z.record(
  z.string(),
  z.looseObject({ name: z.string().optional(), table: z.string().optional() }),
);
const document = z.object({ nftables: z.array(item) });

type Part = z.output<typeof part>;
type Element = z.output<typeof element>;

/** Sets in which the kernel keeps the token buckets of limits. */
const METER = /^m_/;
const MS_PER_S = 1000;
/** nft prints whole seconds, rounded down. */
const HALF_SECOND_MS = 500;
const V4_BITS = 32;

/** Converts an address to our canonical form, because nft prints some IPv6 addresses with a dotted quad. */
const spelled = (address: string): string => {
  if (!address.includes(':') || !address.includes('.')) return address;
  const bytes = parseIp(address);
  return bytes === undefined ? address : formatIp(bytes);
};

const lastOf = (address: string, bits: number): string => {
  const bytes = parseIp(address);
  if (bytes === undefined) return address;
  const prefix = address.includes(':') ? bits : bits + 128 - V4_BITS;
  return formatIp(
    bytes.map((byte, k) => byte | (0xff >> Math.min(8, Math.max(0, prefix - k * 8)))),
  );
};

const partText = (one: Part): string => {
  if (typeof one === 'number') return `${one}`;
  if (typeof one === 'string') return spelled(one);
  if ('prefix' in one) {
    const { addr, len } = one.prefix;
    return `${spelled(addr)}-${lastOf(addr, len)}`;
  }
  const [low, high] = one.range;
  return `${spelled(`${low}`)}-${spelled(`${high}`)}`;
};

const keyOf = (one: z.output<typeof value>): string =>
  typeof one === 'object' && 'concat' in one ? one.concat.map(partText).join(' . ') : partText(one);

const contentsOf = (elements: readonly Element[], atMs: number): Contents =>
  new Map(
    elements.map((one) => {
      // An element without a timeout never ends.
      if (typeof one !== 'object' || !('elem' in one))
        return [keyOf(one), Number.POSITIVE_INFINITY];
      const { val, expires } = one.elem;
      const leftMs =
        expires === undefined ? Number.POSITIVE_INFINITY : expires * MS_PER_S + HALF_SECOND_MS;
      return [keyOf(val), atMs + leftMs];
    }),
  );

const countsOf = (elements: readonly Element[]): ReadonlyMap<string, number> =>
  new Map(
    elements.flatMap((one) =>
      typeof one === 'object' && 'elem' in one && one.elem.counter !== undefined
        ? [[keyOf(one.elem.val), one.elem.counter.packets] as const]
        : [],
    ),
  );

const withNames = (nameOf: (family: 4 | 6) => string): ReadonlySet<string> =>
  new Set(FAMILIES.map(nameOf));
const CLIENTS = withNames(clientsOf);
const TALKERS = withNames(talkersOf);
const HITS = withNames(hitsOf);
const STRANGERS = withNames(strangersOf).union(withNames(translatedOf));

const merged = <T>(...maps: readonly ReadonlyMap<string, T>[]): Map<string, T> =>
  new Map(maps.flatMap((one) => [...one]));

/** Parses our table. Throws if the text is not a valid listing, because this parser then does not match the installed nft. */
export const parseListing = (text: string, atMs: number): Listing => {
  const sets = new Map<string, Contents>();
  const packets = { ...NO_PACKETS };
  const tracking = { ...NO_TRACKING };
  let observed = NOTHING_OBSERVED;
  const objects: string[] = [];
  const rules: string[] = [];
  const readSet = (name: string, elem: unknown): void => {
    if (METER.test(name)) return;
    const elements = z.array(element).parse(elem ?? []);
    const { clients, talkers, hits, strangers } = observed;
    if (CLIENTS.has(name)) {
      observed = { ...observed, clients: merged(clients, contentsOf(elements, atMs)) };
    } else if (TALKERS.has(name)) {
      observed = { ...observed, talkers: merged(talkers, contentsOf(elements, atMs)) };
    } else if (HITS.has(name)) {
      observed = { ...observed, hits: merged(hits, countsOf(elements)) };
    } else if (STRANGERS.has(name)) {
      observed = { ...observed, strangers: merged(strangers, countsOf(elements)) };
    } else sets.set(name, contentsOf(elements, atMs));
  };
  for (const entry of document.parse(JSON.parse(text)).nftables) {
    for (const [kind, thing] of Object.entries(entry)) {
      // A table with the flag `dormant` keeps its rules, but sees no packet.
      if (kind === 'table' && thing.name === TABLE)
        objects.push(JSON.stringify([kind, thing.flags]));
      if (thing.table !== TABLE) continue;
      const { handle: _, elem, packets: count, bytes: __, ...rest } = thing;
      if (kind === 'counter') {
        const action = PACKET_COUNTS.find((one) => counterOf(one) === rest.name);
        if (action !== undefined) packets[action] = z.number().parse(count);
        const sign = TRACKING_COUNTS.find((one) => one === rest.name);
        if (sign !== undefined) tracking[sign] = z.number().parse(count);
      }
      if (kind === 'set') readSet(rest.name ?? '', elem);
      (kind === 'rule' ? rules : objects).push(JSON.stringify([kind, rest]));
    }
  }
  // The order of rules matters, that of sets and chains does not.
  return { sets, packets, tracking, observed, structure: [...objects.sort(), ...rules].join('\n') };
};
