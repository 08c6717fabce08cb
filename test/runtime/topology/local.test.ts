import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { defaultParameters } from '#proto/genesis.ts';
import { schemaText } from '#runtime/cli/schema.ts';
import { effectiveSettings } from '#runtime/topology/effective.ts';
import { loadTopology } from '#runtime/topology/load.ts';
import { FORMER } from '#runtime/topology/nearest.ts';
import { formatProblem } from '#runtime/topology/problem.ts';
import type { CheckedLine } from '#runtime/topology/topology.ts';
import { actorsOf } from '#runtime/topology/view.ts';
import { ROOT } from '#test/kit/node/processes.ts';

const local = async () => {
  const result = await loadTopology('config/local.yaml', { cwd: ROOT, env: {} });
  if (!result.ok) throw new Error(result.error.map(formatProblem).join('\n'));
  return result.value;
};

/** Every actor's path and nice. */
const nicesOf = (checked: CheckedLine): (readonly [path: string, nice: number])[] =>
  checked.kind === 'group'
    ? checked.children.flatMap(nicesOf)
    : [[checked.line.path, checked.settings.nice]];

test('config/local.yaml is valid and stays within 16 actor threads', async () => {
  const { view } = await local();
  expect(new Set(view.actors.map((one) => one.thread)).size).toBeLessThanOrEqual(16);
});

test('what a name of the first CyberMesh is said to be now exists', async () => {
  const known = [
    ...effectiveSettings(await local()).map(({ path }) => path),
    ...Object.keys(defaultParameters).map((name) => `parameters.${name}`),
  ];
  const named = Object.values(FORMER).flatMap((text) => text.match(/\w+(\.\w+)+/g) ?? []);
  expect(named.length).toBeGreaterThan(8);
  expect(named.filter((path) => !known.includes(path))).toEqual([]);
});

test('the four validators know each other and listen where the others look', async () => {
  const { view } = await local();
  const replicas = actorsOf(view, 'replica').map(
    (one) => one.config as { name: string; listen: string; peers: Record<string, string> },
  );
  expect(replicas.map((one) => one.name)).toEqual(['v1', 'v2', 'v3', 'v4']);
  for (const { name, listen, peers } of replicas) {
    expect(peers[name]).toBe(listen);
    expect(Object.keys(peers)).toHaveLength(4);
  }
});

test('what carries a decision goes first: ensemble, signer, bus, validators and agent, and nobody gives way to all', async () => {
  const { root } = await local();
  const nices = nicesOf(root);
  const first = nices.filter(([, nice]) => nice < 0).map(([name]) => name);
  const validators = ['v1', 'v2', 'v3', 'v4'].map((name) => `${name}.replica`);
  const carriers = ['bus', 'detection.ensemble', 'detection.signer', ...validators, 'enforcer'];
  expect(first).toEqual(carriers);
  expect(nices.filter(([, nice]) => nice > 0)).toEqual([]);
});

test('nothing reaches out of the machine: the enforcer is noop, the API on the loopback', async () => {
  const { view } = await local();
  expect(actorsOf(view, 'enforcer')[0]?.config).toMatchObject({ backend: 'noop' });
  expect(actorsOf(view, 'api')[0]?.config).toMatchObject({ host: '127.0.0.1' });
});

test('config/schema.json is what the schemas of the actors say (node runtime schema --write)', async () => {
  const committed = readFileSync(path.join(ROOT, 'config', 'schema.json'), 'utf8');
  expect(committed).toBe(await schemaText());
});

test('an address on which a validator cannot listen is refused by the name of the setting', async () => {
  const problemsOf = async (addresses: readonly string[]): Promise<string[]> => {
    const set = addresses.map((one, k) => `v${k + 1}.replica.config.listen=${one}`);
    const result = await loadTopology('config/local.yaml', { cwd: ROOT, env: {}, set });
    return result.ok ? [] : result.error.map(({ path }) => path);
  };
  const all = [1, 2, 3, 4].map((k) => `v${k}.replica.config.listen`);
  const hosts = ['/ip6/[::1]/tcp/7002', '/ip4/localhost/tcp/7001', '/ip4/::1/tcp/1', 'v4:7001'];
  const ports = ['/ip4/0.0.0.0', '/ip4/0.0.0.0/udp/1', '/ip6/::/tcp/70001', '/dns4/v1:7001'];
  const good = ['/ip6/::/tcp/0', '/dns/v2/tcp/65535', '/ip4/0.0.0.0/tcp/7001/', '/unix/v4.sock'];
  expect(await problemsOf(hosts)).toEqual(all);
  expect(await problemsOf(ports)).toEqual(all);
  expect(await problemsOf(good)).toEqual([]);
});

