import { expect, test } from 'vitest';
import { check } from '#actors/api/check.ts';
import { config } from '#actors/api/config.ts';
import { isLoopback } from '#actors/api/http/loopback.ts';
import { anyOf, isNetwork } from '#actors/api/http/networks.ts';
import { stagesIn } from '#actors/api/parts/exposition.ts';
import type { TopologyView } from '#runtime/topology/view.ts';

const topology = (settings: object, branches: readonly string[]): TopologyView => ({
  file: 'x.yaml',
  node: { name: 'x', dataDir: 'data' },
  genesis: { create: true, file: '', sha256: '' },
  database: { url: 'embedded' },
  sections: {},
  actors: [
    ...branches.flatMap((branch) =>
      ['replica', 'executor'].map((actor) => ({
        ...{ path: `${branch}.${actor}`, name: actor, actor, branch: [branch], config: {} },
        thread: `${branch}.replica`,
      })),
    ),
    {
      ...{ path: 'api', name: 'api', actor: 'api', branch: [], thread: 'api' },
      config: config.parse(settings),
    },
  ],
});
const FOUR = ['v1', 'v2', 'v3', 'v4'];

test('the defaults fit the local topology', () => {
  expect(config.parse({})).toMatchObject({ host: '127.0.0.1', port: 9441, from: 'v1' });
  expect(check(topology({}, FOUR))).toEqual([]);
});

const TLS = { cert: 'a.crt', key: 'a.key' };

test('an address that others can reach needs TLS and accounts, and is refused with the remedy', () => {
  const told = (settings: object) => check(topology(settings, FOUR));
  for (const host of ['0.0.0.0', '::', '192.168.1.5', 'example.org', '127.0.0.1.example.org']) {
    expect(told({ host })).toEqual([
      {
        path: 'api.config.host',
        message: `others can reach ${host}, so the API needs tls and accounts (docs/accounts.md); or listen on 127.0.0.1`,
      },
    ]);
    expect(told({ host, tls: TLS })[0]?.message).toContain('needs accounts (');
    expect(told({ host, accounts: {} })[0]?.message).toContain('needs tls (');
    expect(told({ host, tls: TLS, accounts: {} })).toEqual([]);
  }
  expect(told({ trustedProxies: ['127.0.0.1'] })[0]?.path).toBe('api.config.trustedProxies');
  expect(told({ trustedProxies: ['127.0.0.1'], accounts: {} })).toEqual([]);
  const shown = { accounts: { certificates: { alice: 'viewer' } } };
  expect(told({ ...shown, tls: TLS })[0]?.message).toMatch(/set api.tls.ca/);
  expect(told({ ...shown, tls: { ...TLS, ca: 'a.ca' } })).toEqual([]);
});

test('a host with a port or a scheme is refused before the start', () => {
  for (const host of ['127.0.0.1:9441', '[::1]:9441', 'localhost:9441', 'https://node.example']) {
    expect(config.safeParse({ host }).error?.message, host).toContain('without a port');
  }
});

test('networks are addresses with or without a length', () => {
  const isIn = anyOf(['10.0.0.0/8', '192.0.2.7', '2001:db8::/32']);
  const asked = [
    '10.9.9.9',
    '::ffff:10.1.1.1',
    '11.0.0.1',
    '192.0.2.7',
    '192.0.2.8',
    '2001:db8::9',
  ];
  expect(asked.map(isIn)).toEqual([true, true, false, true, false, true]);
  for (const wrong of ['', '10.0.0.0/33', 'example.org', '10.0.0', '::/129', '10.0.0.0/', 'x/8']) {
    expect([wrong, isNetwork(wrong)]).toEqual([wrong, false]);
  }
});

test('loopback is 127.0.0.0/8, ::1 and localhost', () => {
  expect(['127.0.0.1', '127.9.9.9', '::1', '[::1]', 'LOCALHOST'].map(isLoopback)).toEqual(
    Array(5).fill(true),
  );
});

test('a branch that is not there is named, with those that are', () => {
  const problems = check(topology({ from: 'v7', validators: ['v1', 'v8'] }, ['v1', 'v2']));
  expect(problems).toEqual([
    { path: 'api.config.from', message: 'no branch v7 with an executor; there are v1, v2' },
    { path: 'api.config.validators.1', message: 'no branch v8 with a replica; there are v1, v2' },
  ]);
});

test('a node without validators names none', () => {
  expect(check(topology({}, []))).toEqual([]);
});

test('the stages are the counters of the actors that count them, the furthest of several', () => {
  const figure = (actor: string, branch: string, name: string, value: number) => ({
    ...{ actor, path: `${branch}.${actor}`, name, value },
  });
  const stages = stagesIn([
    figure('ingest', 'v1', 'stage_admitted', 7),
    figure('ingest', 'v2', 'stage_admitted', 9),
    figure('enforcer', 'v1', 'stage_acked', 1e21),
    figure('other', 'v1', 'stage_flows', 5),
    figure('ingest', 'v1', 'mempool', 3),
  ]);
  expect(stages).toEqual({
    ...{ flows: 0, vectors: 0, detections: 0, published: 0, admitted: 9, rejected: 0 },
    ...{ committed: 0, policies: 0, applied: 0, acked: 1e21 },
  });
});

test.for(['0.0.0.0/0', '::/0'])('%s as a trusted proxy is reported before the start', (all) => {
  const problems = check(topology({ accounts: {}, trustedProxies: [all] }, FOUR));
  expect(problems).toMatchObject([{ path: 'api.config.trustedProxies' }]);
});

test('the stages of several sensors are added up, as in the report', () => {
  const flows = (path: string) => ({ actor: 'features', path, name: 'stage_flows', value: 5 });
  expect(stagesIn([flows('a.features'), flows('b.features')]).flows).toBe(10);
});
