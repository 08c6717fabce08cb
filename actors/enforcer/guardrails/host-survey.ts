/**
 * Finds out which addresses the host depends on: its own, its gateways, name servers, ssh sessions and recent peers.
 * Where one of these cannot be seen, the survey says so, because the addresses are then not protected.
 */
import { z } from 'zod';
import { type Address, type Cidr, formatIp, hostCidr, parseIp } from '#proto/ip.ts';
import { entriesOf, newLru, touch } from '#proto/lru.ts';
import { err, ok, type Result } from '#proto/result.ts';
import type { Fault } from '../backends/backend.ts';
import { fileReader, program } from '../backends/program.ts';
import { parseSockets, type Sockets, servicesOf } from './connections.ts';
import { linkOf, longTextOf, mayPass, socketsOf } from './host-files.ts';
import type { HostNetwork } from './protected-addresses.ts';
import { isLoopback, resolversOf } from './resolvers.ts';
import { sshSessions } from './ssh-sessions.ts';

const PEER_MEMORY_MS = 300_000;
const PEERS_MAX = 4096;
const TIMEOUT_MS = 5000;
const CONNECTIONS = ['/proc/net/tcp', '/proc/net/tcp6'];

const links = z.array(
  z.object({ addr_info: z.array(z.object({ local: z.string().optional() })).default([]) }),
);
/** A gateway of the other address family is in `via`. */
const hop = z.object({
  gateway: z.string().optional(),
  via: z.object({ host: z.string() }).optional(),
});
/** A route over several gateways has them in `nexthops`. */
const routes = z.array(hop.extend({ nexthops: z.array(hop).default([]) }));

const json = <T>(schema: z.ZodType<T>, text: string): T => schema.parse(JSON.parse(text || '[]'));

const gatewaysIn = (text: string): readonly (string | undefined)[] =>
  json(routes, text)
    .flatMap((route) => [route, ...route.nexthops])
    .flatMap(({ gateway, via }) => [gateway, via?.host]);

const addresses = (texts: readonly (string | undefined)[]): readonly Cidr[] =>
  texts.flatMap((text) => {
    const address = parseIp(text ?? '');
    return address === undefined ? [] : [hostCidr(address)];
  });

export type Surveyor = () => Promise<Result<HostNetwork, Fault>>;

export type SurveyOptions = {
  readonly netns: string;
  /** The value of SSH_CONNECTION in the session that started this process: `client port server port`. */
  readonly sshConnection: string;
  readonly now: () => number;
  /** The root folder of the host's files, which is `/` except in tests. */
  readonly root?: string;
  readonly pidNamespace?: string;
};

/** Peers are remembered for five minutes. At the limit, those that left longest ago are forgotten. */
const peerMemory = (now: () => number) => {
  const seen = newLru<string, { readonly peer: Address; readonly atMs: number }>();
  return (peers: readonly Address[]): readonly Address[] => {
    const atMs = now();
    for (const peer of peers.slice(-PEERS_MAX)) {
      touch(seen, formatIp(peer), { peer, atMs }, PEERS_MAX);
    }
    return entriesOf(seen).flatMap(([, one]) =>
      one.atMs < atMs - PEER_MEMORY_MS ? [] : [one.peer],
    );
  };
};

/** Services are remembered for the life of this process, because a service that is disconnected will be needed again. */
const serviceMemory = () => {
  const services = newLru<string, Cidr>();
  return (sockets: Sockets): readonly Cidr[] => {
    for (const one of servicesOf(sockets, new Set(socketsOf('/', 'self')))) {
      touch(services, formatIp(one), hostCidr(one), PEERS_MAX);
    }
    return entriesOf(services).map(([, one]) => one);
  };
};

/** Takes the listing of routes of each address family. A listing that has failed leaves the gateways as they were. */
const gatewayMemory = () => {
  let known: readonly (readonly Cidr[])[] = [];
  return (listings: readonly Result<string, Fault>[]): readonly Cidr[] => {
    known = listings.map((one, k) =>
      one.ok ? addresses(gatewaysIn(one.value)) : (known[k] ?? []),
    );
    return known.flat();
  };
};

