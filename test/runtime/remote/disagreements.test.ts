/** Nodes whose topologies or clocks differ. */
import { expect, test } from 'vitest';
import { statusText } from '#runtime/cli/status.ts';
import { disagreementsOf } from '#runtime/metrics/snapshot.ts';
import { comparing } from '#runtime/remote/disagreements.ts';
import type { Hello } from '#runtime/remote/hello.ts';
import type { Stage } from '#runtime/remote/stage.ts';
import { until } from '#test/kit/actors/system.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { counted, run, scriptedLine, who } from '../scripts.ts';
import { nodesOf } from './pair.ts';

test('status names an actor that each node places on the other, until one is corrected', async () => {
  const begin = await nodesOf(['home', 'away']);
  const tree = (at: string) => ({ children: [scriptedLine('engine', { at })] });
  const [home, away] = await Promise.all([
    begin('home', tree('away')),
    begin('away', tree('home')),
  ]);
  const node = { node: 'home', state: 'running', pid: 1, uptimeS: 0, deadLetters: { total: 0 } };
  const status = (): string => statusText(node as never, home.tree(), []);
  await until(() => status().includes('nodes disagree'));
  expect(status()).toContain('away  reached\nnodes disagree\n  away does not run engine,');
  await away.stop();
  await begin('away', tree('away'));
  await until(async () => (await who(home, 'engine')) === 'engine');
  await until(() => Object.keys(disagreementsOf(home.tree())).length === 0);
});

test('it is no disagreement that every node writes to the topic of a durable mailbox', async () => {
  const begin = await nodesOf(['home', 'away']);
  const kafka = { brokers: [`127.0.0.1:${await freePort()}`] };
  const shop = scriptedLine('shop', { at: 'away', durable: { topic: 'orders' } });
  const tree = { kafka, children: [shop] };
  const [home] = await Promise.all([begin('home', tree), begin('away', tree)]);
  await until(async () => (await who(home, 'shop')) === 'shop');
  expect(disagreementsOf(home.tree())).toEqual({});
});

test('a watcher hears that an actor is unreachable if its node is reached but does not offer it', async () => {
  const begin = await nodesOf(['home', 'away']);
  const host = scriptedLine('host', { at: 'home' });
  const home = await begin('home', { children: [host, scriptedLine('far', { at: 'away' })] });
  await run(home, 'host', ({ fx, to }) => fx.watch(to('far'), { kind: 'end' }));
  await begin('away', { children: [host] });
  expect(await counted(home, 'host', 'end_unreachable', 1)).toBe(1);
});

const ADDRESS = '/ip4/10.0.0.2/tcp/7400';
const PLACES = { bus: 'center', sensor: 'north', agent: 'south' };

/** The center, as it hears the greetings of north. */
const center = () => {
  const [log, shown] = [[] as string[], [] as (readonly string[])[]];
  const stage = {
    ...{ incarnation: () => 0, programOf: () => 0 },
    placement: () => new Map(Object.entries(PLACES)),
    log: (level: string, text: string) => log.push(`${level}: ${text}`),
    disagree: (_: string, lines: readonly string[]) => shown.push(lines),
  };
  const north = { name: 'north', address: ADDRESS, key: '' };
  const compare = comparing(stage as unknown as Stage, 'center', north);
  const hear = (
    { runs = ['sensor'], aheadMs = 0, waitedMs = 0, isEarlier = false, ...more },
    misfits: string[] = [],
  ): void => {
    const atMs = Date.now() + aheadMs - waitedMs;
    const self = { name: 'north', address: ADDRESS, atMs, ...more };
    const actors = runs.map((path) => ({ path, fingerprint: '0' }));
    compare({ actors, ...(!isEarlier && { self, leadMs: -aheadMs }) } as unknown as Hello, misfits);
  };
  return { log, shown, hear };
};

test.each([
  [{ runs: [] }, 'north does not run sensor, although the topology here says so'],
  [{ runs: ['sensor', 'bus'] }, 'north and this node both run bus'],
  [{ runs: ['sensor', 'agent'] }, 'north runs agent, which the topology here places on south'],
  [{ name: 'nord' }, 'the node with the key of north calls itself nord'],
  [
    { address: '/ip4/10.0.0.9/tcp/7400' },
    `north gives its address as /ip4/10.0.0.9/tcp/7400, but nodes.north.address here is ${ADDRESS}`,
  ],
  [{ aheadMs: 600_000 }, 'the clock of north is 10 min ahead of the clock here'],
  [{ aheadMs: -600_000 }, 'the clock of north is 10 min behind the clock here'],
])('a difference is logged once, and shown while it lasts: %j', (how, text) => {
  const { log, shown, hear } = center();
  for (const greeting of [how, how, {}]) hear(greeting);
  expect(log).toEqual([`warn: ${text}`]);
  expect(shown).toEqual([[text], []]);
});

test.each([
  { isEarlier: true },
  { runs: ['sensor', 'new-in-its-release'] },
  { address: '/ip4/0.0.0.0/tcp/7400' },
  { aheadMs: 5000 },
  { waitedMs: 600_000 },
])('this is no disagreement: %j', (how) => {
  const { log, shown, hear } = center();
  hear(how);
  expect([log, shown]).toEqual([[], []]);
});

test('an incompatible release, which is logged already, is only shown', () => {
  const { log, shown, hear } = center();
  hear({}, ['it differs']);
  expect([log, shown]).toEqual([[], [['it differs']]]);
});
