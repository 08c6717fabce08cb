/**
 * Translates the rule of a policy into rules of a firewall: addresses, protocols, ports, direction and effect. Pure.
 */
import { ADDRESS_BYTES, type Address, type Cidr, familyOf, formatIp, TCP, UDP } from '#proto/ip.ts';
import { type PolicyRule, RATE_LIMIT_PACKETS, targetNetworks } from '#proto/policy.ts';
import { err, ok, type Result } from '#proto/result.ts';

export type Family = 4 | 6;
/** `in`: packets from the target; `out`: packets to it. */
export type Direction = 'in' | 'out';

export type Effect = {
  /** With `allow`, packets from the network bypass the rate limits on their destination. */
  readonly action: 'drop' | 'reject' | 'rate_limit' | 'allow';
  /** A dry run counts the packets that it would have dropped, and lets them pass. */
  readonly dryRun: boolean;
  /** The packets that a rate_limit lets through per window; 0 for other actions. */
  readonly packets: number;
  readonly windowS: number;
};

/** The rule for one network of one policy. Addresses are 32-bit numbers for IPv4 and 128-bit numbers for IPv6. */
export type FirewallRule = {
  readonly family: Family;
  readonly direction: Direction;
  readonly effect: Effect;
  readonly low: bigint;
  readonly high: bigint;
  /** The prefix length: up to 32 for IPv4 and up to 128 for IPv6. */
  readonly prefix: number;
  /** The IANA protocol number; undefined for all protocols. */
  readonly protocol: number | undefined;
  /** An inclusive range; undefined for all ports, and for protocols without ports. */
  readonly ports: { readonly from: number; readonly to: number } | undefined;
};

/** IANA protocol numbers of the names that a rule may use. */
const PROTOCOLS: ReadonlyMap<string, number> = new Map([
  ['icmp', 1],
  ['igmp', 2],
  ['tcp', 6],
  ['udp', 17],
  ['dccp', 33],
  ['gre', 47],
  ['esp', 50],
  ['ah', 51],
  ['icmpv6', 58],
  ['ipv6-icmp', 58],
  ['sctp', 132],
  ['udplite', 136],
]);
const ICMP = 1;
const ICMPV6 = 58;
export const WITH_PORTS: ReadonlySet<number> = new Set([TCP, UDP, 33, 132, 136]);
const EVERY_PROTOCOL: ReadonlySet<string> = new Set(['any', 'all', '*']);
const PROTOCOL_MAX = 255;
const V4_MASK = 0xffff_ffffn;
/** The last IPv4-mapped IPv6 address. */
const MAPPED_LAST = 0xffff_ffff_ffffn;
const BYTE_BITS = 8n;

/** Returns an error if a host firewall cannot enforce some part of the rule, instead of silently omitting that part. */
export const firewallRulesOf = (rule: PolicyRule): Result<readonly FirewallRule[], string> => {
  const { target } = rule;
  if (rule.action === 'remove') return err('a removal asks for nothing');
  if (rule.action === 'allow') return ok(exemptionsOf(targetNetworks(target)));
  if (Object.keys(target.selectors ?? {}).length > 0 || target.namespace !== undefined) {
    return err('selectors and namespaces need a backend that knows workloads');
  }
  const protocols = protocolsOf(target.protocols ?? []);
  if (!protocols.ok) return protocols;
  const shapes = shapesOf(protocols.value, target.ports ?? []);
  if (!shapes.ok) return shapes;
  const effect = effectOf(rule);
  const directions = directionsOf(target.direction);
  return ok(
    targetNetworks(target).flatMap((network) =>
      directions.flatMap((direction) =>
        shapes.value.map((shape) => firewallRuleOf(network, direction, effect, shape)),
      ),
    ),
  );
};

const ALLOW: Effect = { action: 'allow', dryRun: false, packets: 0, windowS: 0 };

/**
 * Makes the rules that exempt these networks from rate limits. The agent enforces no policy that targets one of them, but a limit on
 * a victim applies to senders that it does not name, so the firewall itself has to know the exempt networks.
 */
export const exemptionsOf = (networks: readonly Cidr[]): readonly FirewallRule[] =>
  networks
    .map((network) =>
      firewallRuleOf(network, 'in', ALLOW, { protocol: undefined, ports: undefined }),
    )
    // The last address of a network such as ::/80 prints as IPv4, which nft rejects in an IPv6 set. No packet comes from there.
    .filter(({ high }) => high !== MAPPED_LAST);

/** A policy without a direction applies to packets both from and to the target. */
const directionsOf = (direction: PolicyRule['target']['direction']): readonly Direction[] => {
  if (direction === undefined) return ['in', 'out'];
  return direction === 'ingress' ? ['in'] : ['out'];
};

