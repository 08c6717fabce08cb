/** Writes the scripts for `iptables-restore --noflush`. Pure. */

import { UDP } from '#proto/ip.ts';
import { type FailsafePorts, portList } from '../../guardrails/failsafe-ports.ts';
import { type Family, rateOf } from '../firewall-rules.ts';
import { ADDRESSES_MAX } from '../policy-effects.ts';
import type { ProxyOptions } from '../proxy-options.ts';
import { exemptSetOf, type SetSpec } from '../set-elements.ts';
import {
  countFor,
  hitsOf,
  isClient,
  isStranger,
  learningRule,
  strangersOf,
  talkerRule,
  unlessExempt,
  untrackedLearningRule,
} from './clients.ts';
import { idleS, type Meter, meterOf } from './set-scripts.ts';
import { FIT_SEGMENTS, isProxied, proxyRules, proxyTrial } from './syn-proxy.ts';

export const CHAIN = 'CYBERMESH';
export const HOOKS = ['INPUT', 'FORWARD', 'OUTPUT'] as const;
type Hook = (typeof HOOKS)[number];

export type Table = 'filter' | 'security';

const STOPPING = ['DROP', 'REJECT', 'LIMIT'] as const;
const STAGES = ['DRY', ...STOPPING] as const;
/** UDP services whose responses are much larger than their requests. One rule can name at most 15 ports. */
const REFLECTOR_PORTS = '17,19,53,69,111,123,137,161,389,520,1900,3283,3702,5353,11211';
type Stage = (typeof STAGES)[number];
const MS_PER_S = 1000;
/**
 * The capacity of one hashlimit table. hashlimit removes expired addresses only once a second, so its table must be larger than the
 * set of its limit.
 */
const METERS_MAX = 4 * ADDRESSES_MAX;
/** ICMPv6 types of neighbour discovery. Dropping them would cut off a whole link, not one host. */
const DISCOVERY = [133, 134, 135, 136];

export const CHAINS: readonly string[] = [
  ...HOOKS.map((hook) => `${CHAIN}-${hook}`),
  `${CHAIN}-IN`,
  `${CHAIN}-OUT`,
  `${CHAIN}-IN-LIMIT`,
  `${CHAIN}-OUT-LIMIT`,
  ...STAGES.map((stage) => `${CHAIN}-DO-${stage}`),
  ...STOPPING.map((stage) => `${CHAIN}-DO-IN-${stage}`),
  `${CHAIN}-PROXY`,
  `${CHAIN}-KEEP-PROXY`,
];

/** Returns undefined for a set of exempt addresses, because no action is taken on their packets. */
const stageOf = ({ effect }: SetSpec): Stage | undefined => {
  if (effect.action === 'allow') return undefined;
  if (effect.dryRun) return 'DRY';
  return ({ drop: 'DROP', reject: 'REJECT', rate_limit: 'LIMIT' } as const)[effect.action];
};

/** Hits are charged to the policies on their sender, so only inbound sets go through a chain that counts them. */
const endingOf = (set: SetSpec): string =>
  `${CHAIN}-DO-${set.direction === 'in' && !set.effect.dryRun ? 'IN-' : ''}${stageOf(set)}`;

/** Matches packets whose source or destination is in the set, with protocol and port where its elements have them. */
const matchOf = ({ name, shape }: SetSpec, side: 'src' | 'dst'): string => {
  const protocol = shape.startsWith('p') && shape !== 'port' ? `-p ${shape.slice(1)} ` : '';
  return `${protocol}-m set --match-set ${name} ${shape === 'port' ? `${side},dst` : side}`;
};

/**
 * Every address has its own token bucket. hashlimit drops the packets of an address for which it has no room, so it only gets the
 * addresses in the meter's set. Addresses that do not fit into that set are not limited.
 */
const limitOf = (set: SetSpec, match: string, side: 'src' | 'dst', meter: Meter): string[] => {
  const { effect } = set;
  const { rate, unit } = rateOf(effect);
  const name = meterOf(set, meter);
  const limit =
    `-m hashlimit --hashlimit-above ${rate}/${unit} --hashlimit-burst ${effect.packets}` +
    ` --hashlimit-mode ${side}ip --hashlimit-name ${name} --hashlimit-htable-size ${ADDRESSES_MAX}` +
    ` --hashlimit-htable-expire ${idleS(set) * MS_PER_S} --hashlimit-htable-max ${METERS_MAX}`;
  return [
    `${match} -j SET --add-set ${name} ${side} --exist --timeout ${idleS(set)}`,
    `${match} -m set --match-set ${name} ${side} ${limit} -j ${endingOf(set)}`,
  ];
};

