/** A topology whose tree is spread over several machines. */
import path from 'node:path';
import { expect, test } from 'vitest';
import { type LoadOptions, loadText } from '#runtime/topology/load.ts';
import { formatProblem } from '#runtime/topology/problem.ts';
import { systemSpec } from '#runtime/topology/system-spec.ts';

const actorsRoot = new URL('../fixtures-topology/actors/', import.meta.url);
const key = (digit: string): string => digit.repeat(64);
const genesis = `genesis: { file: g.json, sha256: '${key('0')}' }`;
const nodes = `nodes:
  site: { address: /ip4/10.0.0.1/tcp/7400, key: '${key('a')}' }
  center: { address: /ip4/10.0.0.2/tcp/7400, key: '${key('b')}' }`;

const load = (head: string, supervise: string, options: LoadOptions = {}) =>
  loadText('t.yaml', `${head}\nsupervise:\n${supervise}\n`, { actorsRoot, env: {}, ...options });
const faults = async (...given: Parameters<typeof load>): Promise<readonly string[]> => {
  const result = await load(...given);
  return result.ok ? [] : result.error.map(formatProblem);
};

const tree = `  at: center
  children:
    - { name: bus, actor: bus }
    - name: far
      at: site
      children:
        - { name: sensor, actor: source, config: { source: { kind: synthetic } } }
        - { name: engine, actor: worker, at: center, pool: { size: 2 }, config: { key: k } }`;

test('one file starts each of its nodes, which has its own actors and a data folder of its own', async () => {
  const actors = async (name: string) => {
    const loaded = await load(`${genesis}\n${nodes}`, tree, { set: [`node.name=${name}`] });
    if (!loaded.ok) throw new Error(loaded.error.map(formatProblem).join('\n'));
    const { view } = loaded.value;
    expect(view.node).toEqual({ name, dataDir: path.resolve('data', name) });
    const spec = systemSpec(loaded.value, { file: '', sha256: '' });
    expect(spec.nodes).toMatchObject({ me: name, keyFile: path.resolve('data', name, 'node.pem') });
    expect(spec.root.children[0]).toMatchObject({
      name: 'nodes',
      children: [{ actor: 'program' }],
    });
    return view.actors.map((one) => one.path);
  };
  expect(await actors('site')).toEqual(['far.sensor']);
  expect(await actors('center')).toEqual(['bus', 'far.engine.engine-1', 'far.engine.engine-2']);
  expect(await faults(`${genesis}\n${nodes}`, tree, { everyNode: true })).toEqual([]);
});

test('who does not say which node it is hears what they are called', async () => {
  const head = `${genesis}\n${nodes}`;
  expect(await faults(head, tree)).toEqual([
    't.yaml:3:3 node.name: which of the nodes is this? Say it with --node: site, center',
  ]);
  expect(await faults(head, tree, { set: ['node.name=cente'] })).toEqual([
    '--set node.name: no node is called cente; did you mean center?',
  ]);
});

test('what cannot be spread is refused at its line', async () => {
  const lines = `  children:
    - { name: bus, actor: bus }
    - name: far
      at: site
      strategy: rest_for_one
      children:
        - { name: sensor, actor: bus, at: moon }
        - { name: engine, actor: bus, at: center, thread: sensor }`;
  const head = `genesis: { create: true }\n${nodes}`;
  expect(await faults(head, lines, { everyNode: true })).toEqual([
    expect.stringContaining('t.yaml:1:20 genesis.create: makes the keys of one process'),
    't.yaml:7:7 bus.at: which node runs it? Name one of site, center',
    't.yaml:10:17 far.strategy: with rest_for_one all of it has to run on one node',
    't.yaml:12:43 far.sensor.at: there is no node moon in nodes, which has site, center',
    't.yaml:13:59 far.engine.thread: it shares the thread of far.sensor, which runs on moon',
  ]);
  expect(await faults(genesis, '  at: site\n  children: [{ name: bus, actor: bus }]')).toEqual([
    't.yaml:3:7 supervise.at: there is no node site: name the machines in the section nodes',
  ]);
});

