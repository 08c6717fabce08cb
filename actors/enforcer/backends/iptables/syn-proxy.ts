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
import { type ProxyOptions, SEGMENT_BYTES } from '../proxy-options.ts';
import { exemptSetOf, type SetSpec } from '../set-elements.ts';
import { countFor, isStranger, strangersOf, unlessExempt } from './clients.ts';

const IS_SYN = '-p tcp --tcp-flags FIN,SYN,RST,ACK SYN';
const IS_ACK = '-p tcp --tcp-flags SYN,RST,ACK ACK';
const TCP = 'p6';

const target = (family: Family, { windowScale }: ProxyOptions): string =>
  `-j SYNPROXY --mss ${SEGMENT_BYTES[family]} --wscale ${windowScale} --timestamp --sack-perm`;

/** Selects the inbound limits that can name TCP. A limit without a protocol is not proxied, because it may concern any traffic. */
const isProxied = ({ direction, effect, shape }: SetSpec): boolean =>
  direction === 'in' &&
  effect.action === 'rate_limit' &&
  !effect.dryRun &&
  (shape === 'port' || shape === TCP);

/** A rule that the kernel accepts only if it has the SYN proxy. */
export const proxyTrial = (family: Family, options: ProxyOptions): string =>
  `${IS_SYN} ${target(family, options)}`;

/** The rules of `chain`, which gets no packets of established connections. Empty where no limit needs the proxy. */
export const proxyRules = (
  family: Family,
  sets: readonly SetSpec[],
  options: ProxyOptions,
  { chain, answersSyns }: { readonly chain: string; readonly answersSyns: boolean },
): readonly string[] => {
  const proxied = sets.filter(isProxied);
  if (proxied.length === 0) return [];
  // ACKs from known clients are matched too: another connection may have made the client known since its SYN was answered.
  const packets = answersSyns ? [IS_ACK, `${IS_SYN} ${isStranger(family)}`] : [IS_ACK];
  const others = unlessExempt(exemptSetOf(sets, family));
  return [
    // The proxy cannot carry a connection whose destination is translated, or one that is not tracked.
    `-A ${chain} -m conntrack --ctstate DNAT,UNTRACKED -j RETURN`,
    ...proxied.flatMap(({ name, shape }) => {
      const match = `-m set --match-set ${name} ${shape === 'port' ? 'dst,dst' : 'dst'}`;
      const rules = packets.map((one) => `${one} ${match} ${target(family, options)}`);
      // The proxy drops an ACK without a cookie before it meets the limit, which would then seem idle during a flood of them.
      const isAttack = `${IS_ACK} ${match} ${isStranger(family)}${others}`;
      if (!answersSyns) rules.unshift(countFor(strangersOf(family), 'dst', isAttack));
      return rules.map((rule) => `-A ${chain} ${rule}`);
    }),
  ];
};
