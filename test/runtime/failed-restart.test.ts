/** A failed start ends its thread, on which an actor of another group may be starting at that moment. */
import { expect, onTestFinished, test } from 'vitest';
import { actor, supervisor, testSystem, until } from '#test/kit/actors/system.ts';
import { fixture } from './driver.ts';

test('an actor whose start is answered while its thread is being ended is started again', async () => {
  const line = (name: string) => actor(name, fixture('second-start'), { thread: '.host' });
  const system = await testSystem([
    actor('host', fixture('echo')),
    supervisor('a', [line('failing')]),
    supervisor('b', [line('sound')]),
  ]);
  onTestFinished(async () => void (await system.end()));
  const opened = (path: string): number =>
    system.metrics().actors.find((one) => one.path === path)?.counters.opened ?? 0;
  // The main thread is held in the failure until the neighbour has opened, so that its thread is not ended before that.
  system.events.subscribe((event) => {
    if (event.kind !== 'crash' || event.crash.path !== 'a.failing') return;
    if (event.crash.error.includes('disk')) while (opened('b.sound') < 2);
  });
  await system.kill('host');
  await until(() => opened('a.failing') === 2);
  await until(() => opened('b.sound') === 3);
  expect(system.metrics().actors.map(({ state }) => state)).not.toContain('failed');
});
