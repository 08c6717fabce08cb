/** Checks the addresses and timeouts, and reports the size of the quorum, before the start. */

import { isIP } from 'node:net';
import { readNamed } from '#native/named-read.ts';
import { quorum } from '#proto/consensus/quorum.ts';
import { parseGenesis } from '#proto/genesis.ts';
import { PORT_MAX } from '#proto/ip.ts';
import {
  actorsOf,
  type CheckMessage,
  type TopologyCheck,
  type TopologyNote,
  type TopologyView,
  type TopologyWarn,
} from '#runtime/topology/view.ts';
import { type ReplicaConfig, TIMEOUT_MS } from './config.ts';

/** Judges only the usual forms. libp2p knows rarer ones, but loading its parser here would slow every start. */
const isMalformed = (address: string): boolean => {
  if (!address.startsWith('/')) return true;
  const [, kind = '', host = '', transport, port] = address.split(/\/+/);
  if (!/^(ip[46]|dns[46]?)$/.test(kind)) return false;
  if (kind.startsWith('ip') && (kind !== `ip${isIP(host)}` || host.includes('%'))) return true;
  return transport !== 'tcp' || !(Number(port) <= PORT_MAX);
};

/** The addresses in `peers` only get a warning, because a validator with a wrong one still works when that peer calls it. */
export const check: TopologyCheck = (topology) =>
  actorsOf(topology, 'replica').flatMap(({ path, config }) => {
    const { listen } = config as ReplicaConfig;
    const message = `${listen} is not a multiaddr such as /ip4/0.0.0.0/tcp/7001 or /ip6/::/tcp/7001`;
    return isMalformed(listen) ? [{ path: `${path}.config.listen`, message }] : [];
  });

const ofPeers = ({ name, peers }: ReplicaConfig): CheckMessage[] =>
  Object.entries(peers)
    .filter(([peer, address]) => peer !== name && isMalformed(address))
    .map(([peer, address]) => ({
      path: `peers.${peer}`,
      message: `${address} is not a multiaddr such as /ip4/10.0.0.2/tcp/7001 or /dns4/host/tcp/7001, so ${peer} cannot be called`,
    }));

const ofTimeouts = ({ timeoutMs, timeoutMinMs, timeoutMaxMs }: ReplicaConfig): CheckMessage[] => {
  const capped = `no view waits longer than ${timeoutMaxMs} ms: raise timeoutMaxMs too`;
  if (timeoutMinMs > timeoutMaxMs) return [{ path: 'timeoutMinMs', message: capped }];
  // Whoever moves only a bound wants it to override the default.
  if (timeoutMs === TIMEOUT_MS) return [];
  if (timeoutMs > timeoutMaxMs) return [{ path: 'timeoutMs', message: capped }];
  if (timeoutMs >= timeoutMinMs) return [];
  const message = `after the first commit views wait at least ${timeoutMinMs} ms, not ${timeoutMs}: lower timeoutMinMs, or raise timeoutMs`;
  return [{ path: 'timeoutMs', message }];
};

export const warn: TopologyWarn = (topology) =>
  actorsOf(topology, 'replica').flatMap((actor) =>
    [ofPeers, ofTimeouts]
      .flatMap((find) => find(actor.config as ReplicaConfig))
      .map(({ path, message }) => ({ path: `${actor.path}.config.${path}`, message })),
  );

/** Returns the total voting power, or undefined if it is unknown because the genesis file is missing or invalid. */
const votesOf = (topology: TopologyView): number | undefined => {
  const { create, file } = topology.genesis;
  try {
    const genesis = parseGenesis(readNamed(file));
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