/** Limits what the target itself sends or, for an outbound limit, what is sent to it. */
const ownRules = (set: SetSpec): readonly string[] => {
  const { direction, family } = set;
  const own = direction === 'in' ? 'src' : 'dst';
  const match = matchOf(set, own);
  const rules = [countFor(strangersOf(family), own, match), ...limitOf(set, match, own, 'own')];
  const chain = `${CHAIN}-${direction === 'in' ? 'IN' : 'OUT'}-LIMIT`;
  return rules.map((rule) => `-A ${chain} ${rule}`);
};

/**
 * An inbound limit does not say whether its target is an attacker or the victim of packets with forged sources, so it also has rules
 * for a victim. They skip sources in the set `exempt`.
 */
const victimRules = (set: SetSpec, exempt: SetSpec | undefined): readonly string[] => {
  const { direction, effect, family } = set;
  if (effect.action !== 'rate_limit' || direction !== 'in') return [];
  const victim = `${isStranger(family)} ${matchOf(set, 'dst')}${unlessExempt(exempt)}`;
  const unasked =
    `-m conntrack --ctstate NEW,INVALID -m multiport --sports ${REFLECTOR_PORTS}` +
    ` -m multiport ! --dports ${REFLECTOR_PORTS}`;
  // Packets are counted before any is dropped. Otherwise the limit would seem idle during a reflection flood.
  const rules = [countFor(strangersOf(family), 'dst', victim)];
  if (set.shape === 'net' || set.shape === 'port' || set.shape === `p${UDP}`) {
    const match = set.shape === `p${UDP}` ? victim : `-p udp ${victim}`;
    rules.push(`${match} ${unasked} -j ${endingOf(set)}`);
  }
  rules.push(...limitOf(set, victim, 'src', 'victim'));
  if (!effect.dryRun) rules.push(`${victim} -j RETURN`);
  return rules.map((rule) => `-A ${CHAIN}-IN-LIMIT ${rule}`);
};

/**
 * Matches packets from an exempt address to a limited victim. They leave our chains before the limits, so a gateway does not count
 * them against the outbound half of a two-way limit either.
 */
const exemptMatches = (sets: readonly SetSpec[], exempt: SetSpec | undefined): readonly string[] =>
  exempt === undefined
    ? []
    : sets
        .filter((set) => set.direction === 'in' && stageOf(set) === 'LIMIT')
        .map((set) => `${matchOf(set, 'dst')} ${matchOf(exempt, 'src')}`);

const setRules = (set: SetSpec): readonly string[] => {
  if (set.effect.action === 'rate_limit') return ownRules(set);
  const [chain, side] =
    set.direction === 'in' ? (['IN', 'src'] as const) : (['OUT', 'dst'] as const);
  return [`-A ${CHAIN}-${chain} ${matchOf(set, side)} -j ${endingOf(set)}`];
};

/** Conntrack takes a series of pings for a connection as soon as one is answered, so its requests must still meet the limits. */
const establishedMatches = (family: Family): readonly string[] => [
  `! -p ${family === 4 ? 'icmp' : 'icmpv6'} -m conntrack --ctstate ESTABLISHED`,
  '-m conntrack --ctstate ESTABLISHED --ctdir REPLY',
  '-m conntrack --ctstate RELATED',
];

