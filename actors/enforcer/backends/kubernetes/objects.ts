/** Builds the NetworkPolicy objects, which allow everything except what is denied. Pure but for a hash. */
import { crypto } from '#native/crypto.ts';
import { hex, utf8 } from '#proto/bytes.ts';
import { canonicalJson } from '#proto/json.ts';
import type { FailsafePorts } from '../../guardrails/failsafe-ports.ts';
import type { Direction, FirewallRule } from '../firewall-rules.ts';
import {
  type Network,
  networkText,
  type Piece,
  type PortSet,
  PROTOCOLS,
  type ProtocolName,
  piecesOf,
  remaining,
} from './pieces.ts';
import type { Selector } from './selectors.ts';
import { type Shard, shardsAmong, shardsOf } from './shards.ts';

export type Labels = { readonly [key: string]: string };
export type Peer = {
  readonly ipBlock?: { readonly cidr: string; readonly except?: readonly string[] };
  readonly namespaceSelector?: Selector;
  readonly podSelector?: Selector;
};
export type PortRule = {
  readonly protocol?: string;
  readonly port?: number | string;
  readonly endPort?: number;
};
/** Ingress rules have `from`, egress rules `to`. Without peers a rule allows everybody, without ports every port. */
export type Rule = {
  readonly from?: readonly Peer[];
  readonly to?: readonly Peer[];
  readonly ports?: readonly PortRule[];
};
export type Spec = {
  readonly podSelector: Selector;
  readonly policyTypes?: readonly string[];
  readonly ingress?: readonly Rule[];
  readonly egress?: readonly Rule[];
};
/** The object that we apply. It has only the fields that we manage. */
export type Body = {
  readonly apiVersion: 'networking.k8s.io/v1';
  readonly kind: 'NetworkPolicy';
  readonly metadata: {
    readonly name: string;
    readonly namespace: string;
    readonly labels: Labels;
    readonly annotations: Labels;
  };
  readonly spec: Spec;
};

/** The pods that are protected, and the agent that protects them. */
export type Site = {
  readonly owner: string;
  readonly podLabels: Labels;
  readonly failsafe: readonly FailsafePorts[];
};
/** A group is all our objects in one namespace for one direction. They select the same pods. */
export type Group = { readonly namespace: string; readonly direction: Direction };

/** The maximum number of exceptions in one object. Such an object is far smaller than etcd's limit of 1.5 MB. */
export const WEIGHT_MAX = 1000;

