/** Mistakes that only the compiler would otherwise catch are named to the sender, and harm no other actor. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type RuntimeEvent, type System, startSystem } from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { type Script, scripted } from './fixtures/scripted.ts';
import { counted, note, numbersOf, run, scriptedLine, to, who } from './scripts.ts';

const folder = temporaryFolder('mistakes-');
const seen: RuntimeEvent[] = [];
let system: System;

beforeAll(async () => {
  const options = { dataDir: folder.path, spares: 0, children: [scriptedLine('host')] };
  system = await startSystem(options, (event) => void seen.push(event));
});
afterAll(async () => {
  await system.stop();
  folder.remove();
});

const lineOf = (name: string) =>
  scriptedLine(name, { thread: 'host', restart: 'temporary' } as const);

/** Resolves to the error with which the script crashes a running actor, or to undefined if it does not. */
const errorOf = async (name: string, script: Script): Promise<string | undefined> => {
  await run(system, name, script);
  if ((await who(system, name)) === name) return undefined;
  const crashes = () => seen.flatMap((event) => (event.kind === 'crash' ? event.crash : []));
  return (await until(() => crashes().find(({ path }) => path === name))).error;
};

test('a message to undefined does not go to the receiver of the one before', async () => {
  await system.start(scripted, lineOf('careless'));
  await run(system, 'careless', ({ fx, to }) =>
    fx.tell(to('host'), { kind: 'note', key: '', n: 1, text: '' }),
  );
  await counted(system, 'host', 'note', 1);
  await system.start(scripted, lineOf('newcomer'));
  const error = await errorOf('careless', ({ fx }) =>
    fx.tell(undefined, { kind: 'note', key: '', n: 2, text: '' }),
  );
  expect(numbersOf(system, 'host')?.gauges.newest).toBe(1);
  expect(error).toBe('undefined is not an address');
});

test('the result of a start is not an address', async () => {
  const started = await system.start(scripted, lineOf('whole'));
  await expect(system.tell(started as never, note(1) as never)).rejects.toThrow(
    'the result of a start is not an address: check its `ok` and use its `value`',
  );
});
