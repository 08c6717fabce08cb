/** Mistakes that only the compiler would otherwise catch are named to the sender, and harm no other actor. */
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { address, type RuntimeEvent, type System, startSystem } from '#runtime/library.ts';
import { warnOnce } from '#runtime/mailbox/misuse.ts';
import { Timers } from '#runtime/mailbox/timers.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { fixture } from './driver.ts';
import { viewer } from './fixtures/protocol.ts';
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

const warningsOf = (path: string): readonly string[] =>
  seen.flatMap((event) => (event.kind === 'log' && event.path === path ? event.text : []));

test('a whole message in place of its `replyTo` or `delivery` is named once, and stops nobody', async () => {
  await system.start(scripted, lineOf('hasty'));
  const error = await errorOf('hasty', ({ fx }) => {
    for (const message of [{ kind: 'who' }, { kind: 'transfer', from: 0 }]) {
      fx.reply(message, { path: '' });
      fx.confirm(message);
      fx.whenCancelled(message, { kind: 'cancelled' });
    }
    fx.log('info', 'done');
  });
  expect(error).toBeUndefined();
  await until(() => warningsOf('hasty').includes('done'));
  expect(warningsOf('hasty')).toEqual([
    'the first argument of fx.reply must be the `replyTo` of a message declared with `question`',
    'the first argument of fx.confirm must be the `delivery` of a message declared with `delivery`',
    'the first argument of fx.whenCancelled must be the `replyTo` of a message declared with `question`',
    'done',
  ]);
});

test.each<[string, Script]>([
  ['reply', ({ fx }) => fx.reply(undefined, {})],
  ['confirm', ({ fx }) => fx.confirm(undefined)],
])('the crash of a %s to undefined says what is missing', async (name, script) => {
  await system.start(scripted, lineOf(name));
  expect(await errorOf(name, script)).toMatch(`the first argument of fx.${name} must be the`);
});

const MISSENT: { readonly [name: string]: readonly [Script, string] } = {
  'told-job': [
    ({ fx, to }) => fx.tell(to('host'), { kind: 'job', key: '', n: 1 }),
    'job of scripted is declared with `delivery`: send it with `deliver`, not with `tell`',
  ],
  'told-question': [
    ({ fx, to }) => {
      fx.tell(to('host'), { kind: 'note', key: '', n: 1, text: '' });
      fx.tell(to('host'), { kind: 'who', key: '' });
    },
    'send it with `ask`, not with `tell`',
  ],
  'asked-job': [
    ({ fx, to }) => fx.ask(to('host'), { kind: 'job', key: '', n: 1 }, { kind: 'asked' }),
    'send it with `deliver`, not with `ask`',
  ],
  'delivered-question': [
    ({ fx, to }) => fx.deliver(to('host'), { kind: 'who', key: '' }, 1, { kind: 'sent' }),
    'send it with `ask`, not with `deliver`',
  ],
};

test.each(Object.entries(MISSENT))(
  'a message that would be lost for the way it is sent crashes its sender: %s',
  async (name, [script, error]) => {
    await system.start(scripted, lineOf(name));
    expect(await errorOf(name, script)).toContain(error);
  },
);

test('an actor may ask or deliver a plain message, which is handled, and is warned once', async () => {
  await system.start(scripted, lineOf('lax'));
  await system.start(scripted, lineOf('lenient'));
  const error = await errorOf('lax', ({ fx, to }) => {
    const plain = { kind: 'note', key: '', n: 1, text: '' };
    fx.deliver(to('lenient'), plain, 1, { kind: 'sent' });
    fx.ask(to('lenient'), plain, { kind: 'asked' });
    fx.deliver(to('lenient'), plain, 2, { kind: 'sent' });
    fx.log('info', 'done');
  });
  expect(error).toBeUndefined();
  expect(await counted(system, 'lenient', 'note', 3)).toBe(3);
  await until(() => warningsOf('lax').includes('done'));
  expect(warningsOf('lax')).toEqual([
    'note of scripted is not declared with `delivery`, so it is never acknowledged, and later deliveries wait behind it',
    'note of scripted is not declared with `question`, so it is never answered',
    'done',
  ]);
});