const hookRules = (
  hook: Hook,
  family: Family,
  { failsafe, proxyOptions }: RuleOptions,
  passing: readonly string[],
): readonly string[] => {
  const chain = `-A ${CHAIN}-${hook}`;
  const established = establishedMatches(family).map((match) => `${chain} ${match} -j RETURN`);
  const learning = `${chain} ${learningRule(family)}`;
  const passes = passing.map((match) => `${chain} ${match} -j RETURN`);
  const discovery = family === 6 ? DISCOVERY.map((type) => `-p icmpv6 --icmpv6-type ${type}`) : [];
  if (hook === 'FORWARD') {
    const jumps = ['IN', 'OUT'].map((one) => `${chain} -j ${CHAIN}-${one}`);
    // Neighbour discovery across a bridge passes this hook. A routed packet has a lower hop limit by now, so policies still stop it.
    const bridged = discovery.map((match) => `${chain} ${match} -m hl --hl-eq 255 -j RETURN`);
    const limits = jumps.map((jump) => `${jump}-LIMIT`);
    // This rule has no target. It only counts.
    const astray = `${chain} -p tcp --tcp-flags FIN,SYN,RST,ACK ACK -m conntrack --ctstate INVALID`;
    return [...bridged, ...jumps, learning, ...established, astray, ...passes, ...limits];
  }
  const inward = hook === 'INPUT';
  const rules = [`${chain} ${inward ? '-i' : '-o'} lo -j RETURN`];
  rules.push(...discovery.map((match) => `${chain} ${match} -j RETURN`));
  for (const protocol of ['tcp', 'udp'] as const) {
    for (const ports of portList(failsafe, protocol, ':')) {
      rules.push(`${chain} -p ${protocol} --dport ${ports} -j RETURN`);
      // This lets the replies of our own services out. Inbound there is no such rule, because a sender can choose any source port.
      if (!inward) rules.push(`${chain} -p ${protocol} --sport ${ports} -j RETURN`);
    }
  }
  const jump = `${chain} -j ${CHAIN}-${inward ? 'IN' : 'OUT'}`;
  rules.push(jump, ...(inward ? [learning] : []), ...established);
  if (!inward) rules.push(`${chain} ${untrackedLearningRule(family)}`);
  if (inward && proxyOptions !== undefined) rules.push(`${chain} -p tcp -j ${CHAIN}-PROXY`);
  rules.push(...(inward ? passes : []), `${jump}-LIMIT`);
  return rules;
};

/** Rejecting needs a kernel module of its own, so these rules are written only for a policy that needs them. */
const rejectRules = (family: Family, sets: readonly SetSpec[]): readonly string[] => {
  if (!sets.some((set) => stageOf(set) === 'REJECT')) return [];
  const answer = family === 4 ? 'icmp-admin-prohibited' : 'icmp6-adm-prohibited';
  const icmp = family === 4 ? '-p icmp --icmp-type 3/13' : '-p icmpv6 --icmpv6-type 1/1';
  return [
    `-A ${CHAIN}-DO-REJECT -p tcp -j REJECT --reject-with tcp-reset`,
    `-A ${CHAIN}-DO-REJECT -j REJECT --reject-with ${answer}`,
    // A policy for both directions would stop its own rejections. The kernel marks them as related to the rejected packet.
    ...['-p tcp --tcp-flags RST RST', icmp].map(
      (rejection) => `-A ${CHAIN}-OUTPUT ${rejection} -m conntrack --ctstate RELATED -j RETURN`,
    ),
  ];
};

const endings = (family: Family, sets: readonly SetSpec[]): readonly string[] => [
  // This rule has no target. It only counts.
  `-A ${CHAIN}-DO-IN-LIMIT ! -p icmpv6 -m conntrack --ctstate UNTRACKED`,
  // A victim behind a gateway is a known client, and answers forged packets with resets. Their loss must not count as harm.
  `-A ${CHAIN}-DO-IN-LIMIT -p tcp --tcp-flags RST RST -j ${CHAIN}-DO-LIMIT`,
  ...STOPPING.flatMap((stage) => [
    `-A ${CHAIN}-DO-IN-${stage} ${countFor(hitsOf(family), 'src', isClient(family))}`,
    `-A ${CHAIN}-DO-IN-${stage} -j ${CHAIN}-DO-${stage}`,
  ]),
  `-A ${CHAIN}-DO-DRY -j RETURN`,
  `-A ${CHAIN}-DO-DROP -j DROP`,
  ...rejectRules(family, sets),
  `-A ${CHAIN}-DO-LIMIT -j DROP`,
];

/** Our chains in one table, and the jumps into them. */
type Standing = { readonly jumps: readonly string[]; readonly chains: readonly string[] };

export type RuleOptions = {
  readonly failsafe: readonly FailsafePorts[];
  /** Undefined where the kernel has no SYN proxy. */
  readonly proxyOptions: ProxyOptions | undefined;
};

/** The SYN proxy's rules in the table `filter`. */
const earlyProxyRules = (
  family: Family,
  sets: readonly SetSpec[],
  options: ProxyOptions,
): readonly string[] => [
  ...proxyRules(family, sets, options, { chain: `${CHAIN}-PROXY`, answersSyns: false }),
  ...(options.fitsSegments && sets.some(isProxied) ? [`-A ${CHAIN}-OUTPUT ${FIT_SEGMENTS}`] : []),
  // No packet reaches this rule. The kernel translates the timestamps of proxied connections only while some rule names the proxy.
  `-A ${CHAIN}-KEEP-PROXY ${proxyTrial(family, options)}`,
];

/**
 * Writes all of our chains anew, and the jumps into them before the rules of others, in one transaction for each address
 * family.
 */
