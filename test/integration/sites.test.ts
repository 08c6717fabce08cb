/** config/sites.yaml as three processes, each in a network of its own. */
import { readdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { TreeNode } from '#runtime/actor.ts';
import { actorNodes } from '#runtime/metrics/snapshot.ts';
import { until } from '#test/kit/actors/system.ts';
import { attackers, isRoot, VICTIM } from '#test/kit/machine/namespaces.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';
import { commandLine } from '#test/kit/node/command-line.ts';
import { lastWords, type Running, temporaryFolder } from '#test/kit/node/processes.ts';
import {
  layOutSites,
  type NodeName,
  SITES,
  type SiteName,
  type Sites,
} from '#test/kit/node/sites.ts';

/** Blocks outlast the test. */
const TTL_S = 3600;
/** A probe without an answer after this time counts as dropped. It is long enough for a busy machine. */
const SURE_MS = 2000;
/** This is only a timeout for a site that never blocks. The flood ends as soon as it is dropped. */
const FLOOD_MS = 240_000;
/** This gives 500 connections per second, which every rule takes for a flood but which costs little processor time. */
const REST_MS = 30;

/** The duration of a flood that will not be blocked. It is several times the time to detect one. */
const UNANSWERED_MS = 5000;

/** The files in a site's data folder that it cannot recreate. */
const KEYS = ['keys', 'node.pem'];

const folder = temporaryFolder();
const nodes = new Map<NodeName, Running>();
let sites: Sites;
let attacker = 1;

const start = (name: NodeName): void => void nodes.set(name, sites.start(name));
const output = (name: NodeName): string => nodes.get(name)!.output();

/** Floods a site's victim from an unused address, until it no longer answers. */
const attack = async (site: SiteName, lastMs = FLOOD_MS) => {
  const from = attackers(4, ++attacker);
  const flood = { op: 'flood', to: VICTIM[4], port: 80, sureMs: SURE_MS, restMs: REST_MS } as const;
  const [, droppedMs] = String(await sites[site].attacker.ask({ ...flood, from, lastMs }))
    .split(' ')
    .map(Number);
  return { from, isDropped: droppedMs! >= 0 };
};
const blocks = (site: SiteName, address: string): boolean =>
  sites[site].victim.exec('nft', 'list', 'table', 'inet', 'cybermesh').includes(address);

const asked = async (command: 'status' | 'tree', name: NodeName): Promise<string> =>
  (await commandLine(command, '--data', path.join(folder.path, name), '-o', 'json')).out;
const statusOf = async (name: NodeName) =>
  JSON.parse(await asked('status', name)) as {
    readonly state: string;
    readonly others: object;
    readonly actors: readonly { readonly path: string; readonly restarts: number }[];
  };
/** The number of packet batches that the site's features actor has received. */
const batchesRead = async (site: SiteName): Promise<number> => {
  const tree = JSON.parse(await asked('tree', site)) as TreeNode;
  return actorNodes(tree).find(({ actor }) => actor === 'features')!.messages!;
};

describe.skipIf(!isRoot || !hasPrograms('ip', 'nft'))(
  'engines at a center, sensors and firewalls at two sites (needs root and ip and nft)',
  () => {
    beforeAll(async () => {
      // The south runs its own engines, so what it detects while the center is down must arrive later. The
      // cool-down is short because several attackers of one victim would form one incident, which is reported
      // again only when it has grown.
      const apart = SITES.map((site) => `${site}.sensor.ensemble.config.coolDownS=1`);
      const set = ['south.engines.at=south', ...apart];
      sites = await layOutSites(folder.path, { ttlLadderS: [TTL_S] }, set);
      for (const name of ['center', 'north', 'south'] as const) start(name);
      for (const one of nodes.values()) await one.saw(/"every actor runs"/);
      for (const site of ['north', 'south'] as const) {
        await nodes.get(site)!.saw(/"center is reached"/);
      }
    });
    afterAll(async () => {
      for (const one of nodes.values()) {
        one.signal('SIGKILL');
        await one.done;
      }
      sites?.remove();
      folder.remove();
    });

    test('an attack at a site is found by the engines at the center, and blocked at the site', async () => {
      const { from, isDropped } = await attack('north');
      expect(isDropped).toBe(true);
      expect(blocks('north', from)).toBe(true);
      const { actors, others } = await statusOf('north');
      expect(actors.map(({ path }) => path)).not.toContain('north.engines.rules');
      expect(others).toEqual({ center: 'reached', south: 'reached' });
    });

    const ways = {
      'the link is cut': {
        leave: async () => sites.connect(false),
        comeBack: async () => sites.connect(true),
      },
      'its process is killed': {
        leave: async () => {
          nodes.get('center')!.signal('SIGKILL');
          await nodes.get('center')!.done;
        },
        comeBack: async () => start('center'),
      },
    };
    test.each(Object.entries(ways))('%s: sites go on, and nothing is lost', async (_, way) => {
      const before = output('north').length;
      await way.leave();
      await until(() => output('north').slice(before).includes('center is unreachable'));
      expect((await statusOf('north')).state).toBe('running');
      const batches = await batchesRead('north');
      // The north's traffic is not analysed now. The south detects its attacker, but cannot report it.
      const [unseen, found] = await Promise.all([
        attack('north', SURE_MS),
        attack('south', UNANSWERED_MS),
      ]);
      expect([unseen.isDropped, found.isDropped]).toEqual([false, false]);
      await until(async () => (await batchesRead('north')) > batches);
      await until(() => output('north').slice(before).includes('engines were late and abstain'));
      await way.comeBack();
      await until(() => blocks('south', found.from), undefined, 250);
      const next = await attack('north');
      expect(next.isDropped, lastWords(output('north'))).toBe(true);
      expect(blocks('north', next.from)).toBe(true);
      for (const site of ['north', 'south'] as const) {
        const { actors } = await statusOf(site);
        expect(actors.filter(({ restarts }) => restarts > 0)).toEqual([]);
      }
    });

    test('a site that has lost all but its keys is judged and protected as before', async () => {
      const own = path.join(folder.path, 'north');
      const restart = async (): Promise<void> => {
        start('north');
        await nodes.get('north')!.saw(/"center is reached"/);
        await nodes.get('north')!.saw(/"every actor runs"/);
      };
      const kill = async (): Promise<void> => {
        nodes.get('north')!.signal('SIGKILL');
        await nodes.get('north')!.done;
      };
      // The sensor is restarted first, so that the engines have seen a later run of it than its first.
      await kill();
      await restart();
      expect((await attack('north')).isDropped).toBe(true);
      await kill();
      for (const name of readdirSync(own)) {
        if (!KEYS.includes(name)) rmSync(path.join(own, name), { recursive: true });
      }
      await restart();
      const { from, isDropped } = await attack('north');
      expect(isDropped, lastWords(output('north'))).toBe(true);
      expect(blocks('north', from)).toBe(true);
    });
  },
);
