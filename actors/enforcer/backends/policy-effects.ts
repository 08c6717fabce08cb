/**
 * What each policy does to the clients of a host: how many packets it stopped of clients that were there before the attack,
 * and whether a limit still has anything to limit. Computed from what the firewall counts for each address. Pure but for its
 * memory.
 */
import { type Address, type Cidr, contains, formatIp, isV4, parseIp } from '#proto/ip.ts';
import { type PolicyRule, targetNetworks } from '#proto/policy.ts';
import { ruleInForce } from '../policies/registry.ts';
import type { PolicyEffect } from './backend.ts';
import { type Counts, counterGrowth } from './counter-growth.ts';
import type { Contents } from './set-elements.ts';

/** What the firewall has counted, by address. A counter begins at 0 again when its address was quiet for an hour. */
export type Observed = {
  /** Addresses that recently completed a TCP handshake. */
  readonly clients: Contents;
  /** Addresses that send datagrams which no limit meters. */
  readonly talkers: Contents;
  /** Packets from addresses in `clients` that policies stopped. */
  readonly hits: Counts;
  /** Packets from senders that are not in `clients`, by limited address. For a translated destination the key may be `before . after`. */
  readonly strangers: Counts;
};

export const NOTHING_OBSERVED: Observed = {
  clients: new Map(),
  talkers: new Map(),
  hits: new Map(),
  strangers: new Map(),
};

/** Attackers complete handshakes too, so a client predates an attack only if it was known this long before the policy's commit. */
export const KNOWN_BEFORE_MS = 300_000;
/** A full set accepts no new address until others expire. The agent reads all addresses at each reconciliation. */
export const ADDRESSES_MAX = 16_384;
const MS_PER_S = 1000;
/** An address has this many bits, whatever its family. */
const ADDRESS_BITS = 128;

/** When each client was first seen, Unix ms. */
export type ClientsSince = ReadonlyMap<string, number>;

/** Carries the ages of clients over a restart of the agent. */
export type ClientMemory = {
  readonly recall: () => ClientsSince;
  readonly keep: (clients: ClientsSince) => void;
};

export const NO_MEMORY: ClientMemory = { recall: () => new Map(), keep: () => {} };

/** The fields of an entry that this module needs. */
export type PolicyFacts = {
  readonly id: string;
  readonly rule: PolicyRule;
  readonly committedMs: number;
  /** The counts from before this agent was restarted. */
  readonly knownPackets?: number;
  readonly collateralPackets?: number;
  readonly isReleased?: boolean;
};

type Policy = {
  readonly networks: readonly Cidr[];
  readonly isLimit: boolean;
  /** How much it stops of what its targets send. Hits are counted by sender, whichever policy stopped the packet. */
  readonly stops: 'nothing' | 'some' | 'everything';
  readonly committedMs: number;
  readonly sinceMs: number;
  effect: PolicyEffect;
};

type Counted = {
  readonly address: Address;
  readonly packets: number;
  readonly sinceMs: number;
  /** Looked up for the first limit on the address only, because there may be thousands of blocks. */
  isBlocked?: boolean;
  /** Whether a policy stopped packets of the address at the last reading. It is looked up once as well. */
  wasStopped?: boolean;
};

/** Packets that count for the limits on any of these addresses. */
type Metered = { readonly addresses: readonly Address[]; readonly packets: number };

const sum = (counts: readonly (Counted | Metered)[]): number =>
  counts.reduce((total, { packets }) => total + packets, 0);

const stopsOf = ({ action, target, guardrails }: PolicyRule): Policy['stops'] => {
  const { direction, protocols = [], ports = [] } = target;
  if (action === 'allow' || guardrails.dry_run === true || direction === 'egress') return 'nothing';
  return action === 'rate_limit' || protocols.length + ports.length > 0 ? 'some' : 'everything';
};

const covers = ({ networks }: Policy, address: Address): boolean =>
  networks.some((one) => contains(one, address));

/** A block of a single address hits it on purpose, because its evidence cannot be forged. Every other hit is collateral damage. */
const isMeant = ({ isLimit, networks }: Policy, address: Address): boolean =>
  !isLimit && networks.some((one) => one.bits === ADDRESS_BITS && contains(one, address));

/** Returns a test for networks whose packets may go uncounted, because the firewall has no room for a counter that they need. */
const uncountedIn = (strangers: Counts): ((network: Cidr) => boolean) => {
  const [v4, v6] = [
    { addresses: 0, pairs: 0 },
    { addresses: 0, pairs: 0 },
  ];
  for (const key of strangers.keys()) {
    (key.includes(':') ? v6 : v4)[key.includes(' . ') ? 'pairs' : 'addresses']++;
  }
  return ({ address, bits }) => {
    const { addresses, pairs } = isV4(address) ? v4 : v6;
    // Pairs have a set of their own, and any address may need another pair, whatever counters it has.
    if (pairs >= ADDRESSES_MAX) return true;
    const hasCounter = bits === ADDRESS_BITS && strangers.has(formatIp(address));
    return addresses >= ADDRESSES_MAX && !hasCounter;
  };
};

