/** Writes the scripts for `nft -f -`: either the whole table, or changes to the elements of its sets. Pure. */
import { type FailsafePorts, portList } from '../../guardrails/failsafe-ports.ts';
import { type Inspection, NO_PACKETS, PACKET_COUNTS } from '../backend.ts';
import type { Direction } from '../firewall-rules.ts';
import type { ProxyOptions } from '../proxy-options.ts';
import { type Contents, exemptSetOf, type SetChange, type SetSpec } from '../set-elements.ts';
import { TRACKING_COUNTS } from '../tracking-gaps.ts';
import {
  COUNTING_HITS,
  clientSets,
  countingChains,
  endingOf,
  LEARNING,
  LEARNING_UNTRACKED,
  NOTING_TALKERS,
  rememberClients,
} from './clients.ts';
import { limitRules } from './limits.ts';
import { PROXY_CHAIN, proxyChains, proxyRules } from './syn-proxy.ts';
import { addElements, destinationMatchesOf, matchOf, OURS, typeOf } from './table.ts';

/** Our chains run before foreign filter chains. A packet that we accept can still be dropped by those chains. */
const PRIORITY = 'filter - 10';
const MS_PER_S = 1000;

/**
 * The order in which policies are evaluated. Dry runs of drops come first, because a dropped packet reaches no further rule. Limits
 * come last, and packets of established connections never reach them.
 */
const BLOCKING = ['dry', 'drop', 'reject'] as const;
const LIMITING = ['watch', 'limit'] as const;
const STAGES = [...BLOCKING, ...LIMITING] as const;

const declare = (set: SetSpec): string =>
  `add set ${OURS} ${set.name} { type ${typeOf(set)}; flags ${set.ranged ? 'interval,' : ''}timeout; }`;

const blockingRules = (set: SetSpec): readonly string[] => {
  const stage = set.effect.dryRun ? 'dry' : set.effect.action;
  const end = stage === 'dry' ? 'counter name dry_run' : `goto ${endingOf(set.direction, stage)}`;
  const matches = set.direction === 'in' ? [matchOf(set, 'saddr')] : destinationMatchesOf(set);
  return matches.map((match) => `add rule ${OURS} ${set.direction}_${stage} ${match} ${end}`);
};

/** Rejecting needs a kernel module of its own, so these rules are written only for a policy that needs them. */
const REJECTING: readonly string[] = [
  `add rule ${OURS} do_reject meta l4proto tcp reject with tcp reset`,
  `add rule ${OURS} do_reject reject with icmpx type admin-prohibited`,
  // A policy for both directions would stop its own rejections. The kernel marks them as related to the rejected packet.
  ...['tcp flags & rst == rst', 'icmp type 3 icmp code 13', 'icmpv6 type 1 icmpv6 code 1'].map(
    (rejection) => `insert rule ${OURS} output ct state related ${rejection} accept`,
  ),
];

const rulesOf = (set: SetSpec, all: readonly SetSpec[]): readonly string[] => {
  const { action, dryRun } = set.effect;
  if (action === 'allow') return [];
  if (action === 'reject' && !dryRun) return [...REJECTING, ...blockingRules(set)];
  return action === 'rate_limit'
    ? limitRules(set, exemptSetOf(all, set.family))
    : blockingRules(set);
};

/** Conntrack takes a series of pings for a connection as soon as one is answered, so its requests must still meet the limits. */
const ESTABLISHED: readonly string[] = [
  'ct state established meta l4proto != { 1, 58 } accept',
  'ct state established ct direction reply accept',
  'ct state related accept',
];

const IS_ASTRAY = 'ct state invalid tcp flags & (fin | syn | rst | ack) == ack';

const hookRules = (
  hook: 'input' | 'forward' | 'output',
  failsafe: readonly FailsafePorts[],
  isProxied: boolean,
): readonly string[] => {
  const chain = `${OURS} ${hook}`;
  const rules: string[] = [];
  if (hook === 'forward') {
    // Neighbour discovery across a bridge passes this hook. A routed packet has a lower hop limit by now, so policies still stop it.
    rules.push('icmpv6 type { 133-136 } ip6 hoplimit 255 accept');
  } else {
    rules.push(hook === 'input' ? 'iif lo accept' : 'oif lo accept');
    // Without neighbour discovery a whole IPv6 link would be cut off, not one host.
    rules.push('icmpv6 type { 133-136 } accept');
    for (const protocol of ['tcp', 'udp'] as const) {
      const ports = portList(failsafe, protocol, '-').join(', ');
      if (ports === '') continue;
      rules.push(`${protocol} dport { ${ports} } accept`);
      // This lets the replies of our own services out. Inbound there is no such rule, because a sender can choose any source port.
      if (hook === 'output') rules.push(`${protocol} sport { ${ports} } accept`);
    }
  }
  const directions: Direction[] = hook === 'forward' ? ['in', 'out'] : [];
  if (hook === 'input') directions.push('in');
  if (hook === 'output') directions.push('out');
  const jumps = (stages: readonly string[]): readonly string[] =>
    stages.flatMap((stage) => directions.map((one) => `jump ${one}_${stage}`));
  rules.push(...jumps(BLOCKING));
  if (hook !== 'output') rules.push(...LEARNING);
  if (hook === 'forward') rules.push('ct state established,related counter name forwarded_known');
  rules.push(...ESTABLISHED);
  if (hook === 'forward') rules.push(`${IS_ASTRAY} counter name forwarded_astray`);
  if (hook === 'output') rules.push(...LEARNING_UNTRACKED);
  if (hook === 'input' && isProxied) rules.push(`jump ${PROXY_CHAIN}`);
  rules.push(...jumps(LIMITING));
  return rules.map((rule) => `add rule ${chain} ${rule}`);
};