const NO_CONNECTIONS =
  'the connections of this host cannot be read (/proc/net/tcp): ssh sessions, peers, and the services that the agent uses are not protected';
const LATE_SESSIONS =
  'a session over ssh is protected only after three minutes, because neither the processes of the host nor /run/systemd/sessions can be read';

const hiddenResolvers = (resolvers: readonly Address[]): readonly string[] => {
  if (resolvers.length === 0 || !resolvers.every(isLoopback)) return [];
  const asked = resolvers.map(formatIp).join(', ');
  return [
    `the name servers that ${asked} asks are not known, and not protected: list them in neverBlock`,
  ];
};

/** A survey that could not read the host's files has failed. Its empty lists must not replace those of the one before. */
const failingOnReadErrors =
  (survey: Surveyor): Surveyor =>
  () =>
    survey().catch((fault: unknown) => {
      if (!mayPass(fault)) throw fault;
      return err({ code: 'rejected', reason: (fault as Error).message });
    });

export const surveyor = (options: SurveyOptions): Surveyor => {
  const { netns, sshConnection, now, root = '/' } = options;
  const { pidNamespace = linkOf('/proc/self/ns/pid') } = options;
  const ip = program({ name: 'ip', packageName: 'iproute2', netns, timeoutMs: TIMEOUT_MS });
  const cat = fileReader(netns, TIMEOUT_MS);
  const sessionsOn = sshSessions({ root, now, pidNamespace });
  const peersOf = peerMemory(now);
  const servicesIn = serviceMemory();
  const gatewaysOf = gatewayMemory();
  /** Gives undefined if the connections are hidden from this process. A host without IPv6 has only the first file. */
  const connections = async (): Promise<Result<string | undefined, Fault>> => {
    if (netns !== '') {
      const both = await cat(CONNECTIONS);
      return both.ok && both.value === undefined ? cat(CONNECTIONS.slice(0, 1)) : both;
    }
    const [tcp, tcp6 = ''] = await Promise.all(CONNECTIONS.map((file) => longTextOf(root, file)));
    return ok(tcp === undefined ? undefined : `${tcp}\n${tcp6}`);
  };
  return failingOnReadErrors(async () => {
    const [own, ...defaults] = await Promise.all([
      ip(['-j', 'addr', 'show']),
      // A second uplink or a VPN has its default route in a table of its own.
      ip(['-j', '-4', 'route', 'show', 'default', 'table', 'all']),
      ip(['-j', '-6', 'route', 'show', 'default', 'table', 'all']),
    ]);
    if (!own.ok) return own;
    const listed = await connections();
    if (!listed.ok) return listed;
    const text = listed.value;
    const sockets = await parseSockets(text ?? '');
    const { admins, isLate } = sessionsOn(sockets.open, sockets.listening);
    const resolvers = resolversOf(root, netns);
    const limitations = [
      ...defaults.flatMap((one) =>
        // A host without IPv6 has no gateway for it.
        one.ok || one.error.code === 'no-kernel-support'
          ? []
          : [
              `the gateways of this host are not protected, except those seen earlier: ${one.error.reason}`,
            ],
      ),
      ...(text === undefined ? [NO_CONNECTIONS] : []),
      ...(isLate && text !== undefined ? [LATE_SESSIONS] : []),
      ...hiddenResolvers(resolvers),
    ];
    return ok({
      own: addresses(
        json(links, own.value).flatMap((one) => one.addr_info.map((info) => info.local)),
      ),
      gateways: gatewaysOf(defaults),
      resolvers: resolvers.map(hostCidr),
      admins: [...addresses([sshConnection.split(' ')[0]]), ...admins.map(hostCidr)],
      services: servicesIn(sockets),
      peers: peersOf(sockets.peers),
      limitations,
    });
  });
};