test('a thread remembers a limited number of warnings, because addresses may be named at run time', () => {
  const said: string[] = [];
  const host = { log: (_actor: unknown, _level: string, text: string) => said.push(text) };
  for (let n = 0; n < 1000; n++) warnOnce(host as never, {} as never, `job-${n}`);
  expect(said).toHaveLength(256);
});

test('the program may send any message to a local actor in either way', async () => {
  await system.start(scripted, lineOf('local'));
  await system.tell(to('local'), { kind: 'job', key: '', n: 1 } as never);
  await system.tell(to('local'), { kind: 'newQuestion', key: '' } as never);
  const asked = [note(1), { kind: 'newJob', key: '' }].map((message) =>
    system.ask(to('local'), message as never, Number.POSITIVE_INFINITY),
  );
  await Promise.race([...asked, who(system, 'local')]);
  const handled = { job: 1, newQuestion: 1, note: 1, newJob: 1 };
  expect(numbersOf(system, 'local')?.counters).toMatchObject(handled);
});

test('a durable mailbox takes only what is declared as a delivery', async () => {
  await system.start(scripted, { ...lineOf('ledger'), durable: true });
  await system.start(scripted, lineOf('clerk'));
  const error = await errorOf('clerk', ({ fx, to }) =>
    fx.deliver(to('ledger'), { kind: 'note', key: '', n: 1, text: '' }, 1, { kind: 'sent' }),
  );
  expect(error).toContain('send it with `tell`, not with `deliver`');
});

test('a timeout may be text, as it comes from the environment', async () => {
  await system.start(scripted, lineOf('patient'));
  await run(system, 'patient', ({ fx, to }) => {
    const { out } = fx.mailbox;
    fx.ask(to('host'), { kind: 'who', key: '' }, { kind: 'asked' }, 600_000);
    const byNumber = out.deadline;
    fx.ask(to('host'), { kind: 'who', key: '' }, { kind: 'asked' }, '600000');
    fx.gauge('is_as_late', Number(out.deadline >= byNumber));
  });
  const answer = await system.ask(to('patient'), { kind: 'who', key: '' }, '600000' as never);
  expect.soft(answer.ok).toBe(true);
  await who(system, 'patient');
  expect(numbersOf(system, 'patient')?.gauges.is_as_late).toBe(1);
});

test('a timeout whose text is no number sets no limit', async () => {
  await system.start(scripted, lineOf('vague'));
  await run(system, 'vague', ({ fx, to, state }) => {
    state.answered = () => fx.emit('ended', 1);
    fx.ask(to('host'), { kind: 'who', key: '' }, { kind: 'asked' }, '5s');
  });
  await counted(system, 'vague', 'ended', 1);
  await who(system, 'vague');
  expect(numbersOf(system, 'vague')?.counters.asked).toBe(1);
});

test('a start whose thread names an actor of another group fails with the path to write', async () => {
  const started = await system.start(scripted, { name: 'apart', children: [lineOf('inner')] });
  expect(started.ok || started.reason).toBe(
    'apart.inner: thread host is not a running actor in the same group; did you mean .host?',
  );
});

test('a start whose module has none of the messages of the address succeeds, with one warning', async () => {
  const other = address('other', { go: {} });
  for (const name of ['mixed-up', 'mixed-up-too']) {
    expect((await system.start(other, { ...lineOf(name), actor: 'other' })).ok).toBe(true);
  }
  const said = seen.flatMap((event) => (event.kind === 'log' ? event.text : []));
  expect(said.filter((text) => text.includes('none of the messages'))).toEqual([
    'mixed-up declares none of the messages of other: is its `module` the right one?',
  ]);
});

