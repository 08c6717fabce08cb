/**
 * The rules of a rate limit. The limited address may be that of an attacker, whose packets are then counted together, or that
 * of a victim of packets with forged sources. Everybody who talks to a victim has an allowance of their own: one that
 * all shared would be used up by the attacker, and cut off everybody else. Packets of established connections are
 * accepted before these rules. Pure.
 */
import { rateOf } from '../firewall-rules.ts';
import type { SetSpec } from '../set-elements.ts';
import { countingChainOf, countStranger, endingOf, isStranger } from './clients.ts';
import {
  addressField,
  addressType,
  destinationMatchesOf,
  kindOf,
  matchOf,
  OURS,
  originalField,
  translatedMatchOf,
} from './table.ts';

/** The maximum number of addresses that one limit tracks. Further addresses are not limited. */
const METER_ELEMENTS_MAX = 8192;
/** No policy lasts longer than 366 days, and nft refuses a time of more than eight digits. */
const MEMORY_S_MAX = 366 * 86_400;
/** UDP services whose responses are much larger than their requests, which attackers use for reflection attacks. */
export const REFLECTOR_PORTS: readonly number[] = [
  17, 19, 53, 69, 111, 123, 137, 161, 389, 520, 1900, 3283, 3702, 5353, 11_211,
];

/** Each value of `field` has a token bucket of its own. */
type Meter = { readonly name: string; readonly field: string };

const meterRules = (set: SetSpec, { name, field }: Meter, chain: string, end: string) => {
  const { family, effect } = set;
  const { rate, unit } = rateOf(effect);
  const limit = `limit rate over ${rate}/${unit} burst ${effect.packets} packets`;
  // After two windows without a packet, the token bucket of an address is full again and can be forgotten.
  const memoryS = Math.min(2 * effect.windowS, MEMORY_S_MAX);
  return [
    `add set ${OURS} ${name} { type ${addressType(family)}; size ${METER_ELEMENTS_MAX}; ` +
      `flags dynamic,timeout; timeout ${memoryS}s; }`,
    `add rule ${OURS} ${chain} update @${name} { ${field} ${limit} } ${end}`,
  ];
};

/**
 * Stops unsolicited responses. Packets between two reflector ports pass, because servers of one service may talk that way, even if the
 * host translates the port. An invalid packet has no connection whose original port could be read.
 */
const unaskedAnswers = (chain: string, end: string): readonly string[] => {
  const ports = `{ ${REFLECTOR_PORTS.join(', ')} }`;
  const answers = `add rule ${OURS} ${chain} udp sport ${ports} udp dport != ${ports}`;
  // Each port is compared by itself, because nft 1.0.6 lists a set of original ports in a form that it cannot load again.
  const wasOther = REFLECTOR_PORTS.map((port) => `ct original proto-dst != ${port}`).join(' ');
  return [`${answers} ct state new ${wasOther} ${end}`, `${answers} ct state invalid ${end}`];
};

/** Only exempt senders enter this chain, so that the packets of all others are not looked up twice in each set. */
const exemptRules = (set: SetSpec, exempt: SetSpec): readonly string[] => {
  const chain = `exempt${set.family}`;
  return [
    `add chain ${OURS} ${chain}`,
    `add rule ${OURS} in_limit ${matchOf(exempt, 'saddr')} jump ${chain}`,
    ...destinationMatchesOf(set).map((match) => `add rule ${OURS} ${chain} ${match} accept`),
  ];
};

/** `exempt` is the set of addresses that bypass a limit on a victim and do not count as part of the attack. */
export const limitRules = (set: SetSpec, exempt: SetSpec | undefined): readonly string[] => {
  const { direction, effect, family } = set;
  // A policy that names several protocols has one allowance for all of them.
  const name = kindOf(set);
  const stage = effect.dryRun ? 'watch' : 'limit';
  const end = effect.dryRun
    ? 'counter name dry_run return'
    : `goto ${endingOf(direction, 'limit')}`;
  const [source, destination] = [addressField(family, 'saddr'), addressField(family, 'daddr')];
  const forDestination = `jump ${countingChainOf(family)}`;
  const ownRules = (chain: string, match: string, field: string): readonly string[] => [
    `add chain ${OURS} ${chain}`,
    `add rule ${OURS} ${chain} ${direction === 'in' ? countStranger(family, 'saddr') : forDestination}`,
    ...meterRules(set, { name: `m_${name}_own`, field }, chain, end),
    // This rule goes to the top, because a packet that passes the limit on a victim leaves the chain.
    `insert rule ${OURS} ${direction}_${stage} ${match} jump ${chain}`,
  ];
  if (direction === 'out') {
    return [
      ...ownRules(`${name}_own`, matchOf(set, 'daddr'), destination),
      ...ownRules(`${name}_translated`, translatedMatchOf(set), originalField(family)),
    ];
  }
  // With `goto`, a packet that passes meets no other limit on a victim, but on a gateway it still meets the outbound limits.
  const enter = effect.dryRun ? 'jump' : 'goto';
  return [
    ...ownRules(`${name}_own`, matchOf(set, 'saddr'), source),
    `add chain ${OURS} ${name}_victim`,
    `add rule ${OURS} ${name}_victim ${forDestination}`,
    ...unaskedAnswers(`${name}_victim`, end),
    ...meterRules(set, { name: `m_${name}_victim`, field: source }, `${name}_victim`, end),
    ...(exempt === undefined || effect.dryRun ? [] : exemptRules(set, exempt)),
    ...destinationMatchesOf(set).map(
      (match) =>
        `add rule ${OURS} in_${stage} ${match} ${isStranger(family, exempt)} ${enter} ${name}_victim`,
    ),
  ];
};
