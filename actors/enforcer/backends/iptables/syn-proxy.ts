/**
 * Handshakes under a flood of forged SYNs, as in the nftables backend: the kernel's SYN proxy answers each SYN with a cookie and
 * keeps no state, and only a client that returns the cookie gets a connection to the service. Pure.
 *
 * Usually a rule in the table `raw` keeps such SYNs out of connection tracking. It is not needed: the proxy takes each
 * packet away before conntrack keeps an entry for it.
 *
 * The proxy reaches the service over the loopback device, where firewalls accept everything. So it answers a SYN only in the
 * table `security`, which sees what the table `filter` has let pass. It takes the ACK before the rules of others, because many drop a
 * new connection that begins without a SYN.
 */
import type { Family } from '../firewall-rules.ts';
import { ADDRESSES_MAX } from '../policy-effects.ts';
import { ACK_MEMORY_S, type ProxyOptions, SEGMENT_BYTES } from '../proxy-options.ts';
import { exemptSetOf, type SetSpec } from '../set-elements.ts';
import { countFor, inetOf, isStranger, strangersOf, unlessExempt } from './clients.ts';

const IS_SYN = '-p tcp --tcp-flags FIN,SYN,RST,ACK SYN';
const IS_ACK = '-p tcp --tcp-flags SYN,RST,ACK ACK';
const TCP = 'p6';

const target = (family: Family, { windowScale }: ProxyOptions): string => {
  const scale = windowScale === undefined ? '' : ` --wscale ${windowScale}`;
  return `-j SYNPROXY --mss ${SEGMENT_BYTES[family]}${scale} --timestamp --sack-perm`;
};

/** Selects the inbound limits that can name TCP. A limit without a protocol is not proxied, because it may concern any traffic. */
export const isProxied = ({ direction, effect, shape }: SetSpec): boolean =>
  direction === 'in' &&
  effect.action === 'rate_limit' &&
  !effect.dryRun &&
  (shape === 'port' || shape === TCP);

/**
 * Two sets remember the ACKs that the proxy of a limit has got, because no type of ipset holds two ports. One has the address and port
 * of each sender, and the other has its address with the port and address of the service.
 */
const sendersOf = ({ name }: Pick<SetSpec, 'name'>): string => `${name}_a`;
const servicesOf = ({ name }: Pick<SetSpec, 'name'>): string => `${name}_s`;
const SENDERS_TYPE = 'hash:ip,port';
const SERVICES_TYPE = 'hash:ip,port,ip';

export const NO_ACK_SETS = `the SYN proxy is not used, because ipset cannot create sets of the types ${SENDERS_TYPE} and ${SERVICES_TYPE}: under a flood of forged connection requests new clients may have to try again`;

/** A script for ipset that works only if the kernel has both types. Each is a kernel module of its own. */
export const ackSetsTrial = (name: string): string =>
  [
    [sendersOf({ name }), SENDERS_TYPE],
    [servicesOf({ name }), SERVICES_TYPE],
  ]
    .map(([set, type]) => `create ${set} ${type} -exist\ndestroy ${set}`)
    .join('\n');

export const ackSetsOf = (set: SetSpec): readonly string[] =>
  isProxied(set) ? [sendersOf(set), servicesOf(set)] : [];

export const createAckSets = (set: SetSpec): readonly string[] =>
  ackSetsOf(set).map(
    (name) =>
      `create ${name} ${name === sendersOf(set) ? SENDERS_TYPE : SERVICES_TYPE} ` +
      `family ${inetOf(set.family)} timeout ${ACK_MEMORY_S} maxelem ${ADDRESSES_MAX} -exist`,
  );

/** A rule that the kernel accepts only if it has the SYN proxy. */
export const proxyTrial = (family: Family, options: ProxyOptions): string =>
  `${IS_SYN} ${target(family, options)}`;

/** The proxy offers the segments of Ethernet, which may not fit into the host's link. This rule lowers the offer, and never raises one. */
export const FIT_SEGMENTS =
  '! -o lo -p tcp --tcp-flags SYN,RST,ACK SYN,ACK -j TCPMSS --clamp-mss-to-pmtu';

/** `--nowildcard` also matches a listener that is bound to no particular address. */
const SKIP_DIVERTED = `${IS_SYN} -m addrtype ! --dst-type LOCAL -m socket --transparent --nowildcard -j RETURN`;

/** Rules that the kernel accepts only if it has all that the options need. */
export const optionsTrial = (family: Family, options: ProxyOptions): readonly string[] => [
  proxyTrial(family, options),
  ...(options.fitsSegments ? [FIT_SEGMENTS] : []),
  ...(options.skipsDiverted ? [SKIP_DIVERTED] : []),
];

/** The rules of `chain`, which gets no packets of established connections. Empty where no limit needs the proxy. */
export const proxyRules = (
  family: Family,
  sets: readonly SetSpec[],
  options: ProxyOptions,
  { chain, answersSyns }: { readonly chain: string; readonly answersSyns: boolean },
): readonly string[] => {
  const proxied = sets.filter(isProxied);
  if (proxied.length === 0) return [];
  const others = unlessExempt(exemptSetOf(sets, family));
  return [
    // The proxy cannot carry a connection whose destination is translated, or one that is not tracked.
    `-A ${chain} -m conntrack --ctstate DNAT,UNTRACKED -j RETURN`,
    ...(answersSyns && options.skipsDiverted ? [`-A ${chain} ${SKIP_DIVERTED}`] : []),
    ...proxied.flatMap((set) => {
      const { name, shape } = set;
      const match = `-m set --match-set ${name} ${shape === 'port' ? 'dst,dst' : 'dst'}`;
      const sender = `${sendersOf(set)} src,src`;
      const service = `${servicesOf(set)} src,dst,dst`;
      const newAck = `${IS_ACK} -m conntrack --ctstate NEW ${match}`;
      const syn = `${IS_SYN} ${isStranger(family)} ${match}`;
      const isAttack = `${IS_ACK} ${match} ${isStranger(family)}${others}`;
      const rules = [
        `${newAck} -m set --match-set ${sender} -m set --match-set ${service} -j RETURN`,
        // The proxy drops an ACK without a cookie before it meets the limit, which would then seem idle during a flood of them.
        ...(answersSyns ? [] : [countFor(strangersOf(family), 'dst', isAttack)]),
        ...[sender, service].map((entry) => `${newAck} -j SET --add-set ${entry}`),
        // ACKs from known clients are matched too: another connection may have made the client known since its SYN was answered.
        `${IS_ACK} ${match} ${target(family, options)}`,
      ];
      if (answersSyns) {
        // A client may use a port again, and the ACK of its new handshake must reach the proxy.
        rules.push(`${syn} -j SET --del-set ${sender}`, `${syn} ${target(family, options)}`);
      }
      return rules.map((rule) => `-A ${chain} ${rule}`);
    }),
  ];
};
