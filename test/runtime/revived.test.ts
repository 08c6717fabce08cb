/** A transient actor that has stopped itself runs again when its group is restarted. */
import { expect, onTestFinished, test } from 'vitest';
import { startSystem } from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import type { Script } from './fixtures/scripted.ts';
import { counted, numbersOf, run, scriptedLine } from './scripts.ts';

const sendAll: Script = ({ fx, to }) => {
  const receiver = to('group.quitter');
  fx.deliver(receiver, { kind: 'job', key: '', n: 1 }, 1, { kind: 'done' });
  fx.ask(receiver, { kind: 'who', key: '' }, { kind: 'done' }, Number.POSITIVE_INFINITY);
};

test('an actor that runs again is reached by a sender that first tried while it had ended', async () => {
  const folder = temporaryFolder('revived-');
  const members = [
    scriptedLine('quitter', { thread: '.host', restart: 'transient' } as const),
    scriptedLine('crasher', { thread: '.host' }),
  ];
  const group = { name: 'group', intensity: { restarts: 0 }, children: members };
  const children = [scriptedLine('host'), group];
  const system = await startSystem({ dataDir: folder.path, spares: 0, children }, () => {});
  onTestFinished(async () => {
    await system.stop();
    folder.remove();
  });
  const isRunning = (): boolean => system.tree().children![1]!.children![0]!.state === 'running';
  await run(system, 'group.crasher', ({ fx, to }) =>
    fx.watch(to('group.quitter'), { kind: 'end' }),
  );
  await run(system, 'group.quitter', ({ fx }) => fx.stop('normal'));
  await counted(system, 'group.crasher', 'end_normal', 1);
  await run(system, 'host', sendAll);
  await counted(system, 'host', 'done_no_such_actor', 2);
  await run(system, 'group.crasher', () => {
    throw new Error('the group gives up');
  });
  await until(isRunning);
  await run(system, 'host', sendAll);
  const outcomes = () => numbersOf(system, 'host')!.counters;
  await until(() => (outcomes().done ?? 0) + outcomes().done_no_such_actor! === 4);
  expect(outcomes().done).toBe(2);
});
