/** Reads the output of `ipset save` and `iptables-save -c`, and picks what is ours. Pure. */
import { formatIp, parseIp } from '#proto/ip.ts';
import { NO_PACKETS, type PacketCount } from '../backend.ts';
import type { Observed } from '../policy-effects.ts';
import type { Contents } from '../set-elements.ts';
import { NO_TRACKING, type Tracking } from '../tracking-gaps.ts';
import { clientsOf, FAMILIES, hitsOf, strangersOf, talkersOf } from './clients.ts';
import { SET_PREFIX } from './layout.ts';
import { CHAIN, HOOKS } from './script.ts';

const MS_PER_S = 1000;
const HALF_SECOND_MS = 500;

/** Converts a key to our canonical form, because ipset prints some IPv6 addresses with a trailing dotted quad. */
const spelled = (key: string): string => {
  const [address = '', ...rest] = key.split(/(?=[/,])/);
  if (!address.includes(':') || !address.includes('.')) return key;
  const bytes = parseIp(address);
  return bytes === undefined ? key : formatIp(bytes) + rest.join('');
};

export const parseSets = (text: string, atMs: number): Map<string, Contents> => {
  const sets = new Map<string, Contents>();
  for (const line of text.split('\n')) {
    const [verb, name = '', key = '', ...options] = line.split(' ');
    if (!name.startsWith(SET_PREFIX)) continue;
    if (verb === 'create') sets.set(name, new Map());
    if (verb !== 'add') continue;
    const at = options.indexOf('timeout');
    const leftS = at < 0 ? Number.POSITIVE_INFINITY : Number(options[at + 1]);
    // An element that never expires has the timeout 0.
    const leftMs = leftS === 0 ? Number.POSITIVE_INFINITY : leftS * MS_PER_S - HALF_SECOND_MS;
    sets.get(name)?.set(spelled(key), atMs + leftMs);
  }
  return sets;
};

/** Reads the sets that the kernel fills, and their packet counters, from the output of `ipset save`. */
export const parseObserved = (text: string, atMs: number): Observed => {
  const sets = parseSets(text, atMs);
  const counts = new Map<string, Map<string, number>>();
  for (const line of text.split('\n')) {
    const [, name, key, count] = /^add (\S+) (\S+) .*\bpackets (\d+)/.exec(line) ?? [];
    if (name === undefined || key === undefined) continue;
    const own = counts.get(name) ?? new Map<string, number>();
    counts.set(name, own.set(spelled(key), Number(count)));
  }
  const all = <T>(from: ReadonlyMap<string, Map<string, T>>, nameOf: (family: 4 | 6) => string) =>
    new Map(FAMILIES.flatMap((family) => [...(from.get(nameOf(family)) ?? [])]));
  return {
    clients: all(sets, clientsOf),
    talkers: all(sets, talkersOf),
    hits: all(counts, hitsOf),
    strangers: all(counts, strangersOf),
  };
};

/** What `iptables-save` shows of one address family. */
export type Rules = {
  /** The names of our chains. */
  readonly chains: readonly string[];
  /** The rules in the built-in chains that jump into ours. */
  readonly jumps: readonly string[];
  /** Every rule of ours without its counters. */
  readonly structure: string;
  /** A foreign rule precedes one of our jumps, and may accept a packet that we would drop. */
  readonly isOvertaken: boolean;
  readonly packets: Record<PacketCount, number>;
  readonly tracking: Tracking;
};

const COUNTED: readonly (readonly [string, PacketCount])[] = [
  [`-A ${CHAIN}-DO-DRY `, 'dry_run'],
  [`-A ${CHAIN}-DO-DROP `, 'drop'],
  [`-A ${CHAIN}-DO-REJECT `, 'reject'],
  [`-A ${CHAIN}-DO-LIMIT `, 'rate_limit'],
];

const TRACKING_RULES: readonly (readonly [RegExp, keyof Tracking])[] = [
  [new RegExp(`^-A ${CHAIN}-DO-IN-LIMIT .*--ctstate UNTRACKED$`), 'untracked_drops'],
  [new RegExp(`^-A ${CHAIN}-FORWARD .*--ctstate INVALID$`), 'forwarded_astray'],
  [new RegExp(`^-A ${CHAIN}-FORWARD .*--ctstate .* -j RETURN$`), 'forwarded_known'],
];

export const parseRules = (text: string): Rules => {
  const chains: string[] = [];
  const jumps: string[] = [];
  const lines: string[] = [];
  const packets = { ...NO_PACKETS };
  const tracking = { ...NO_TRACKING };
  const begun = new Set<string>();
  let isOvertaken = false;
  for (const line of text.split('\n')) {
    const chain = /^:(\S+)/.exec(line)?.[1];
    if (chain?.startsWith(`${CHAIN}-`) === true) chains.push(chain);
    // Version 1.8.7 ends a rule that has no target with a space.
    const [, count, rule = ''] = /^\[(\d+):\d+\] (.+)$/.exec(line.trimEnd()) ?? [];
    const hook = HOOKS.find((one) => rule.startsWith(`-A ${one} `));
    const isJump = hook !== undefined && rule.includes(`-j ${CHAIN}-`);
    if (isJump) jumps.push(rule);
    if (isJump || rule.startsWith(`-A ${CHAIN}-`)) lines.push(rule);
    if (isJump && begun.has(hook)) isOvertaken = true;
    if (hook !== undefined) begun.add(hook);
    const isEnd = / -j (?:DROP|REJECT|RETURN)/.test(rule);
    const counted = isEnd ? COUNTED.find(([start]) => rule.startsWith(start))?.[1] : undefined;
    if (counted !== undefined) packets[counted] += Number(count);
    for (const [pattern, sign] of TRACKING_RULES)
      if (pattern.test(rule)) tracking[sign] += Number(count);
  }
  return { chains, jumps, structure: lines.join('\n'), isOvertaken, packets, tracking };
};