test('a child of the initial tree that does not fit an address is named once, if that address is used', async () => {
  const module = fixture('scripted');
  const children = [
    // Every scripted actor sends to `host`.
    { name: 'host', actor: 'scripted', module: fixture('viewer') },
    { name: 'unused', module, thread: 'host' },
    { name: 'other', module, thread: 'host' },
  ];
  const said: string[] = [];
  const own = await startSystem({ dataDir: folder.path, spares: 0, children }, (event) => {
    if (event.kind === 'log') said.push(event.text);
  });
  onTestFinished(async () => void (await own.stop()));
  const other = address('other', { go: {} });
  for (const _ of [1, 2]) {
    expect(await own.tell(other, { kind: 'go' })).toBe(true);
    expect(await own.tell(address(viewer.name, other.declaration), { kind: 'go' })).toBe(false);
  }
  expect(said).toEqual([
    'host declares none of the messages of scripted: is its `module` the right one?',
    'other declares none of the messages of other: is its `module` the right one?',
    "host is not found by the address viewer of its module: give it `actor: 'viewer'`",
  ]);
});

test('an address that declares a message unlike its actor does is named with that message', async () => {
  const { run, note } = scripted.declaration;
  const copies = {
    shorter: { run, note: { ...note } },
    shifted: { note },
    swapped: { run, note: { text: note.text, n: note.n, key: note.key } },
  };
  for (const [name, declaration] of Object.entries(copies)) {
    await system.start(address(name, declaration), { ...lineOf(name), actor: name });
  }
  const said = seen.flatMap((event) => (event.kind === 'log' ? event.text : []));
  expect(said.filter((text) => text.includes('misread'))).toEqual([
    expect.stringMatching(/^shifted declares note in another position/),
    expect.stringMatching(/^swapped declares note with other fields/),
  ]);
});

test('a start without a child, or with its two arguments in one, says what it needs', async () => {
  const start = system.start as (...given: unknown[]) => Promise<unknown>;
  for (const given of [[scripted], [lineOf('alone')], [undefined, lineOf('alone')]]) {
    await expect(start(...given)).rejects.toThrow('start needs an address and a child');
  }
});

test('a timer without a delay is warned of', async () => {
  await system.start(scripted, lineOf('timing'));
  await run(system, 'timing', ({ fx }) => {
    fx.after('600000', { kind: 'tick' }, 'text');
    fx.after(-5, { kind: 'tick' }, 'overdue');
    fx.log('info', 'fine');
    fx.after({ kind: 'tick' }, 1000, 'swapped');
    fx.every(undefined, { kind: 'tick' }, 'unset');
    for (const key of ['text', 'overdue', 'swapped', 'unset']) fx.cancel(key);
    fx.log('info', 'done');
  });
  await until(() => warningsOf('timing').includes('done'));
  expect(warningsOf('timing')).toEqual([
    'fine',
    'the first argument of fx.after in scripted is no number of milliseconds, so the timer fires at once',
    'the first argument of fx.every in scripted is no number of milliseconds, so the timer fires at once',
    'done',
  ]);
});

test('a deadline in the place of the message for the result is warned of', async () => {
  await system.start(scripted, lineOf('asking'));
  await run(system, 'asking', ({ fx, to }) => {
    fx.ask(to('host'), { kind: 'who', key: '' }, 5000, undefined, 'key');
    fx.giveUp('key');
    fx.log('info', 'done');
  });
  await until(() => warningsOf('asking').includes('done'));
  expect(warningsOf('asking')[0]).toMatch(/^the third argument of fx.ask in scripted is a number/);
});

test('an overdue timer gives Node no delay that it would print a warning for', () => {
  const timers = new Timers(() => {});
  const set = vi.spyOn(globalThis, 'setTimeout');
  onTestFinished(() => set.mockRestore());
  timers.after(-5, undefined, () => {});
  timers.clear();
  expect(set.mock.calls.map(([, delayMs]) => delayMs)).toEqual([0]);
});

test('an actor learns from the result of its start that a group has a wrong child', async () => {
  await system.start(scripted, lineOf('founder'));
  await run(system, 'founder', ({ fx, to }) => {
    fx.start(to('host'), { name: 'odd', children: [false] }, { kind: 'tried' });
    fx.start(to('host'), { name: 'odder', children: undefined }, { kind: 'tried' });
  });
  await until(() => warningsOf('founder').length === 2);
  expect(warningsOf('founder').toSorted()).toEqual([
    'odd.children[0]: expected an actor or a group, not false',
    'odder: `children` must be an array of actors and groups',
  ]);
});