const warningsWith = async (...set: string[]): Promise<string[]> => {
  const result = await loadTopology('config/local.yaml', { cwd: ROOT, env: {}, set });
  if (!result.ok) throw new Error(result.error.map(formatProblem).join('\n'));
  return result.value.warnings().map(({ path, message }) => `${path}: ${message}`);
};

test('an address at which no peer can be called is warned of', async () => {
  const peers = { v1: 'unused', v2: '/ip4/127.0.0.1/tcp/70002', v3: '/dns4/v3/tcp/7003' };
  expect(await warningsWith(`v1.replica.config.peers=${JSON.stringify(peers)}`)).toEqual([
    expect.stringMatching(/^v1\.replica\.config\.peers\.v2: \S+70002 is not a multiaddr/),
  ]);
});

test('view timeouts that contradict each other are warned of', async () => {
  const set = ['timeoutMs=200', 'timeoutMs=60000', 'timeoutMinMs=40000', 'timeoutMs=500'];
  expect(await warningsWith(...set.map((one, k) => `v${k + 1}.replica.config.${one}`))).toEqual([
    expect.stringMatching(/^v1\.replica\.config\.timeoutMs: .*lower timeoutMinMs/),
    expect.stringMatching(/^v2\.replica\.config\.timeoutMs: .*raise timeoutMaxMs/),
    expect.stringMatching(/^v3\.replica\.config\.timeoutMinMs: .*raise timeoutMaxMs/),
  ]);
});

test('a bound of the view timeout may be moved past an initial timeout that nobody has set', async () => {
  const set = ['v1.replica.config.timeoutMinMs=2000', 'v2.replica.config.timeoutMaxMs=800'];
  expect(await warningsWith(...set)).toEqual([]);
});

test.each([
  ['CYBERMESH_ENFORCER__NEVERBLOCK', '[]', 'did you mean enforcer.config.neverBlock?'],
  [
    'CYBERMESH_ENFORCER__CONFIG__NEVERBLOCK',
    '[db]',
    'a network such as 192.0.2.0/24 or an IP address',
  ],
  ['CYBERMESH_ENFORCER__CONFIG__NEVERBLOCK', '["::1/1.5"]', 'expected a network'],
])('%s=%s is refused with what to write instead', async (name, value, advice) => {
  const result = await loadTopology('config/local.yaml', { cwd: ROOT, env: { [name]: value } });
  expect(result).toMatchObject({ error: [{ message: expect.stringContaining(advice) }] });
});

test.for(['enforcer.config.neverBlock', 'detection.ensemble.config.protected'])(
  'an IPv6 network in %s that includes all of IPv4 is warned of',
  async (setting) => {
    const said = (...networks: string[]) => warningsWith(`${setting}=${JSON.stringify(networks)}`);
    expect(await said('10.0.0.0/8', '::/0')).toEqual([
      expect.stringContaining(`${setting}: ::/0 includes every IPv4 address`),
    ]);
    expect(await said('2000::/3', 'fc00::/7', '::ffff:10.0.0.0/104')).toEqual([]);
    expect(await said('::/0', '0.0.0.0/0')).toEqual([]);
  },
);

test('a pool of an actor that needs all its messages is warned of', async () => {
  const pools = ['features.pool.size=2', 'engines.ml.pool.size=2', 'signer.pool.size=1'];
  expect(await warningsWith(...pools.map((one) => `detection.${one}`))).toEqual([
    expect.stringMatching(/detection\.features\.pool: features is not made to run as a pool/),
  ]);
});
