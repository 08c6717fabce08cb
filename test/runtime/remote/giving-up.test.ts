/** Supervisors that give up on one of two nodes. */
import { expect, test } from 'vitest';
import { until } from '#test/kit/actors/system.ts';
import { numbersOf, run, scriptedLine, who } from '../scripts.ts';
import { startPair } from './pair.ts';

const line = (name: string, at: string) => scriptedLine(name, { at, thread: '.nodes' });
const fall = (): never => {
  throw new Error('told to fall');
};

test('a supervisor that gives up leaves the actors of another node reachable', async () => {
  const mixed = { intensity: { restarts: 0 }, children: [line('l', 'home'), line('r', 'away')] };
  const { home } = await startPair({
    intensity: { restarts: 1 },
    children: [
      ...[line('watcher', 'home'), line('far', 'away')],
      { ...mixed, name: 'again' },
      { ...mixed, name: 'once', restart: 'temporary' },
    ],
  });
  for (const path of ['again.l', 'once.l']) await run(home, path, fall);
  await until(() => numbersOf(home, 'again.l')!.restarts === 1);
  await until(async () => (await who(home, 'once.l')) === 'no-such-actor');
  expect([await who(home, 'again.r'), await who(home, 'once.r')]).toEqual(['again.r', 'once.r']);
});
