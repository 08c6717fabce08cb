/** Checks the address to listen on, and reports the size of the quorum, before the start. */
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { quorum } from '#proto/consensus/quorum.ts';
import { parseGenesis } from '#proto/genesis.ts';
import {
  actorsOf,
  type TopologyCheck,
  type TopologyNote,
  type TopologyView,
} from '#runtime/topology/view.ts';
import type { ReplicaConfig } from './config.ts';

const PORT_MAX = 65_535;

/** Judges only the usual forms. libp2p knows rarer ones, but loading its parser here would slow every start. */
const isMalformed = (address: string): boolean => {
  if (!address.startsWith('/')) return true;
  const [, kind = '', host = '', transport, port] = address.split(/\/+/);
  if (!/^(ip[46]|dns[46]?)$/.test(kind)) return false;
  if (kind.startsWith('ip') && (kind !== `ip${isIP(host)}` || host.includes('%'))) return true;
  return transport !== 'tcp' || !(Number(port) <= PORT_MAX);
};

/** The addresses in `peers` are not checked, because a validator with a wrong one still works when that peer calls it. */
export const check: TopologyCheck = (topology) =>
  actorsOf(topology, 'replica').flatMap(({ path, config }) => {
    const { listen } = config as ReplicaConfig;
    const message = `${listen} is not a multiaddr such as /ip4/0.0.0.0/tcp/7001 or /ip6/::/tcp/7001`;
    return isMalformed(listen) ? [{ path: `${path}.config.listen`, message }] : [];
  });

/** Returns the total voting power, or undefined if it is unknown because the genesis file is missing or invalid. */
const votesOf = (topology: TopologyView): number | undefined => {
  const { create, file } = topology.genesis;
  try {
    const genesis = parseGenesis(readFileSync(file));
    if (!genesis.ok) return undefined; // `start` reports the error.
    return genesis.value.validators.reduce((sum, { weight }) => sum + weight, 0);
  } catch {
    // With `create`, the first start writes a genesis that gives each validator of the topology one vote.
    return create ? actorsOf(topology, 'replica').length : undefined;
  }
};

export const note: TopologyNote = (topology) => {
  const votes = votesOf(topology);
  return votes === undefined ? undefined : `quorum ${quorum(votes)} of ${votes} votes`;
};
