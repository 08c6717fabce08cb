/**
 * An isolated network for one run of real programs: servers, and internal and external hosts. Each
 * is a network namespace that this module creates and removes, with no route to other networks.
 */
import { chmodSync } from 'node:fs';
import type { Random } from '#actors/telemetry/synthetic/random.ts';
import { configure } from '#test/kit/machine/namespaces.ts';
import { run, runWith } from '#test/kit/machine/shell.ts';
import { type Finished, launch, type Running, temporaryFolder } from '#test/kit/node/processes.ts';

export const BRIDGE = 'site';
export const BRIDGE_MAC = '02:00:00:00:00:01';
const GATEWAY = '10.50.0.1';
/** Where services listen. */
export const SERVER = '10.50.0.10';
/** Every address in PRESENT answers, and none in ABSENT does. */
export const PRESENT = '10.50.0.0/25';
export const ABSENT = '10.50.9.0/25';

/** The prefix of the private network behind each router. */
const HOME = '192.168.1';

export type Variables = { readonly [name: string]: string };

export type Host = {
  readonly address: string;
  readonly start: (words: readonly string[], variables?: Variables) => Running;
  /** Runs a command until it exits, with any exit code. */
  readonly run: (words: readonly string[], variables?: Variables) => Promise<Finished>;
  /** Runs a command and returns its stdout. If it fails, rejects with the command and output. */
  readonly succeed: (words: readonly string[], variables?: Variables) => Promise<string>;
};

export type Site = {
  readonly rng: Random;
  /** Holds the files of services and clients. Every user can read it. */
  readonly folder: string;
  /** The namespace of all servers, which also has the bridge that every packet passes. */
  readonly servers: Host;
  /** Creates a new host. */
  readonly host: (where: 'inside' | 'outside') => Host;
  /** Creates a NAT router with `hosts` hosts behind it. Needs nft. */
  readonly router: (where: 'inside' | 'outside', hosts: number) => Router;
  readonly remove: () => void;
};

export type Router = Host & {
  readonly hosts: readonly Host[];
  /** Forwards its `port` to port `to` of the server, with its own address as the source. */
  readonly forward: (port: number, to: number) => void;
};

const open = new Set<Site>();
// Without this, servers and their namespaces would outlive an interrupted run.
process.prependListener('exit', () => {
  for (const site of open) site.remove();
});

/**
 * Arguments of `ip link set`. A mirror port shows segments at their size on the wire. A capture on
 * a server shows them merged, because of segmentation and receive offloading.
 */
const LINKS = { wire: 'gso_max_segs 1 up', merged: 'up' } as const;

export type Segments = keyof typeof LINKS;

const connect = (namespace: string, up: string, address: string, gateway: string, ttl = 64): void =>
  configure(
    namespace,
    ...['link set lo up', `link set wire ${up}`, `addr add ${address}/32 dev wire`],
    `route add default via ${gateway} dev wire onlink hoplimit ${ttl}`,
  );

const translate = (namespace: string): Router['forward'] => {
  const nft = (...lines: readonly string[]): void =>
    void runWith(lines.join('\n'), 'ip', 'netns', 'exec', namespace, 'nft', '-f', '-');
  const settings = 'cd /proc/sys/net/ipv4; echo 1 > ip_forward; echo 0 | tee conf/*/send_redirects';
  run('ip', 'netns', 'exec', namespace, 'sh', '-ec', settings);
  nft(
    'add table ip lab',
    'add chain ip lab coming { type nat hook prerouting priority dstnat; }',
    'add chain ip lab going { type nat hook postrouting priority srcnat; }',
    'add rule ip lab going oifname wire masquerade',
  );
  return (port, to) => nft(`add rule ip lab coming tcp dport ${port} dnat to ${SERVER}:${to}`);
};

/** A timeout for clients that hang. The slowest client normally takes a minute. */
const PROGRAM_S_MAX = 300;

/** Programs get a clean environment and HOME, so they do not read the user's settings. */
const hostIn = (namespace: string, address: string, folder: string): Host => {
  const start: Host['start'] = (words, variables = {}) =>
    launch('ip', ['netns', 'exec', namespace, ...words], {
      cwd: folder,
      env: { PATH: process.env.PATH, HOME: folder, ...variables },
    });
  const finish: Host['run'] = (words, variables) =>
    start(['timeout', '--verbose', `${PROGRAM_S_MAX}`, ...words], variables).done;
  const succeed: Host['succeed'] = async (words, variables) => {
    const { code, stdout, stderr } = await finish(words, variables);
    if (code !== 0) throw new Error(`${words.join(' ')} ended with ${code}: ${stdout}${stderr}`);
    return stdout;
  };
  return { address, start, run: finish, succeed };
};

const removeNamespace = (name: string): void => {
  // A program may have ended since it was listed.
  run('sh', '-c', 'ip netns pids "$0" | xargs -r kill -9 2> /dev/null; ip netns del "$0"', name);
};

let sites = 0;

export const newSite = (rng: Random, segments: Segments): Site => {
  const up = LINKS[segments];
  const name = `cm${process.pid}-lab${sites++}`;
  const folder = temporaryFolder('cybermesh-lab-');
  chmodSync(folder.path, 0o755);
  const namespaces: string[] = [];
  const add = (namespace: string): void => {
    run('ip', 'netns', 'add', namespace);
    namespaces.push(namespace);
  };
  const host: Site['host'] = (where) => {
    const number = namespaces.length;
    const [own, port] = [`${name}-${number}`, `port${number}`];
    const network = where === 'inside' ? '10.50.1' : rng.pick(['198.51.100', '203.0.113']);
    const address = `${network}.${20 + number}`;
    add(own);
    configure(
      name,
      `link add name ${port} type veth peer name wire netns ${own}`,
      `link set ${port} master ${BRIDGE} ${up}`,
    );
    connect(own, up, address, GATEWAY);
    return hostIn(own, address, folder.path);
  };
  const router: Site['router'] = (where, count) => {
    const own = `${name}-${namespaces.length}`;
    const front = host(where);
    configure(own, `addr add ${HOME}.1/32 dev lo`);
    // The initial TTL is 128 on Windows and 64 elsewhere. Many offices have only one kind.
    const hops = rng.pick<readonly [number, ...number[]]>([[64], [128], [64, 128]]);
    const hosts = Array.from({ length: count }, (_, k) => {
      const [behind, address] = [`${own}-${k}`, `${HOME}.${10 + k}`];
      add(behind);
      configure(
        own,
        `link add name port${k} type veth peer name wire netns ${behind}`,
        ...[`link set port${k} ${up}`, `route add ${address} dev port${k}`],
      );
      connect(behind, up, address, `${HOME}.1`, rng.pick(hops));
      return hostIn(behind, address, folder.path);
    });
    return { ...front, hosts, forward: translate(own) };
  };
  const remove = (): void => {
    if (!open.delete(site)) return;
    for (const namespace of namespaces) removeNamespace(namespace);
    folder.remove();
  };
  const site = {
    rng,
    folder: folder.path,
    servers: hostIn(name, SERVER, folder.path),
    host,
    router,
    remove,
  };
  open.add(site);
  add(name);
  configure(
    name,
    ...['link set lo up', `link add name ${BRIDGE} address ${BRIDGE_MAC} type bridge`],
    `link set ${BRIDGE} ${up}`,
    ...[GATEWAY, SERVER].map((address) => `addr add ${address}/32 dev ${BRIDGE}`),
    ...[`route add local ${PRESENT} dev lo`, `route add default dev ${BRIDGE}`],
  );
  return site;
};
