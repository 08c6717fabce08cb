/**
 * The two sites and the center of config/sites.yaml as three processes, each in a network of its own. At each site there are
 * an attacker and a victim, and the node runs on the victim. The center is reached over a link that a test can cut.
 */
import path from 'node:path';
import { crypto, keyPairIn } from '#native/crypto.ts';
import { writeWhole } from '#native/disk.ts';
import { hex } from '#proto/bytes.ts';
import { configHash, encodeGenesis, type Genesis } from '#proto/genesis.ts';
import { testGenesis } from '../chain/chain-genesis.ts';
import { fresh, give, link, type Namespace, type Scene, scene } from '../machine/namespaces.ts';
import { FEW_THREADS_OF_SITES } from './few-threads.ts';
import { NO_SPARE } from './local-node.ts';
import { LAUNCHER, launch, NODE, type Running } from './processes.ts';
import { VALIDATORS } from './validators.ts';
import { withoutSql } from './without-sql.ts';

export const SITES = ['north', 'south'] as const;
export type SiteName = (typeof SITES)[number];
export type NodeName = SiteName | 'center';
const NODES: readonly NodeName[] = ['center', ...SITES];

const CENTER = '10.88.0.1';
const ADDRESSES = { center: CENTER, north: '10.88.1.2', south: '10.88.2.2' } as const;

export type Sites = {
  readonly [S in SiteName]: Scene;
} & {
  readonly center: Namespace;
  /** Brings the links between the center and the sites up or down. */
  readonly connect: (isUp: boolean) => void;
  readonly start: (name: NodeName) => Running;
  readonly remove: () => void;
};

const QUOTA = 6000;

/** Creates each node's keys, and a genesis that lists them. */
const genesisOf = (folder: string, parameters: Partial<Genesis['parameters']>): Genesis => {
  const keyOf = (node: NodeName, file: string): string =>
    hex(keyPairIn(path.join(folder, node, 'keys', file)).publicKey);
  const producer = (site: SiteName, role: 'detector' | 'enforcer') => ({
    ...{ name: `${site}-${role}`, role, quotaPerMinute: QUOTA },
    publicKey: keyOf(site, `${role}.pem`),
  });
  return {
    ...testGenesis(parameters),
    validators: VALIDATORS.map((name) => {
      return { name, publicKey: keyOf('center', `${name}.pem`), weight: 1 };
    }),
    producers: SITES.flatMap((site) => [producer(site, 'detector'), producer(site, 'enforcer')]),
  };
};

/** The overrides of config/sites.yaml that any deployment needs. All three nodes get the same ones. */
const settingsOf = (folder: string, parameters: Partial<Genesis['parameters']>): string[] => {
  const genesis = genesisOf(folder, parameters);
  const file = path.join(folder, 'genesis.json');
  writeWhole(file, encodeGenesis(genesis));
  const nodes = NODES.flatMap((name) => {
    const { publicKey } = keyPairIn(path.join(folder, name, 'node.pem'));
    return [
      `nodes.${name}.address=/ip4/${ADDRESSES[name]}/tcp/7400`,
      `nodes.${name}.key=${hex(publicKey)}`,
    ];
  });
  const sites = SITES.flatMap((site) => [
    `${site}.with.source={ kind: live, interface: wire }`,
    `${site}.with.backend=nftables`,
    `${site}.with.neverBlock=[${CENTER}]`,
    `${site}.enforcer.config.tickMs=200`,
  ]);
  const pinned = hex(configHash(genesis, crypto));
  return [
    ...[NO_SPARE, ...FEW_THREADS_OF_SITES],
    ...[`node.dataDir=${folder}`, `genesis.file=${file}`, `genesis.sha256=${pinned}`],
    ...nodes,
    ...sites,
  ];
};

/** Sites reach each other through the center. */
const wire = (center: Namespace, site: Namespace, name: SiteName): void => {
  const own = ADDRESSES[name];
  const other = own.replace(/\d+$/, '1');
  link(site, 'uplink', center, name);
  give(site, 'uplink', `${own}/24`);
  give(center, name, `${other}/24`);
  site.configure(`route add 10.88.0.0/16 via ${other}`);
};

/** `set`: further settings, for all three. */
export const layOutSites = async (
  folder: string,
  parameters: Partial<Genesis['parameters']>,
  set: readonly string[],
): Promise<Sites> => {
  const [north, south] = [await scene([80]), await scene([80])];
  const center = fresh('m');
  const remove = (): void => {
    for (const one of [north, south, center]) one.remove();
  };
  const sets = [...settingsOf(folder, parameters), ...set].flatMap((one) => ['--set', one]);
  const topology = withoutSql('config/sites.yaml', folder);
  const places = { center, north: north.victim, south: south.victim };
  const start = (name: NodeName): Running => {
    const args = [LAUNCHER, 'start', topology, '--node', name, ...sets];
    return launch('ip', ['netns', 'exec', places[name].name, NODE, ...args]);
  };
  const connect = (isUp: boolean): void => {
    center.configure(...SITES.map((name) => `link set ${name} ${isUp ? 'up' : 'down'}`));
  };
  try {
    give(center, 'lo', `${CENTER}/32`);
    center.set({ 'ipv4/ip_forward': 1 });
    for (const name of SITES) wire(center, places[name], name);
  } catch (fault) {
    remove();
    throw fault;
  }
  return { north, south, center, connect, start, remove };
};
