import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterEach, expect, test } from 'vitest';
import { logLine } from '#runtime/cli/event-log.ts';
import { withMailboxes } from '#runtime/durable/lines.ts';
import { at, type Decider, type RuntimeEvent, type System, startSystem } from '#runtime/library.ts';
import { spread } from '#runtime/remote/spread.ts';
import type { SupervisorSpec } from '#runtime/spec.ts';
import { Deciders } from '#runtime/system/deciders.ts';
import { problemText } from '#runtime/unwatched.ts';
import { actor, until } from '#test/kit/actors/system.ts';
import { ROOT, temporaryFolder } from '#test/kit/node/processes.ts';
import { faller } from './fixtures-deciders/faller.ts';

const made = temporaryFolder('deciders-');
const seen: RuntimeEvent[] = [];
let system: System | undefined;
afterEach(async () => {
  await system?.stop();
  seen.length = 0;
  made.remove();
});

const here = (file: string): URL => new URL(`./fixtures-deciders/${file}.ts`, import.meta.url);
const start = async (): Promise<System> => {
  const children = ['a', 'b'].map((name) => ({ name, actor: 'faller', module: here('faller') }));
  const group = {
    ...({ name: 'group', decider: here('decider'), restart: 'temporary', children } as const),
    ...{ intensity: { restarts: 100 }, backoff: { firstMs: 0, mostMs: 0 } },
  };
  const given = { dataDir: made.path, children: [group] };
  system = await startSystem(given, (event) => void seen.push(event));
  return system;
};
const states = (of: System): unknown => of.tree().children![0]!.children!.map((c) => c.state);
const fall = (of: System, name: string, error: string) =>
  of.tell(at(faller, name), { kind: 'fall', error });
const restarts = (of: System): number =>
  of.metrics().actors.find(({ path }) => path === 'group.a')!.restarts;

test('the code of a group hears of each failure, and restarts a child, stops it, or gives up', async () => {
  const of = await start();
  await fall(of, 'a', 'thrice');
  await until(() => restarts(of) === 1);
  await fall(of, 'a', 'thrice');
  await until(() => restarts(of) === 2);
  await fall(of, 'a', 'thrice');
  await until(() => seen.some((event) => event.kind === 'ended' && event.path === 'group.a'));
  expect(states(of)).toEqual(['failed', 'running']);
  await fall(of, 'b', 'escalate');
  await until(() => seen.some((event) => event.kind === 'escalated'));
  expect(seen.flatMap((event) => (event.kind === 'escalated' ? event.path : []))).toEqual([
    'group',
  ]);
});

test.each([
  ['throw', 'its decider failed: no idea what to do with group.a'],
  ['object', 'its decider failed: { status: 503 }'],
  ['nonsense', "its decider has to answer restart, stop, escalate, and gave 'again'"],
  ['promise', 'its decider has to answer restart, stop, escalate, and gave a promise'],
  ['rejection', 'its decider has to answer restart, stop, escalate, and gave a promise'],
  ['loop', /^its decider failed: Script execution timed out/],
])('code that fails itself (%s) is a failure of its group, and is named', async (error, said) => {
  const of = await start();
  await fall(of, 'a', error);
  await until(() => seen.some((event) => event.kind === 'escalated' && event.path === 'group'));
  const lines = seen.flatMap((event) =>
    event.kind === 'log' && event.path === 'group' ? event.text : [],
  );
  expect(lines).toEqual([typeof said === 'string' ? said : expect.stringMatching(said)]);
  const event = seen.find(({ kind }) => kind === 'escalated')!;
  expect(problemText(event)).toBe('group gives up: its decider did not allow a restart');
  expect(logLine(event)).toMatchObject({ text: expect.stringContaining('its decider') });
});

test('the example of the guide answers as it says', async () => {
  const guide = readFileSync(path.join(ROOT, 'docs/runtime-library.md'), 'utf8');
  const [, code] = /```ts\n(import type \{ Decider \}[\s\S]*?)```/.exec(guide)!;
  mkdirSync(made.path, { recursive: true });
  const file = path.join(made.path, 'example.ts');
  writeFileSync(file, code!);
  const { default: decider } = (await import(pathToFileURL(file).href)) as { default: Decider };
  const of = (error: string, count: number) => decider({ path: 'group.a', error, count });
  expect([of('unknown customer 7', 1), of('late', 3), of('late', 4)]).toEqual([
    ...['stop', 'restart', 'escalate'],
  ]);
});

test('a module without such a function ends the start', async () => {
  const children = [
    { name: 'a', module: here('faller'), pool: { size: 2, decider: here('faller') } },
  ];
  await expect(startSystem({ dataDir: made.path, children })).rejects.toThrow(
    /faller\.ts exports no function by default/,
  );
});

test('the groups that the runtime adds are restarted without asking', async () => {
  const shop = { ...actor('shop', here('faller')), at: 'home', durable: { maxMb: 1 } };
  const given: SupervisorSpec = {
    ...{ kind: 'supervisor', name: 'root', strategy: 'one_for_one', children: [shop] },
    ...{ intensity: { restarts: 1, periodS: 1 }, decider: here('decider').href },
  };
  const all = ['home', 'away'].map((name) => ({ name, address: '', key: '' }));
  const kept = withMailboxes(given, { me: 'home', kafka: undefined });
  const root = spread(kept, { me: 'home', all, unreachableMs: 1000 });
  const deciders = new Deciders(() => {});
  await deciders.load(root);
  const answerFor = (path: string) => deciders.ask(root, '', { path, error: 'stop', count: 1 });
  expect(['nodes', 'mailboxes', 'shop'].map(answerFor)).toEqual(['restart', 'restart', 'stop']);
});