/** `earlier` is given for a policy that has begun to stop packets since the last reading, and lists those that stopped any then. */
const effectOf = (
  policy: Policy,
  hits: readonly Counted[],
  strangers: readonly Metered[],
  seconds: number,
  blocks: readonly Policy[],
  earlier: readonly Policy[] | undefined,
): PolicyEffect => {
  const { effect, isLimit, stops, committedMs } = policy;
  const isTarget = (address: Address): boolean => covers(policy, address);
  const metered = (): number => sum(strangers.filter(({ addresses }) => addresses.some(isTarget)));
  // Blocks come first in the firewall, so no packet of a blocked address reaches a limit.
  const isReached = (hit: Counted): boolean => {
    if (!isLimit) return true;
    hit.isBlocked ??= blocks.some((block) => covers(block, hit.address));
    return !hit.isBlocked;
  };
  // The hits are those since the last reading, so another policy may have caused them before this one came.
  const mayBeOlder = (hit: Counted): boolean => {
    if (earlier === undefined) return false;
    hit.wasStopped ??= earlier.some((other) => covers(other, hit.address));
    return hit.wasStopped;
  };
  const stopped =
    stops === 'nothing'
      ? []
      : hits.filter((one) => isTarget(one.address) && isReached(one) && !mayBeOlder(one));
  const known = stopped.filter((one) => one.sinceMs <= committedMs - KNOWN_BEFORE_MS);
  const collateral = known.filter(({ address }) => !isMeant(policy, address));
  return {
    knownPackets: effect.knownPackets + sum(known),
    collateralPackets: effect.collateralPackets + sum(collateral),
    strangersPerS: isLimit && seconds > 0 ? metered() / seconds : effect.strangersPerS,
  };
};

const counted = (grown: Counts, clientSince: ClientsSince, atMs: number): readonly Counted[] =>
  [...grown].flatMap(([key, packets]) => {
    const address = parseIp(key);
    if (address === undefined) return [];
    return [{ address, packets, sinceMs: clientSince.get(key) ?? atMs }];
  });

const meteredIn = (grown: Counts): readonly Metered[] =>
  [...grown].map(([key, packets]) => ({
    addresses: key.split(' . ').flatMap((text) => parseIp(text) ?? []),
    packets,
  }));

const blocksAmong = (policies: ReadonlySet<Policy>): readonly Policy[] =>
  [...policies].filter(({ stops }) => stops === 'everything');

const notableEffects = (policies: ReadonlyMap<string, Policy>): ReadonlyMap<string, PolicyEffect> =>
  new Map(
    [...policies]
      .filter(([, { isLimit, effect }]) => isLimit || effect.knownPackets > 0)
      .map(([id, { effect }]) => [id, effect]),
  );

export const policyEffects = (memory: ClientMemory = NO_MEMORY) => {
  const policies = new Map<string, Policy>();
  let clientSince = memory.recall();
  const growth = counterGrowth();
  /** The policies that stopped packets at the last reading, by id. One that has ended since may have caused the next hits. */
  let lastStopping: ReadonlyMap<string, Policy> = new Map();

  return {
    /** Registers a policy that comes into force or is written again. */
    put: (facts: PolicyFacts, atMs: number): void => {
      const { id, rule, committedMs, knownPackets = 0, collateralPackets = 0 } = facts;
      const known = policies.get(id);
      policies.set(id, {
        networks: targetNetworks(rule.target),
        isLimit: rule.action === 'rate_limit',
        stops: stopsOf(ruleInForce(facts)),
        committedMs,
        sinceMs: known?.sinceMs ?? atMs,
        effect: known?.effect ?? { knownPackets, collateralPackets, strangersPerS: undefined },
      });
    },
    drop: (id: string): void => {
      policies.delete(id);
    },
    /** Forgets all policies but these. */
    keep: (ids: ReadonlySet<string>): void => {
      for (const id of policies.keys()) if (!ids.has(id)) policies.delete(id);
    },
    /** Forgets every client that is not among these, so that it is new when it returns. */
    keepClients: (clients: Contents): void => {
      clientSince = new Map([...clientSince].filter(([key]) => clients.has(key)));
      memory.keep(clientSince);
    },
    note: growth.note,
    /** Our rules are gone, so the traffic of the limits is unknown until they have been back for a while. */
    interrupt: (): void => {
      growth.interrupt();
      for (const one of policies.values()) one.effect = { ...one.effect, strangersPerS: undefined };
    },
    /** Updates the effects from the counters that were read at `atMs`. */
    observe: (observed: Observed, atMs: number): void => {
      const grown = growth.take(observed, atMs);
      clientSince = new Map(
        [...observed.clients.keys()].map((key) => [key, clientSince.get(key) ?? atMs]),
      );
      memory.keep(clientSince);
      const hits = counted(grown.hits, clientSince, atMs);
      const strangers = meteredIn(grown.strangers);
      const isUncounted = uncountedIn(observed.strangers);
      const before = [...lastStopping.values()];
      const blocks = blocksAmong(new Set([...before, ...policies.values()]));
      for (const [id, policy] of policies) {
        if (!policy.isLimit && hits.length === 0) continue;
        const seconds = (atMs - Math.max(policy.sinceMs, grown.sinceMs)) / MS_PER_S;
        const earlier = lastStopping.has(id) ? undefined : before;
        policy.effect = effectOf(policy, hits, strangers, seconds, blocks, earlier);
        if (policy.isLimit && policy.networks.some(isUncounted)) {
          policy.effect = { ...policy.effect, strangersPerS: Number.POSITIVE_INFINITY };
        }
      }
      lastStopping = new Map([...policies].filter(([, { stops }]) => stops !== 'nothing'));
    },
    /** Returns the effects of all limits, and of the policies that stopped packets from known clients. */
    effects: (): ReadonlyMap<string, PolicyEffect> => notableEffects(policies),
  };
};

export type PolicyEffects = ReturnType<typeof policyEffects>;
