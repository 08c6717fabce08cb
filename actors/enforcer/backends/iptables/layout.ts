/** Which ipset set an address, network or port goes into. Networks may overlap in ipset: the narrowest match counts. */
import { addressText, type Effect, type FirewallRule } from '../firewall-rules.ts';
import type { Layout, SetMember, SetSpec } from '../set-elements.ts';

/** The names of our sets begin with this. A name has at most 31 characters. */
export const SET_PREFIX = 'cybermesh_';
/** ipset has no ranges of ports, so each port becomes an element. */
const PORTS_MAX = 4096;
const BASE = 36;
/** hashlimit takes no larger numbers, and names of sets contain them. */
const LIMIT_PACKETS_MAX = 1_000_000;
const LIMIT_WINDOW_S_MAX = 1_000_000;
/** Protocols whose ports ipset can match. */
const PORT_NAMES: ReadonlyMap<number, string> = new Map([
  [6, 'tcp'],
  [17, 'udp'],
  [132, 'sctp'],
  [136, 'udplite'],
]);

const effectCode = ({ action, dryRun, packets, windowS }: Effect): string => {
  const code =
    action === 'rate_limit'
      ? `l${packets.toString(BASE)}_${windowS.toString(BASE)}`
      : { drop: 'd', reject: 'r', allow: 'a' }[action];
  return dryRun ? `y${code}` : code;
};

/** `net`, `port`, or `p<number>` for networks of one protocol. */
const shapeOf = ({ protocol, ports }: FirewallRule): string => {
  if (ports !== undefined) return 'port';
  return protocol === undefined ? 'net' : `p${protocol}`;
};

const place = (claim: FirewallRule): readonly SetMember[] => {
  const { family, direction, effect, low, high, prefix, protocol, ports } = claim;
  const shape = shapeOf(claim);
  const name = `${SET_PREFIX}${direction[0]}${family}${effectCode(effect)}_${shape}`;
  const set: SetSpec = { name, family, direction, effect, shape, ranged: false };
  const address = addressText(family, low);
  // ipset cannot store a /0 network, so it is split into two halves.
  if (prefix === 0) {
    const half = (high + 1n) / 2n;
    return [0n, half].flatMap((from) =>
      place({ ...claim, low: from, high: from + half - 1n, prefix: 1 }),
    );
  }
  const network = low === high ? address : `${address}/${prefix}`;
  if (ports === undefined) return [{ set, key: network }];
  const carrier = PORT_NAMES.get(protocol ?? 0);
  return Array.from({ length: ports.to - ports.from + 1 }, (_, k) => ({
    set,
    key: `${network},${carrier}:${ports.from + k}`,
  }));
};

export const refuses = (claims: readonly FirewallRule[]): string | undefined => {
  let count = 0;
  for (const { protocol, ports, effect } of claims) {
    if (effect.packets > LIMIT_PACKETS_MAX || effect.windowS > LIMIT_WINDOW_S_MAX) {
      return `at most ${LIMIT_PACKETS_MAX} packets in ${LIMIT_WINDOW_S_MAX} s can be expressed`;
    }
    if (protocol === 0) return 'iptables cannot match protocol 0, which it takes for all protocols';
    if (ports === undefined) continue;
    if (!PORT_NAMES.has(protocol ?? 0)) return `ipset has no ports of protocol ${protocol}`;
    count += ports.to - ports.from + 1;
  }
  return count > PORTS_MAX ? `${count} ports in one policy, ipset takes ${PORTS_MAX}` : undefined;
};

/** The longest timeout that ipset takes, a little less than 25 days. */
const LASTS_S_MAX = 2_147_483;

export const ipsetLayout: Layout = {
  lastsMsMax: LASTS_S_MAX * 1000,
  membersOf: place,
  pieceText: () => {
    throw new Error('ipset has no ranged sets');
  },
};
