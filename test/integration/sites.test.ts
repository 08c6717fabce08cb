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

/** Longer than the test: who was blocked stays so. */
const TTL_S = 3600;
/** What gets no answer in this time is dropped, on a machine that is busy, too. */
const SURE_MS = 2000;
/** Against a site that never blocks, and no claim: the flood ends when it is dropped. */
const FLOOD_MS = 240_000;
/** Five hundred connections a second: a flood for every rule, and work for nobody's processor. */
const REST_MS = 30;

/** A flood that nobody will stop lasts several times as long as it takes to find one. */
const UNANSWERED_MS = 5000;

/** What a site cannot make anew in its data folder. */
const KEYS = ['keys', 'node.pem'];

const folder = temporaryFolder();
const nodes = new Map<NodeName, Running>();
let sites: Sites;
let attacker = 1;

const start = (name: NodeName): void => void nodes.set(name, sites.start(name));
const output = (name: NodeName): string => nodes.get(name)!.output();

/** Floods the victim of a site until it answers no more, from an address that nobody has had. */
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
/** Batches of packets that have reached what follows the sensor's reader. */
const batchesRead = async (site: SiteName): Promise<number> => {
  const tree = JSON.parse(await asked('tree', site)) as TreeNode;
  return actorNodes(tree).find(({ actor }) => actor === 'features')!.messages!;
};

describe.skipIf(!isRoot || !hasPrograms('ip', 'nft'))(
  'engines at a center, sensors and firewalls at two sites (needs root and ip and nft)',
  () => {
    beforeAll(async () => {
      // The south judges its traffic itself: what it finds while the center is away has to arrive later.
      // Several attackers of one victim would be one incident, which is told again only when it has grown.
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
      // Nobody judges what the north sees; the south finds its attacker, and can tell nobody.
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
      // The engines have seen more than the first beginning of this sensor.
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
