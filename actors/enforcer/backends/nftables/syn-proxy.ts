/**
 * Handshakes under a flood of forged SYNs. The kernel's SYN proxy answers each SYN with a cookie and keeps no state; only a
 * client that returns the cookie gets a connection to the service. This holds for services of this host: on a gateway the
 * packets of one connection may take several ways, and the proxy needs to see all of them. Pure.
 *
 * The proxy's usual setup forbids conntrack to take up a connection in its middle, for the whole host. These rules do without:
 * the ACK that ends a proxied handshake is new to conntrack, and goes to the proxy by that.
 *
 * The proxy reaches the service over the loopback device, where firewalls accept everything. So it answers a SYN only after the
 * filters of others have let it pass. It takes the ACK before them, because many drop a new connection that begins without a SYN.
 */

import { TCP } from '#proto/ip.ts';
import { type FailsafePorts, portList } from '../../guardrails/failsafe-ports.ts';
import type { Family } from '../firewall-rules.ts';
import { ADDRESSES_MAX } from '../policy-effects.ts';
import { ACK_MEMORY_S, type ProxyOptions, SEGMENT_BYTES } from '../proxy-options.ts';
import { exemptSetOf, type SetSpec } from '../set-elements.ts';
import { countStranger, isStranger } from './clients.ts';
import { addressField, addressType, FAMILIES, matchOf, OURS } from './table.ts';

export const PROXY_CHAIN = 'proxy';
/** The late chain runs after foreign filter chains, including the table `security`, which has priority 150 in iptables-nft. */
const LATE_PRIORITY = 200;
const IS_SYN = 'tcp flags & (fin | syn | rst | ack) == syn';
const IS_ACK = 'tcp flags & (syn | rst | ack) == ack';
/** The status of a connection whose sequence numbers conntrack adjusts, as it does for the proxy. nft 1.0.6 has no name for it. */
const IS_ADJUSTED = 'ct status 0x40';
/**
 * The proxy's ACK to a local service echoes a wrong timestamp. Recent kernels reject such an ACK, and the service then gets its connection
 * only with the client's first data or a second later. An echo of 0 is not checked.
 */
const CLEAR_ECHO = `iif lo ${IS_ADJUSTED} ${IS_ACK} tcp option timestamp tsecr set 0`;
/** The proxy offers the segments of Ethernet, which may not fit into the host's link. Only the proxy answers a SYN without a window. */
const FIT_SEGMENTS =
  'tcp flags & (syn | rst | ack) == syn | ack tcp window 0 tcp option maxseg size set rt mtu';
const SKIP_DIVERTED = `${IS_SYN} fib daddr type != local socket transparent 1 accept`;

/** The connections whose ACKs the proxy has got. The name is that of a meter, so that the agent ignores the elements. */
const acksOf = (family: Family): string => `m_acks${family}`;
const connectionOf = (family: Family): string =>
  `${addressField(family, 'saddr')} . tcp sport . ${addressField(family, 'daddr')} . tcp dport`;
const endType = (family: Family): string => `${addressType(family)} . inet_service`;

const declareAcks = (table: string, family: Family): string =>
  `add set ${table} ${acksOf(family)} { type ${endType(family)} . ${endType(family)}; ` +
  `size ${ADDRESSES_MAX}; flags dynamic,timeout; timeout ${ACK_MEMORY_S}s; }`;

/** A client may use a port again, and the ACK of its new handshake must reach the proxy. */
const forgetAck = (family: Family): string =>
  `delete @${acksOf(family)} { ${connectionOf(family)} }`;

const statement = (family: Family, { windowScale }: ProxyOptions): string => {
  const scale = windowScale === undefined ? '' : ` wscale ${windowScale}`;
  return `synproxy mss ${SEGMENT_BYTES[family]}${scale} timestamp sack-perm`;
};

/**
 * Selects the inbound limits that name a protocol. Other limits are not proxied, because they may concern traffic other than TCP. A set
 * that is for another protocol is left out: nft would take its rules, but could not load them again from a saved ruleset.
 */
