/**
 * Measures how much of an attack its policies cover. The detector's reports are executed on a new
 * blockchain in capture time, and each attack packet is checked against the firewall rules in force
 * when it arrives.
 */
import {
  addressText,
  type FirewallRule,
  firewallRulesOf,
} from '#actors/enforcer/backends/firewall-rules.ts';
import { utf8 } from '#proto/bytes.ts';
import { formatIp } from '#proto/ip.ts';
import { parsePolicyRule } from '#proto/policy.ts';
import { decodeState, type PolicyState, policyKey } from '#proto/state.ts';
import { buildOn, chainOf, commitTo } from '#test/kit/chain/chain.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { anomalyTx } from '#test/kit/chain/messages.ts';
import type { LabPacket } from '#test/lab/packet.ts';
import type { Told } from '../chain.ts';

/** A derived policy names a single address. */
export type RuleInForce = FirewallRule & {
  readonly address: string;
  readonly fromMs: number;
  readonly untilMs: number;
};

const rulesIn = ({ rule, committedMs, expiresMs }: PolicyState): readonly RuleInForce[] => {
  const parsed = parsePolicyRule(utf8(rule));
  if (!parsed.ok) throw new Error(`the chain has derived a broken rule: ${rule}`);
  const rules = firewallRulesOf(parsed.value);
  // An agent refuses such a policy, so it protects nobody.
  if (!rules.ok) return [];
  return rules.value.map((one) => ({
    ...{ ...one, address: addressText(one.family, one.low) },
    ...{ fromMs: committedMs, untilMs: expiresMs },
  }));
};

/** Each report is committed at the moment at which it was made. */
export const rulesFrom = (told: readonly Told[]): readonly RuleInForce[] => {
  const chain = chainOf({ ...testGenesis(), timeMs: Math.floor((told[0]?.readUs ?? 0) / 1000) });
  return told.flatMap(({ payload, readUs }, counter) => {
    const timeMs = Math.max(Math.round(readUs / 1000), chain.head.header.timeMs + 1);
    const tx = anomalyTx(payload, { tsMs: timeMs, counter });
    const { version, refused } = buildOn(chain, chain.head, [tx], { timeMs });
    if (refused[0] !== undefined) throw new Error(`validators refuse it: ${refused[0].reason}`);
    commitTo(chain, version);
    return version.policies.flatMap(({ value }) => rulesIn(decodeState(policyKey(''), value)));
  });
};

/** An ingress limit applies to what its address sends and to what it receives. */
const appliesTo = (packet: LabPacket, rule: RuleInForce): boolean => {
  const { timeUs, from, to, toPort = -1 } = packet;
  const { address, direction, effect, protocol = packet.protocol, ports } = rule;
  if (timeUs < rule.fromMs * 1000 || timeUs >= rule.untilMs * 1000) return false;
  if (protocol !== packet.protocol) return false;
  if (ports !== undefined && (toPort < ports.from || toPort > ports.to)) return false;
  const isOnReceiver = direction === 'out' || effect.action === 'rate_limit';
  if (isOnReceiver && formatIp(to) === address) return true;
  return direction === 'in' && formatIp(from) === address;
};

export type Coverage = {
  /** Share 0..1 of the attack's packets to which a rule applied. */
  readonly share: number;
  /** The longest run of seconds in each of which at least 10% of the attack matched no rule. */
  readonly gapS: number;
};

const MISSED_SHARE_MIN = 0.1;

export const coverageOf = (attack: readonly LabPacket[], told: readonly Told[]): Coverage => {
  const rules = rulesFrom(told);
  const seconds = Map.groupBy(attack, ({ timeUs }) => Math.floor(timeUs / 1e6));
  const gaps = new Map<number, number>();
  let [missed, gapS] = [0, 0];
  for (const [second, packets] of [...seconds].sort(([a], [b]) => a - b)) {
    const { length } = packets.filter((one) => !rules.some((rule) => appliesTo(one, rule)));
    missed += length;
    if (length < MISSED_SHARE_MIN * packets.length) continue;
    gaps.set(second, (gaps.get(second - 1) ?? 0) + 1);
    gapS = Math.max(gapS, gaps.get(second)!);
  }
  return { share: 1 - missed / attack.length, gapS };
};
