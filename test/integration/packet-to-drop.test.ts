/** From the first packet of an attack to the drop. Attacker, client, sensor and victim each have a network of their own. */
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { until } from '#test/kit/actors/system.ts';
import {
  attackers,
  CLIENT,
  isRoot,
  type Scene,
  scene,
  VICTIM,
} from '#test/kit/machine/namespaces.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';
import { fatesOf } from '#test/kit/node/fates.ts';
import { lastWords, type Running, temporaryFolder } from '#test/kit/node/processes.ts';
import { startInSensor } from '#test/kit/node/victim-node.ts';

const SERVICE = 80;
/** The lifetime starts at the proposal. On a busy machine ten seconds may pass before the first packet is dropped. */
const TTL_S = 30;
const [SCANNER, FLOODER] = [attackers(4, 1), attackers(4, 2)];
const TRY_MS = 250;
/** A probe without an answer after this time counts as dropped. It is long enough for a busy machine. */
const SURE_MS = 2000;
/** The pause between connections in each of the flood's sixteen loops, which gives about 500 connections per second. */
const REST_MS = 30;
/** The pause between two requests of the client. */
const CLIENT_PAUSE_MS = 250;

let world: Scene | undefined;
let node: Running | undefined;
const folder = temporaryFolder();

const flood = {
  op: 'flood',
  to: VICTIM[4],
  port: SERVICE,
  sureMs: SURE_MS,
  restMs: REST_MS,
} as const;
const request = { op: 'tcp', to: VICTIM[4], port: SERVICE, timeoutMs: SURE_MS } as const;
const connect = async (from: string): Promise<string> =>
  String(await world!.attacker.ask({ ...request, from }));

type Client = ReturnType<typeof steadyClient>;

/** A client whose requests go on by themselves until it is stopped; `outcomes` grows with each. */
const steadyClient = () => {
  const outcomes: string[] = [];
  let isOver = false;
  const going = (async () => {
    while (!isOver) {
      outcomes.push(String(await world!.client!.ask({ ...request, from: CLIENT })));
      await pause(CLIENT_PAUSE_MS);
    }
  })();
  const stop = async (): Promise<void> => {
    isOver = true;
    await going;
  };
  return { outcomes, stop };
};

/** One probe of a connect() scan, which opens a connection and resets it. */
const scan = async (port: number): Promise<string> => {
  const probe = { from: SCANNER, to: VICTIM[4], port, timeoutMs: TRY_MS, reset: true };
  return String(await world!.attacker.ask({ op: 'tcp', ...probe }));
};

/** Checks that the attacker is blocked completely, and that the client is unaffected. */
const isDropped = async (attacker: string, { outcomes }: Client): Promise<void> => {
  const before = outcomes.length;
  expect(await world!.attacker.ask({ ...flood, from: attacker, lastMs: SURE_MS })).toMatch(/^0 /);
  expect(outcomes.length).toBeGreaterThan(before);
  expect(world!.victim.exec('nft', 'list', 'table', 'inet', 'cybermesh')).toContain(attacker);
};

const wasServed = async ({ outcomes, stop }: Client): Promise<void> => {
  await stop();
  expect(new Set(outcomes)).toEqual(new Set(['open']));
};

describe.skipIf(!isRoot || !hasPrograms('ip', 'nft'))(
  'agreed on by four validators and dropped in the kernel of the victim, while a client is served (needs root and ip and nft)',
  () => {
    beforeAll(async () => {
      world = await scene([SERVICE, 22, 443], { gateway: true });
      node = await startInSensor(world, folder.path, TTL_S);
    });
    afterAll(async () => {
      node?.signal('SIGKILL');
      await node?.done;
      world?.remove();
      folder.remove();
    });

    test('a scan is seen on the wire and dropped until its time is over', async () => {
      const client = steadyClient();
      expect(await connect(SCANNER)).toBe('open');
      const beganMs = performance.now();
      let droppedMs = 0;
      for (let port = 1; droppedMs === 0; port++) {
        const triedMs = performance.now();
        const target = [SERVICE, 22, 443][port % 8] ?? port;
        const silent = (await scan(target)) === 'timeout';
        if (silent && (await connect(SCANNER)) === 'timeout') droppedMs = triedMs - beganMs;
        if (triedMs - beganMs > 60_000) {
          throw new Error(`the attacker was never dropped:\n${lastWords(node!.output())}`);
        }
      }
      console.log(`first attack packet to first dropped one: ${droppedMs.toFixed(0)} ms`);
      await isDropped(SCANNER, client);
      await until(async () => (await connect(SCANNER)) === 'open', (TTL_S + 30) * 1000);
      await wasServed(client);
    });

    test('a flood of whole connections is dropped', async () => {
      const client = steadyClient();
      const refused = world!.victim.refusedByListeners();
      const wish = { ...flood, from: FLOODER, lastMs: 60_000 };
      const outcome = String(await world!.attacker.ask(wish));
      const [opened, droppedMs] = outcome.split(' ').map(Number);
      console.log(`flood: ${opened} connections, first dropped packet after ${droppedMs} ms`);
      // Whatever got no answer was dropped by the firewall, and by nothing else.
      expect(world!.victim.refusedByListeners()).toBe(refused);
      expect(opened).toBeGreaterThan(100);
      expect(droppedMs).toBeGreaterThan(0);
      await isDropped(FLOODER, client);
      await wasServed(client);
    });

    test('Ctrl-C ends the node, and its disks tell of commits, acknowledgements and no fork', async () => {
      node!.signal('SIGINT');
      expect((await node!.done).code).toBe(0);
      const fates = fatesOf(folder.path);
      expect(fates.forks).toEqual([]);
      expect(fates.committed.length).toBeGreaterThan(0);
      expect(fates.acks.applied.length).toBeGreaterThan(0);
    });
  },
);