const MANAGED_BY = 'app.kubernetes.io/managed-by';
const MANAGER = 'cybermesh';
const AGENT = 'cybermesh/agent';
/** This annotation says when the last denial ends (RFC 3339), for people who find the object without its agent. */
const UNTIL = 'cybermesh/until';
const HASH_CHARS = 8;
const LABEL = /^[A-Za-z0-9](?:[A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$/;

const short = (text: string): string => hex(crypto.sha256(utf8(text))).slice(0, HASH_CHARS);

/** The value of the label that names the owner of an object: the agent's name, if it is a valid label. */
export const agentLabel = (owner: string): string =>
  LABEL.test(owner) ? owner : `agent-${short(owner)}`;

export const labelsOf = ({ owner }: Pick<Site, 'owner'>): Labels => ({
  [MANAGED_BY]: MANAGER,
  [AGENT]: agentLabel(owner),
});

/** The name of the field manager for server-side apply. Each agent has its own. */
export const fieldManager = (owner: string): string => `${MANAGER}-${agentLabel(owner)}`;

const namePrefix = (owner: string): string => `${MANAGER}-${short(owner)}-`;

/** The name depends on the selected pods, because an object never changes which pods it selects. */
export const groupName = ({ podLabels }: Site, direction: Direction): string =>
  `${direction}-${short(canonicalJson(podLabels))}`;

/** Extracts the group name from the name of one of our objects. */
export const groupIn = (name: string, owner: string): string =>
  name.slice(namePrefix(owner).length).split('-', 2).join('-');

export const baseName = (site: Site, group: string): string => `${namePrefix(site.owner)}${group}`;

const shardName = (base: string, { family, low, prefix }: Network): string =>
  `${base}-v${family}-${low.toString(16).padStart(family === 4 ? 8 : 32, '0')}-${prefix}`;

/** The blocks of those of our objects that are shards of a group. It reverses `shardName`. */
export const blocksIn = (
  site: Site,
  { direction }: Group,
  own: readonly { readonly name: string }[],
): readonly Network[] => {
  const start = `${baseName(site, groupName(site, direction))}-v`;
  return own
    .filter(({ name }) => name.startsWith(start))
    .map(({ name }) => {
      const [family, low, prefix] = name.slice(start.length).split('-');
      return { family: family === '4' ? 4 : 6, low: BigInt(`0x${low}`), prefix: Number(prefix) };
    });
};

/** How exceptions are spread over objects: by the maximum weight of an object, or over the given blocks and the base. */
export type Spread = number | readonly Network[];

const GROUP_AND_SHARD = new RegExp(
  `^(?:in|out)-[0-9a-f]{${HASH_CHARS}}(?:-v[46]-[0-9a-f]+-\\d+)?$`,
);

/** Whether `baseName` or `shardName` can make this name for the agent. */
export const isOwnName = (name: string, owner: string): boolean => {
  const prefix = namePrefix(owner);
  return name.startsWith(prefix) && GROUP_AND_SHARD.test(name.slice(prefix.length));
};

const bodyOf = (
  site: Site,
  { namespace, direction }: Group,
  name: string,
  rules: readonly Rule[],
  annotations: Labels = {},
): Body => ({
  apiVersion: 'networking.k8s.io/v1',
  kind: 'NetworkPolicy',
  metadata: {
    name,
    namespace,
    labels: labelsOf(site),
    annotations,
  },
  // Empty fields are left out, because the API server does not return them either.
  spec: {
    podSelector: Object.keys(site.podLabels).length === 0 ? {} : { matchLabels: site.podLabels },
    policyTypes: [direction === 'in' ? 'Ingress' : 'Egress'],
    ...(rules.length > 0 && (direction === 'in' ? { ingress: rules } : { egress: rules })),
  },
});

const withPeers = (direction: Direction, peers: readonly Peer[]): Rule =>
  direction === 'in' ? { from: peers } : { to: peers };

/** An object that allows everything. It is in force while several objects are being added or removed. */
export const openBody = (site: Site, group: Group): Body =>
  bodyOf(site, group, baseName(site, groupName(site, group.direction)), [{}]);

/** Allows a block except for what is denied in it. The list is empty if the whole block is denied. */
const peersOf = ({ block, pieces, carved }: Shard): readonly Peer[] => {
  const cidr = networkText(block);
  const except = [...pieces, ...carved].map(networkText).sort();
  if (except.includes(cidr)) return [];
  return [{ ipBlock: except.length === 0 ? { cidr } : { cidr, except } }];
};

const openPorts = (denied: PortSet): readonly PortRule[] =>
  Object.values(PROTOCOLS).flatMap((protocol: ProtocolName) =>
    remaining(denied[protocol]).map(({ from, to }) =>
      from === to ? { protocol, port: from } : { protocol, port: from, endPort: to },
    ),
  );

/** Where only some ports are denied, the other ports stay open. Networks with the same ports share a rule. */
const partialRules = (direction: Direction, pieces: readonly Piece[]): readonly Rule[] => {
  const alike = new Map<string, { readonly ports: readonly PortRule[]; readonly peers: Peer[] }>();
  for (const piece of pieces) {
    if (piece.ports === undefined) continue;
    const ports = openPorts(piece.ports);
    if (ports.length === 0) continue;
    const key = canonicalJson(ports);
    const found = alike.get(key) ?? { ports, peers: [] };
    found.peers.push({ ipBlock: { cidr: networkText(piece) } });
    alike.set(key, found);
  }
  return [...alike]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, { ports, peers }]) => ({
      ...withPeers(direction, peers),
      ports,
    }));
};

const failsafeRules = (
  direction: Direction,
  failsafe: readonly FailsafePorts[],
): readonly Rule[] => {
  // Replies always pass, because a NetworkPolicy applies to connections, not to single packets.
  if (direction === 'out' || failsafe.length === 0) return [];
  const ports = failsafe.map(({ protocol, from, to }) => {
    const rule = { protocol: protocol.toUpperCase(), port: from };
    return from === to ? rule : { ...rule, endPort: to };
  });
  return [{ ports }];
};

/** Inner blocks come first and the base last. Without denials there are no objects, and the pods are open. */
export const bodiesOf = (
  site: Site,
  group: Group,
  claims: readonly FirewallRule[],
  untilMs: number,
  spread: Spread = WEIGHT_MAX,
): readonly Body[] => {
  if (claims.length === 0) return [];
  const { direction } = group;
  const base = baseName(site, groupName(site, direction));
  const shards = ([4, 6] as const).map((family) =>
    typeof spread === 'number'
      ? shardsOf(family, piecesOf(claims, family), spread)
      : shardsAmong(family, piecesOf(claims, family), spread),
  );
  const inner = shards.flatMap((list) => list.slice(0, -1));
  const roots = shards.map((list) => list.at(-1)!);
  const bodies = inner.map((shard) => {
    const peers = peersOf(shard);
    const open = peers.length === 0 ? [] : [withPeers(direction, peers)];
    const rules = [...open, ...partialRules(direction, shard.pieces)];
    return bodyOf(site, group, shardName(base, shard.block), rules);
  });
  // Not every network plugin counts pods among the addresses of an ipBlock.
  const pods: Peer = { namespaceSelector: {} };
  const rules = [
    withPeers(direction, [pods, ...roots.flatMap(peersOf)]),
    ...roots.flatMap((root) => partialRules(direction, root.pieces)),
    ...failsafeRules(direction, site.failsafe),
  ];
  const until = { [UNTIL]: new Date(untilMs).toISOString() };
  return [...bodies, bodyOf(site, group, base, rules, until)];
};