export type TableParts = {
  readonly failsafe: readonly FailsafePorts[];
  /** The initial values of the packet counters. */
  readonly packets: Inspection['packets'];
  /** Clients that the table knew before it was written anew. */
  readonly clients: Contents;
  /** TCP options that the kernel's SYN proxy offers to clients; undefined where the kernel has no such proxy. */
  readonly proxyOptions: ProxyOptions | undefined;
};

/** The table without any policy. */
const skeleton = ({ failsafe, packets, proxyOptions }: TableParts): string[] => {
  const hooks = ['input', 'forward', 'output'] as const;
  const chains = (['in', 'out'] as const).flatMap((one) =>
    STAGES.map((stage) => `${one}_${stage}`),
  );
  return [
    `add table ${OURS}`,
    ...PACKET_COUNTS.map(
      (name) => `add counter ${OURS} ${counterOf(name)} { packets ${packets[name]} bytes 0; }`,
    ),
    ...TRACKING_COUNTS.map((name) => `add counter ${OURS} ${name}`),
    ...clientSets(),
    ...countingChains(),
    ...(proxyOptions === undefined ? [] : proxyChains(proxyOptions)),
    ...chains.map((name) => `add chain ${OURS} ${name}`),
    ...['drop', 'reject', 'limit'].flatMap((stage) => [
      `add chain ${OURS} do_${stage}`,
      `add chain ${OURS} do_in_${stage}`,
      ...[...COUNTING_HITS, `goto do_${stage}`].map(
        (rule) => `add rule ${OURS} do_in_${stage} ${rule}`,
      ),
    ]),
    // A victim behind a gateway is a known client, and answers forged packets with resets. Their loss must not count as harm.
    `insert rule ${OURS} do_in_limit tcp flags & rst == rst goto do_limit`,
    `insert rule ${OURS} do_in_limit ct state untracked meta l4proto != 58 counter name untracked_drops`,
    `add rule ${OURS} do_drop counter name dropped drop`,
    `add rule ${OURS} do_limit counter name limited drop`,
    `add rule ${OURS} do_reject counter name rejected`,
    ...hooks.flatMap((hook) => [
      `add chain ${OURS} ${hook} { type filter hook ${hook} priority ${PRIORITY}; policy accept; }`,
      ...hookRules(hook, failsafe, proxyOptions !== undefined),
    ]),
  ];
};

/** Our counters, whose names must not be keywords of nft. */
export const counterOf = (name: (typeof PACKET_COUNTS)[number]): string =>
  ({ drop: 'dropped', reject: 'rejected', rate_limit: 'limited', dry_run: 'dry_run' })[name];

/**
 * Changes elements of the present table. The kernel cannot change the timeout of an element, nor delete one that expired a moment
 * ago. So an old element is first added, which does nothing if it is there, then deleted, then added with its new timeout.
 *
 * A range that others replace is only deleted, because nft refuses to add overlapping ranges in one script, even with a deletion in
 * between. If that range has just expired, the script fails and the table is written anew.
 */
export const changeScript = (changes: readonly SetChange[], atMs: number): string =>
  changes
    .flatMap(({ set, gone, fresh }) => {
      const old = gone.map((key) => ({ key, expiresMs: atMs + MS_PER_S }));
      const mayOverlap = set.ranged && fresh.length > 0;
      return [
        ...(gone.length === 0 || mayOverlap ? [] : [addElements(set.name, old, atMs)]),
        ...(gone.length === 0 ? [] : [`delete element ${OURS} ${set.name} { ${gone.join(', ')} }`]),
        ...(fresh.length === 0 ? [] : [addElements(set.name, fresh, atMs)]),
      ];
    })
    .join('\n');

/** Replaces our table and nothing else. It is one transaction, so no packet passes while the table is missing. */
export const tableScript = (
  sets: readonly SetChange[],
  parts: TableParts,
  atMs: number,
): string => {
  const specs = sets.map(({ set }) => set);
  const { proxyOptions, failsafe, clients } = parts;
  return [
    removalScript,
    ...skeleton(parts),
    ...rememberClients(
      [...clients].map(([key, expiresMs]) => ({ key, expiresMs })),
      atMs,
    ),
    ...specs.map(declare),
    // Rejections share their chain, and so do limits of one kind. Its rules are written once.
    ...new Set(specs.flatMap((set) => rulesOf(set, specs))),
    ...(proxyOptions === undefined ? [] : proxyRules(specs, failsafe, proxyOptions)),
    ...NOTING_TALKERS.map((rule) => `add rule ${OURS} in_limit ${rule}`),
    ...sets
      .filter((one) => one.fresh.length > 0)
      .map((one) => addElements(one.set.name, one.fresh, atMs)),
  ].join('\n');
};

/** Writes a table with another name and only this set. nft checks the script without applying it. */
export const trialScript = (set: SetSpec): string =>
  tableScript(
    [{ set, gone: [], fresh: [] }],
    { failsafe: [], packets: NO_PACKETS, clients: new Map(), proxyOptions: undefined },
    0,
  ).replaceAll(OURS, `${OURS}_probe`);

/** The table is added first, because deleting a missing table fails, while adding an existing table does not. */
export const removalScript = `add table ${OURS}\ndelete table ${OURS}`;