const effectOf = ({ action, criteria, guardrails }: PolicyRule): Effect => {
  const dryRun = guardrails.dry_run === true;
  if (action !== 'rate_limit') {
    return { action: action === 'reject' ? 'reject' : 'drop', dryRun, packets: 0, windowS: 0 };
  }
  const { attempts_per_window: packets = RATE_LIMIT_PACKETS, window_s: windowS = 1 } =
    criteria ?? {};
  return { action, dryRun, packets, windowS };
};

/** Converts protocol names to IANA numbers. An empty list means all protocols. */
export const protocolsOf = (names: readonly string[]): Result<readonly number[], string> => {
  const numbers = new Set<number>();
  for (const name of names) {
    const lower = name.toLowerCase();
    if (EVERY_PROTOCOL.has(lower)) return ok([]);
    const number = PROTOCOLS.get(lower) ?? (/^\d{1,3}$/.test(lower) ? Number(lower) : undefined);
    if (number === undefined || number > PROTOCOL_MAX) return err(`unknown protocol ${name}`);
    numbers.add(number);
  }
  return ok([...numbers]);
};

/** Selects the protocols that have ports, for a rule that names ports. An empty list stands for TCP and UDP. */
export const protocolsWithPorts = (protocols: readonly number[]): readonly number[] =>
  (protocols.length === 0 ? [TCP, UDP] : protocols).filter((number) => WITH_PORTS.has(number));

type Shape = Pick<FirewallRule, 'protocol' | 'ports'>;

const shapesOf = (
  protocols: readonly number[],
  ports: NonNullable<PolicyRule['target']['ports']>,
): Result<readonly Shape[], string> => {
  if (ports.length === 0) {
    if (protocols.length === 0) return ok([{ protocol: undefined, ports: undefined }]);
    return ok(protocols.map((protocol) => ({ protocol, ports: undefined })));
  }
  const carriers = protocolsWithPorts(protocols);
  if (carriers.length === 0) return err('none of the protocols has ports');
  return ok(
    carriers.flatMap((protocol) =>
      ports.map((port) => ({
        protocol,
        ports: typeof port === 'number' ? { from: port, to: port } : port,
      })),
    ),
  );
};

/** The first and the last address of a network, as numbers. */
export const spanOf = (network: Cidr): Pick<FirewallRule, 'family' | 'low' | 'high' | 'prefix'> => {
  const { family, prefix } = familyOf(network);
  const low = numberOf(network.address) & (family === 4 ? V4_MASK : -1n);
  const size = 1n << BigInt((family === 4 ? 32 : 128) - prefix);
  return { family, low, high: low + size - 1n, prefix };
};

const firewallRuleOf = (
  network: Cidr,
  direction: Direction,
  effect: Effect,
  shape: Shape,
): FirewallRule => {
  const { family, low, high, prefix } = spanOf(network);
  const { protocol, ports } = shape;
  return {
    family,
    direction,
    effect,
    low,
    high,
    prefix,
    // Operators write `icmp` for both families, but ICMPv6 has its own protocol number.
    protocol: family === 6 && protocol === ICMP ? ICMPV6 : protocol,
    ports,
  };
};

const numberOf = (address: Address): bigint => {
  let value = 0n;
  for (const byte of address) value = (value << BYTE_BITS) | BigInt(byte);
  return value;
};

/** Formats an address in its canonical form. */
export const addressText = (family: Family, value: bigint): string => {
  const bytes = new Uint8Array(ADDRESS_BYTES);
  let rest = family === 4 ? value | (0xffffn << 32n) : value;
  for (let k = ADDRESS_BYTES - 1; k >= 0; k--) {
    bytes[k] = Number(rest & 0xffn);
    rest >>= BYTE_BITS;
  }
  return formatIp(bytes);
};

/** The effect as it appears in the name of a set: `drop`, `dry_reject`, `limit_100_1`. */
export const effectName = ({ action, dryRun, packets, windowS }: Effect): string => {
  const name = action === 'rate_limit' ? `limit_${packets}_${windowS}` : action;
  return dryRun ? `dry_${name}` : name;
};

/**
 * Expresses a limit as the rate of a netfilter token bucket, in whole packets per time unit. The burst is the allowance of one
 * window. The rate is rounded to the nearest value that netfilter can express, and is at least one packet per day.
 */
export const rateOf = ({
  packets,
  windowS,
}: Effect): { readonly rate: number; readonly unit: 'second' | 'minute' | 'hour' | 'day' } => {
  const units = [
    ['second', 1],
    ['minute', 60],
    ['hour', 3600],
  ] as const;
  for (const [unit, seconds] of units) {
    const rate = (packets * seconds) / windowS;
    if (Number.isInteger(rate)) return { rate, unit };
  }
  return { rate: Math.max(1, Math.round((packets * 86_400) / windowS)), unit: 'day' };
};
