import { expect, test } from 'vitest';
import { check, warn } from '#actors/telemetry/check.ts';
import { config } from '#actors/telemetry/config.ts';
import type { TopologyView } from '#runtime/topology/view.ts';

const topology = (source: object): TopologyView => ({
  file: '/etc/cybermesh.yaml',
  node: { name: 'n', dataDir: '/tmp/n' },
  genesis: { create: true, file: '', sha256: '' },
  database: { url: 'embedded' },
  sections: {},
  actors: [
    {
      path: 'detection.telemetry',
      name: 'telemetry',
      actor: 'telemetry',
      branch: ['detection'],
      config: config.parse({ source }),
      thread: 'detection.telemetry',
    },
  ],
});

test('a source that is not there is found before the start, at its setting', () => {
  expect(check(topology({ kind: 'pcap', path: '/nowhere/x.pcap' }))).toEqual([
    {
      path: 'detection.telemetry.config.source.path',
      message: '/nowhere/x.pcap does not exist: give the path of a file or folder',
    },
  ]);
});

test('a name that reached the program in another encoding is not called missing', () => {
  const path = Buffer.from('/nowhere/büro.pcap', 'latin1').toString();
  const [problem] = check(topology({ kind: 'pcap', path }));
  expect(problem?.message).toBe(`${path} has a name that is not UTF-8: rename it`);
});

test('a log may come later, but a folder is none', () => {
  expect(check(topology({ kind: 'zeek', path: '/nowhere/conn.log' }))).toEqual([]);
  expect(check(topology({ kind: 'eve', path: '/' }))).toEqual([
    {
      path: 'detection.telemetry.config.source.path',
      message: '/ is not a regular file: give the path of the log itself',
    },
  ]);
});

test('sources that need no file pass', () => {
  expect(check(topology({ kind: 'none' }))).toEqual([]);
  expect(check(topology({ kind: 'synthetic' }))).toEqual([]);
});

test.each([
  [{ kind: 'pcap' }],
  [{ kind: 'flows' }],
  [{ kind: 'synthetic', path: 'x.pcap' }],
  [{ kind: 'pcap', path: 'x.pcap', seed: 1 }],
  [{ kind: 'live' }],
])('settings that do not belong to the source are refused: %j', (source) => {
  expect(config.safeParse({ source }).success).toBe(false);
});

test.each([
  [{ kind: 'eve', path: 'eve.json' }, 128, []],
  [{ kind: 'eve', path: 'eve.json' }, 129, ['ensemble.config.pendingMax']],
  [{ kind: 'netflow' }, 300, ['ensemble.config.pendingMax', 'ml.config.inFlightMax']],
  [{ kind: 'pcap', path: 'x.pcap' }, 300, []],
  [{ kind: 'eve', path: 'eve.json.gz' }, 300, []],
])('batches in flight that engines would skip get a warning: %j, %i', (source, count, limits) => {
  const view = topology(source);
  const actors = Object.entries({
    telemetry: config.parse({ source, batchesInFlightMax: count }),
    ensemble: { pendingMax: 128 },
    ml: { inFlightMax: 256 },
  }).map(([actor, settings]) => ({ ...view.actors[0]!, actor, path: actor, config: settings }));
  expect(warn({ ...view, actors }, { offHeapMb: 1_024 }).map(({ message }) => message)).toEqual(
    limits.map((limit) => expect.stringContaining(limit)),
  );
});