const isProxied = ({ direction, effect, shape, protocol = TCP }: SetSpec): boolean =>
  direction === 'in' &&
  effect.action === 'rate_limit' &&
  !effect.dryRun &&
  shape.startsWith('p') &&
  protocol === TCP;

/** A script that tests whether the kernel has the SYN proxy. nft only checks it and does not apply it. */
export const proxyProbe = (options: ProxyOptions): string =>
  [
    `add table ${OURS}_probe`,
    `add chain ${OURS}_probe input { type filter hook input priority 0; }`,
    `add rule ${OURS}_probe input tcp dport 1 ct state invalid,untracked ${statement(4, options)}`,
    `add rule ${OURS}_probe input ${CLEAR_ECHO}`,
    `add chain ${OURS}_probe output { type filter hook output priority 0; }`,
    ...(options.fitsSegments ? [`add rule ${OURS}_probe output ${FIT_SEGMENTS}`] : []),
    ...(options.skipsDiverted ? [`add rule ${OURS}_probe input ${SKIP_DIVERTED}`] : []),
    declareAcks(`${OURS}_probe`, 4),
    `add rule ${OURS}_probe input ${forgetAck(4)}`,
  ].join('\n');

/**
 * The proxy's chain must be declared before the rule that jumps to it. No packet reaches the second chain. The kernel translates the
 * timestamps of proxied connections only while some rule names the proxy, and those connections outlast their limit.
 */
export const proxyChains = (options: ProxyOptions): readonly string[] => [
  `add chain ${OURS} ${PROXY_CHAIN}`,
  `add chain ${OURS} keep_proxy`,
  `add rule ${OURS} keep_proxy ${IS_SYN} ${statement(4, options)}`,
];

export const proxyRules = (
  sets: readonly SetSpec[],
  failsafe: readonly FailsafePorts[],
  options: ProxyOptions,
): readonly string[] => {
  const proxied = sets.filter(isProxied);
  if (proxied.length === 0) return [];
  const late = `add rule ${OURS} late`;
  const early = `add rule ${OURS} ${PROXY_CHAIN}`;
  const open = portList(failsafe, 'tcp', '-').join(', ');
  return [
    `add chain ${OURS} late { type filter hook input priority ${LATE_PRIORITY}; policy accept; }`,
    ...(options.fitsSegments ? [`insert rule ${OURS} output oif != lo ${FIT_SEGMENTS}`] : []),
    `${late} ${CLEAR_ECHO}`,
    `${late} iif lo accept`,
    ...(open === '' ? [] : [`${late} tcp dport { ${open} } accept`]),
    ...(options.skipsDiverted ? [`${late} ${SKIP_DIVERTED}`] : []),
    // The proxy cannot carry a connection whose destination is translated, or one that is not tracked.
    ...[early, late].map((chain) => `${chain} ct status dnat return`),
    ...FAMILIES.flatMap((family) => [
      declareAcks(OURS, family),
      `${early} ct state new ${IS_ACK} ${connectionOf(family)} @${acksOf(family)} return`,
    ]),
    ...proxied.flatMap((set) => {
      const { family } = set;
      const isLimited = matchOf(set, 'daddr');
      const proxy = `${isLimited} ${statement(family, options)}`;
      const isAttack = `${isLimited} ${isStranger(family, exemptSetOf(sets, family))}`;
      const newSyn = `${late} ct state new ${IS_SYN} ${isStranger(family)}`;
      return [
        `${newSyn} ${isLimited} ${forgetAck(family)}`,
        `${newSyn} ${proxy}`,
        // The proxy drops an ACK without a cookie before it meets the limit, which would then seem idle during a flood of them.
        `${early} ct state new,invalid ${IS_ACK} ${isAttack} ${countStranger(family, 'daddr')}`,
        // This is a rule of its own, because a full set ends the rule.
        `${early} ct state new ${IS_ACK} ${isLimited} add @${acksOf(family)} { ${connectionOf(family)} }`,
        // Another connection may have made the client known since its SYN was answered.
        `${early} ct state new,invalid ${IS_ACK} ${proxy}`,
      ];
    }),
  ];
};
