/**
 * Reads from our objects which parts of a policy have been written. The agent cannot remember that, because a write may succeed
 * without an answer, and objects outlive the agent. Pure.
 */
import { parseCidr } from '#proto/ip.ts';
import { order } from '../decomposition.ts';
import { type FirewallRule, spanOf } from '../firewall-rules.ts';
import type { Group, Peer, PortRule } from './objects.ts';
import { isKnownProtocol, PROTOCOLS } from './pieces.ts';
import type { Seen } from './steps.ts';
import { groupsFor, idsAbout, type Wishes } from './wanted.ts';

type Span = Pick<FirewallRule, 'family' | 'low' | 'high'>;

const byAddress = (a: Span, b: Span): number => order(a.low, b.low);

const spansOf = (networks: readonly string[]): Span[] =>
  networks.flatMap((text) => parseCidr(text) ?? []).map(spanOf);

/** What is left of a block without its exceptions. */
const openIn = ({ ipBlock }: Peer): readonly Span[] => {
  const [block] = spansOf(ipBlock === undefined ? [] : [ipBlock.cidr]);
  if (block === undefined) return [];
  const open: Span[] = [];
  let { low } = block;
  for (const hole of spansOf(ipBlock?.except ?? []).sort(byAddress)) {
    if (hole.low > low) open.push({ ...block, low, high: hole.low - 1n });
    if (hole.high >= low) low = hole.high + 1n;
  }
  return low > block.high ? open : [...open, { ...block, low }];
};

/** `spans` must be sorted and disjoint. */
const touches = (spans: readonly Span[], { low, high }: Span): boolean => {
  let [from, to] = [0, spans.length];
  while (from < to) {
    const middle = (from + to) >> 1;
    if (spans[middle]!.high < low) from = middle + 1;
    else to = middle;
  }
  return from < spans.length && spans[from]!.low <= high;
};

/** Returns a test of whether a network shares an address with one of the spans, which may overlap. */
const meeting = (spans: readonly Span[]): ((network: Span) => boolean) => {
  const joined: Record<Span['family'], Span[]> = { 4: [], 6: [] };
  for (const span of spans.toSorted(byAddress)) {
    const own = joined[span.family];
    const last = own.at(-1);
    if (last === undefined || last.high < span.low) own.push(span);
    else if (last.high < span.high) own[own.length - 1] = { ...last, high: span.high };
  }
  return (network) => touches(joined[network.family], network);
};

/** Whether the claim denies one of these ports. A port that is given by its name could be any. */
const deniesAny = ({ protocol, ports }: FirewallRule, open: PortRule): boolean => {
  if (protocol === undefined || !isKnownProtocol(protocol)) return true;
  if (PROTOCOLS[protocol] !== (open.protocol ?? 'TCP')) return false;
  if (ports === undefined || typeof open.port !== 'number') return true;
  return ports.from <= (open.endPort ?? open.port) && open.port <= ports.to;
};

/** Returns a test of whether the objects deny all that a claim asks for, apart from the failsafe ports, whose rule names no peers. */
const denial = (own: readonly Seen[], { direction }: Group): ((claim: FirewallRule) => boolean) => {
  const isIn = direction === 'in';
  const objects = own.filter(({ spec }) => spec.policyTypes?.includes(isIn ? 'Ingress' : 'Egress'));
  const rules = objects.flatMap(({ spec }) => (isIn ? spec.ingress : spec.egress) ?? []);
  const allowed = rules
    .filter(({ ports }) => ports === undefined)
    .map(({ from, to }) => from ?? to);
  if (objects.length === 0 || allowed.includes(undefined)) return () => false;
  // After a write that stopped halfway, two objects may allow the same addresses.
  const isOpen = meeting(allowed.flatMap((peers = []) => peers.flatMap(openIn)));
  // If somebody has deleted the base, the addresses outside the other objects are shut out, but no policy was written for them.
  const peers = rules.flatMap(({ from, to }) => from ?? to ?? []);
  const isHandled = meeting(spansOf(peers.flatMap(({ ipBlock }) => ipBlock?.cidr ?? [])));
  const partial = rules.flatMap(({ from, to, ports }) =>
    ports === undefined ? [] : { ports, meets: meeting((from ?? to ?? []).flatMap(openIn)) },
  );
  const hasOpenPort = (claim: FirewallRule): boolean =>
    partial.some(({ ports, meets }) => meets(claim) && ports.some((one) => deniesAny(claim, one)));
  return (claim) => isHandled(claim) && !isOpen(claim) && !hasOpenPort(claim);
};

/** Returns a test of whether a claim needs nothing more from the group. */
const writtenIn = (own: readonly Seen[], group: Group): ((claim: FirewallRule) => boolean) => {
  const isDenied = denial(own, group);
  return (claim) => claim.direction !== group.direction || isDenied(claim);
};

/** Cuts the policies in `ids` down to what the objects `own` of the group's namespace deny already. Other policies stay whole. */
export const asWritten = (
  wishes: Wishes,
  ids: ReadonlySet<string>,
  own: readonly Seen[],
  group: Group,
): Wishes => {
  if (ids.size === 0) return wishes;
  const isWritten = writtenIn(own, group);
  return new Map(
    [...wishes].map(([id, wish]) => [
      id,
      ids.has(id) ? { ...wish, claims: wish.claims.filter(isWritten) } : wish,
    ]),
  );
};

/** The ids of the policies of which the objects `own` of a namespace lack a part. */
export const unwritten = (
  wishes: Wishes,
  own: readonly Seen[],
  namespace: string,
): readonly string[] =>
  groupsFor([namespace]).flatMap((group) => {
    const isWritten = writtenIn(own, group);
    return idsAbout(wishes, group, false).filter((id) => !wishes.get(id)!.claims.every(isWritten));
  });
