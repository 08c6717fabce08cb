/** What metrics and the console say of an actor on another node. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { OPERATIONS } from '#actors/api/requests/operations.ts';
import { writeKeyPair } from '#native/crypto.ts';
import { inspect } from '#runtime/cli/inspect.ts';
import type { Asking } from '#runtime/cli/verb.ts';
import { startSystem } from '#runtime/library.ts';
import { topLines, topRows } from '#runtime/live/top-view.ts';
import { until } from '#test/kit/actors/system.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { run, scriptedLine, who } from '../scripts.ts';

const openPair = async () => {
  const folder = temporaryFolder('operators-');
  const nodeOf = async (name: string) => {
    mkdirSync(join(folder.path, name));
    const { publicKey } = writeKeyPair(join(folder.path, name, 'node.pem'));
    const address = `/ip4/127.0.0.1/tcp/${await freePort()}`;
    return { address, key: Buffer.from(publicKey).toString('hex') };
  };
  const nodes = { home: await nodeOf('home'), away: await nodeOf('away') };
  const children = ['far', 'brief'].map((name) =>
    scriptedLine(name, { at: 'away', thread: '.nodes', restart: 'transient' } as const),
  );
  const begin = (name: string) => {
    const options = { name, nodes, dataDir: join(folder.path, name), spares: 0, children };
    return startSystem({ ...options, unreachableMs: 600_000 }, () => {});
  };
  const [home, away] = await Promise.all([begin('home'), begin('away')]);
  onTestFinished(async () => {
    await Promise.all([home.stop(), away.stop()]);
    folder.remove();
  });
  await until(async () => (await who(home, 'far')) === 'far');
  return { home, away };
};

test('an actor on another node is not shown as up once it has ended or its node is away', async () => {
  const { home, away } = await openPair();
  const up = (path: string): string | undefined =>
    new RegExp(`^cybermesh_actor_up\\{actor="${path}"\\} (.*)$`, 'm').exec(home.metricsText())?.[1];
  const stateOf = (path: string) => home.tree().children!.find((one) => one.path === path)!.state;
  expect([up('far'), up('brief')]).toEqual(['1', '1']);
  await run(away, 'brief', ({ fx }) => fx.stop('normal'));
  await until(async () => (await who(home, 'brief')) === 'no-such-actor');
  expect.soft([up('brief'), stateOf('brief')]).toEqual(['0', 'stopped']);
  await away.stop();
  await until(() => stateOf('far') === 'starting');
  expect(up('far')).toBe('0');
  const { actors } = await home.inside.numbers();
  expect(actors.find(({ path }) => path === 'far')!.state).toBe('starting');
});

test('an intervention in an actor on another node is refused with the name of that node', async () => {
  const { home } = await openPair();
  for (const call of ['suspend', 'resume', 'restart', 'kill'] as const) {
    await expect.soft(home.inside[call]('far')).rejects.toThrow('far runs on the node away');
  }
  expect(home.notices()).toEqual([]);
  expect(await who(home, 'far')).toBe('far');
});

test('inspect and top do not pass off the stand-in as the actor on another node', async () => {
  const { home, away } = await openPair();
  const shown = async ({ inside }: typeof home): Promise<string> => {
    const lines: string[] = [];
    const asking = { node: inside, io: { json: false, out: (text: string) => lines.push(text) } };
    await inspect.run(asking as unknown as Asking, { options: {}, positionals: ['far'] });
    return lines.join('\n');
  };
  expect.soft(await home.inside.inspect('far')).toMatchObject({ at: 'away' });
  expect(await shown(home)).toContain('far runs on the node away');
  expect(await shown(away)).not.toContain('stand-in');
  expect.soft(OPERATIONS['GET /runtime/tree'].answer.safeParse(home.tree()).error).toBeUndefined();
  const numbers = await home.inside.numbers();
  const [head, ...table] = topLines(numbers, undefined, 'name', { columns: 200, rows: 50 });
  expect.soft(head).toContain('elsewhere');
  expect
    .soft(table.find((line) => line.startsWith('far')))
    .toMatch(/^far +at away( +[\d.]+){3}( +-){6}$/);
  expect(topRows(numbers, undefined, 'name')).toContainEqual(
    expect.objectContaining({ path: 'far', at: 'away' }),
  );
});