export const rulesScript = (
  family: Family,
  sets: readonly SetSpec[],
  options: RuleOptions,
  { jumps, chains }: Standing,
): string => {
  // Another release may have left chains, and they would keep the sets that they refer to from being deleted.
  const stale = chains.filter((name) => !CHAINS.includes(name));
  const { proxyOptions } = options;
  const own = sets.filter((set) => set.family === family);
  const ordered = STAGES.flatMap((stage) => own.filter((set) => stageOf(set) === stage));
  const exempt = exemptSetOf(own, family);
  return [
    '*filter',
    ...[...CHAINS, ...stale].map((name) => `:${name} - [0:0]`),
    ...stale.map((name) => `-X ${name}`),
    ...endings(family, own),
    ...ordered.flatMap(setRules),
    // These come last, because a packet that passes the limit on a victim leaves the chain.
    ...ordered.flatMap((set) => victimRules(set, exempt)),
    `-A ${CHAIN}-IN-LIMIT ${talkerRule(family)}`,
    ...(proxyOptions === undefined ? [] : earlyProxyRules(family, own, proxyOptions)),
    ...HOOKS.flatMap((hook) => hookRules(hook, family, options, exemptMatches(own, exempt))),
    ...jumps.map((jump) => jump.replace(/^-A/, '-D')),
    ...HOOKS.map((hook) => `-I ${hook} 1 -j ${CHAIN}-${hook}`),
    'COMMIT\n',
  ].join('\n');
};

/**
 * Writes the part of the SYN proxy that runs after foreign filter rules, or removes it if no limit needs it. This part also completes
 * handshakes, so that clients can still connect after the table `filter` has been flushed.
 */
export const lateScript = (
  family: Family,
  sets: readonly SetSpec[],
  { failsafe, proxyOptions }: RuleOptions,
  standing: Standing,
): string => {
  const chain = `${CHAIN}-PROXY`;
  const own = sets.filter((set) => set.family === family);
  const proxy = { chain, answersSyns: true };
  const rules = proxyOptions === undefined ? [] : proxyRules(family, own, proxyOptions, proxy);
  if (rules.length === 0) return removalScript('security', standing);
  const passing = [
    '-i lo',
    '-m conntrack --ctstate ESTABLISHED,RELATED',
    ...portList(failsafe, 'tcp', ':').map((ports) => `-p tcp --dport ${ports}`),
  ];
  return [
    '*security',
    `:${chain} - [0:0]`,
    ...passing.map((match) => `-A ${chain} ${match} -j RETURN`),
    ...rules,
    ...standing.jumps.map((jump) => jump.replace(/^-A/, '-D')),
    `-A INPUT -p tcp -j ${chain}`,
    'COMMIT\n',
  ].join('\n');
};

export const TRIAL_CHAIN = `${CHAIN}-TRIAL`;

/** The rules of a set, without their chains. They jump nowhere, because our other chains may be missing. */
export const setTrial = (set: SetSpec): readonly string[] =>
  [...setRules(set), ...victimRules(set, undefined), ...rejectRules(set.family, [set])].map(
    (rule) => rule.replace(/^-A \S+ /, '').replace(/-j \S+-DO-\S+$/, '-j RETURN'),
  );

/** Writes rules into a chain that no packet reaches. */
export const trialChainScript = (table: Table, rules: readonly string[]): string =>
  [
    `*${table}`,
    `:${TRIAL_CHAIN} - [0:0]`,
    ...rules.map((rule) => `-A ${TRIAL_CHAIN} ${rule}`),
    'COMMIT\n',
  ].join('\n');

/** Tests whether iptables accepts a rule. The same transaction deletes it, so the kernel may never see it. */
export const trialScript = (rule: string): string =>
  [
    '*filter',
    `:${TRIAL_CHAIN} - [0:0]`,
    `-A ${TRIAL_CHAIN} ${rule}`,
    `-F ${TRIAL_CHAIN}`,
    `-X ${TRIAL_CHAIN}`,
    'COMMIT\n',
  ].join('\n');

/** Removes our jumps and chains. A table that has none is not touched. */
export const removalScript = (table: Table, { jumps, chains }: Standing): string => {
  if (chains.length === 0) return '';
  return [
    `*${table}`,
    ...jumps.map((jump) => jump.replace(/^-A/, '-D')),
    // A declaration empties a chain. Once all are empty none refers to another, and each can be deleted.
    ...chains.map((name) => `:${name} - [0:0]`),
    ...chains.map((name) => `-X ${name}`),
    'COMMIT\n',
  ].join('\n');
};