test('the thread that speaks with other nodes can be shared where there are some', async () => {
  const lines = (at: string) => `  children:\n    - { name: bus, actor: bus, thread: .nodes${at} }`;
  expect(await faults(genesis, lines(''))).toEqual([
    't.yaml:4:40 bus.thread: there are no other nodes to speak with: name the machines in the section nodes',
  ]);
  const head = `${genesis}\n${nodes}`;
  expect(await faults(head, lines(', at: center'), { everyNode: true })).toEqual([]);
});

test('two nodes have neither one key nor one address', async () => {
  const twins = nodes.replace(key('b'), key('a')).replace('10.0.0.2', '10.0.0.1');
  expect(await faults(`${genesis}\n${twins}`, tree, { everyNode: true })).toEqual([
    expect.stringContaining('t.yaml:4:22 nodes.center.address: expected another one than that of'),
    expect.stringContaining('t.yaml:4:51 nodes.center.key: expected another one than that of site'),
  ]);
});

test('a port on which no node can listen is refused', async () => {
  const withSite = (given: string) =>
    faults(`${genesis}\n${nodes.replace('1/tcp/7400', `1/tcp/${given}`)}`, tree, {
      everyNode: true,
    });
  const refused = (setting: string) => [
    expect.stringContaining(`nodes.site.${setting}: expected a port of at most 65535`),
  ];
  expect(await withSite('65535')).toEqual([]);
  expect(await withSite('65536')).toEqual(refused('address'));
  expect(await withSite('7400, listen: /ip4/0.0.0.0/tcp/74000')).toEqual(refused('listen'));
  // This node starts, and can call the others.
  expect(await withSite('74000, listen: /ip4/0.0.0.0/tcp/7400')).toEqual([]);
});

test('the limit on threads holds for each node by itself', async () => {
  const withPoolAt = (at: string) => {
    const lines = `  at: center
  children:
    - { name: a, actor: worker, pool: { size: 40 }, config: { key: k } }
    - name: far
      at: ${at}
      children: [{ name: b, actor: worker, pool: { size: 40 }, config: { key: k } }]`;
    return faults(`${genesis}\n${nodes}`, lines, { everyNode: true });
  };
  expect(await withPoolAt('site')).toEqual([]);
  expect(await withPoolAt('center')).toEqual([expect.stringContaining('far.b: 80 threads')]);
});

test('a check of all nodes warns of a name that is none of them', async () => {
  const warnings = async (...set: string[]) => {
    const loaded = await load(`${genesis}\n${nodes}`, tree, { set, everyNode: true });
    return loaded.ok && loaded.value.warnings().map(({ message }) => message);
  };
  expect(await warnings('node.name=cente')).toEqual([
    expect.stringMatching(/all nodes.*cente.*center/),
  ]);
  expect(await warnings('node.name=center')).toEqual([]);
  expect(await warnings()).toEqual([]);
});

test.for(['CYBERMESH', 'CYBERMESH_API', 'CYBERMESH_SERVICE'])(
  'the variables of a Kubernetes Service %s are no settings',
  async (service) => {
    const faultsWith = (...ends: string[]) => {
      const env = Object.fromEntries(ends.map((end) => [`${service}_${end}`, '1']));
      return faults(`${genesis}\n${nodes}`, tree, { env, everyNode: true });
    };
    const links = ['PORT', 'PORT_9441_TCP', 'PORT_2055_UDP_ADDR', 'PORT_9441_TCP_PORT'];
    expect(
      await faultsWith('SERVICE_HOST', 'SERVICE_PORT', 'SERVICE_PORT_API_PORT', ...links),
    ).toEqual([]);
    expect(await faultsWith('PORT')).toHaveLength(1);
    expect(await faultsWith('SERVICE_HOST', 'NAME')).toHaveLength(1);
  },
);
