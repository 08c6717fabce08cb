/** What metrics, the console and the program's calls say of an actor on another node. */
import { expect, test } from 'vitest';
import { OPERATIONS } from '#actors/api/requests/operations.ts';
import { inspect } from '#runtime/cli/inspect.ts';
import type { Asking } from '#runtime/cli/verb.ts';
import { topLines, topRows } from '#runtime/live/top-view.ts';
import { until } from '#test/kit/actors/system.ts';
import { run, scriptedLine, who } from '../scripts.ts';
import { to } from './obedient.ts';
import { startPair } from './pair.ts';

const openPair = () =>
  startPair({
    children: ['far', 'brief'].map((name) =>
      scriptedLine(name, { at: 'away', thread: '.nodes', restart: 'transient' } as const),
    ),
  });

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
  await expect(home.inside.restart('nodes.away')).rejects.toThrow('kill it to reconnect');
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

test('a call of the program rejects if its message is too large for another node', async () => {
  const module = new URL('./obedient.ts', import.meta.url);
  const away = { at: 'away', thread: '.nodes' };
  const children = [scriptedLine('far', away), { name: 'peer', module, ...away }];
  const { home } = await startPair({ children });
  const head = new Uint8Array(17 << 20);
  const [bulk, why] = [{ head, tail: head }, 'too large for another node'];
  await expect(home.ask(to('peer'), { kind: 'weigh', ...bulk })).rejects.toThrow(why);
  await expect(home.deliver(to('peer'), { kind: 'job', ...bulk })).rejects.toThrow(why);
});

test('a name that fits actors on both nodes means the one on the node that is asked', async () => {
  const site = (name: string, at: string) => ({ name, at, children: [scriptedLine('probe')] });
  const sites = [site('north', 'home'), site('south', 'away'), site('west', 'away')];
  const { home, away } = await startPair({
    children: [...sites, scriptedLine('far', { at: 'away' })],
  });
  expect((await home.inside.inspect('probe')).path).toBe('north.probe');
  await expect(away.inside.inspect('probe')).rejects.toThrow(/mean south.probe, west.probe$/);
});
