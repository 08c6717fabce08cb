/** What a program that embeds the runtime sees of its actors: their errors, their output, and the closing of their io. */
import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { connectControl } from '#runtime/control/control.ts';
import {
  address,
  type RuntimeEvent,
  type System,
  type SystemOptions,
  startSystem,
  u32,
} from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';

const folder = temporaryFolder('host-program-');
afterAll(folder.remove);

const a = address('a', { go: {} });

/** Saves the module of an actor `a`. `parts` replace those of an actor that does nothing. */
const moduleOf = (name: string, parts = '', head = ''): string => {
  const file = path.join(folder.path, `${name}.mjs`);
  const idle = `self: ${JSON.stringify(a)}, sends: [], core: { init: () => null, step: () => {} }`;
  writeFileSync(file, `${head}\nexport default { ${idle}, ${parts} };`);
  return file;
};

const start = async (options: SystemOptions, seen: RuntimeEvent[] = []): Promise<System> => {
  const given = { dataDir: folder.path, spares: 0, ...options };
  const system = await startSystem(given, (event) => void seen.push(event));
  onTestFinished(async () => void (await system.stop()));
  return system;
};

const crashesIn = (seen: readonly RuntimeEvent[]): string[] =>
  seen.flatMap((event) => (event.kind === 'crash' ? event.crash.error : []));

test('a start that throws something other than an Error fails with that as its reason', async () => {
  const system = await start({ children: [{ name: 'a', module: moduleOf('idle') }] });
  const reasonOf = async (name: string, parts: string, head = ''): Promise<unknown> => {
    const module = moduleOf(name, parts, head);
    const started = await system.start(a, { name, module, thread: '.a' });
    return started.ok || started.reason;
  };
  expect(await reasonOf('text', '', "throw 'no licence';")).toBe('no licence');
  expect(await reasonOf('null', '', 'throw null;')).toBe('null');
  expect(await reasonOf('object', 'io: () => Promise.reject({ status: 503 })')).toBe(
    '{ status: 503 }',
  );
  expect(await reasonOf('nothing', 'io: () => Promise.reject()')).toBe('undefined');
  const later = "await new Promise(() => setTimeout(() => { throw 'no database'; }));";
  expect(await reasonOf('timer', '', later)).toMatch(/the thread ended: .*no database/);
});

test('log fields that cannot leave their thread arrive as plain data, and do not crash the actor', async () => {
  const fields = "{ url: new URL('http://shop.test/'), client: { id: 7, close() {} }, ids: [1] }";
  const core = `core: { init: () => null, start: (_, fx) => fx.log('info', 'up', ${fields}) }`;
  const seen: RuntimeEvent[] = [];
  await start({ children: [{ name: 'a', module: moduleOf('logging', core) }] }, seen);
  expect(await until(() => seen.find(({ kind }) => kind === 'log'))).toMatchObject({
    fields: { url: 'http://shop.test/', client: { id: 7, close: '[function close]' }, ids: [1] },
  });
});

test.each([
  ['null', 'throw null', 'Error: null'],
  ['text', "throw 'no licence'", 'Error: no licence'],
  ['abort', 'AbortSignal.abort().throwIfAborted()', 'AbortError: This operation was aborted'],
])('what a timer throws is named, and ends only its thread: %s', async (name, code, said) => {
  const core = `core: { init: () => null, step: () => void setTimeout(() => { ${code}; }) }`;
  const module = moduleOf(`timer-${name}`, core);
  const seen: RuntimeEvent[] = [];
  const system = await start({ children: [{ name: 'a', module, restart: 'temporary' }] }, seen);
  await system.tell(a, { kind: 'go' });
  expect(await until(() => crashesIn(seen)[0])).toBe(said);
});

test('the io of a crashed actor has its time to close, although nobody needs its thread any more', async () => {
  // The io closes only after the main thread has heard of the crash, and has answered two calls.
  const io = `io: (_, { system, dataDir }) => ({
    commands: {},
    close: async () => {
      while ((await system.tree()).children.find((one) => dataDir.endsWith(one.path)).state === 'running');
      for (let k = 0; k < 2; k++) await system.tree();
      writeFileSync(dataDir + '/closed', '');
    },
  })`;
  const fail = "() => { throw new Error('out of luck'); }";
  const core = `core: { init: () => null, step: ${fail}, drain: ${fail} }`;
  const module = moduleOf('closing', `${core}, ${io}`, "import { writeFileSync } from 'node:fs';");
  const line = { actor: 'a', module, restart: 'temporary' } as const;
  const seen: RuntimeEvent[] = [];
  const names = ['in-step', 'in-drain'];
  const system = await start({ children: names.map((name) => ({ name, ...line })) }, seen);
  await system.tell({ ...a, branch: '.in-step' }, { kind: 'go' });
  await until(() => seen.some(({ kind }) => kind === 'ended'));
  await system.stop();
  expect(names.filter((name) => existsSync(path.join(folder.path, name, 'closed')))).toEqual(names);
});

test('what an actor prints in its last moments is not lost with its thread', async () => {
  const printed: string[] = [];
  for (const stream of [process.stdout, process.stderr]) {
    const spy = vi.spyOn(stream, 'write').mockImplementation((text) => {
      printed.push(String(text).trim());
      return true;
    });
    onTestFinished(() => spy.mockRestore());
  }
  // The thread is busy from its answer until it is ended, as it is when it gets no processor.
  const close = `() => {
    for (const n of [1, 2, 3]) console.log('out ' + n), console.error('err ' + n);
    process.nextTick(async () => {
      for (let k = 0; k < 100; k++) await null;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    });
  }`;
  const module = moduleOf('printing', `io: () => ({ commands: {}, close: ${close} })`);
  await (await start({ children: [{ name: 'a', module }] })).stop();
  expect(printed.sort()).toEqual(['err 1', 'err 2', 'err 3', 'out 1', 'out 2', 'out 3']);
});

test('an actor whose messages have changed on disk is not restarted, because others would misread them', async () => {
  const to = (fields: object) => JSON.stringify(address('b', { pay: fields as never }));
  const sending = (fields: object) => moduleOf('changing', `sends: [${to(fields)}]`);
  const children = [{ name: 'a', module: sending({ account: u32, cents: u32 }) }];
  const seen: RuntimeEvent[] = [];
  const system = await start({ children, intensity: { restarts: 1 } }, seen);
  sending({ cents: u32, account: u32 });
  await system.kill('a');
  await until(() => crashesIn(seen).length > 1 || seen.some(({ kind }) => kind === 'restarted'));
  expect(crashesIn(seen).at(-1)).toMatch(/^a: .*changing\.mjs.* changed .*restart the program/);
});

test('an actor whose `sends` have only changed their order is restarted, unlike one in which two have swapped their messages', async () => {
  const [pay, tax] = [{ pay: { cents: u32 } }, { tax: { rate: u32 } }];
  const sending = (...sends: object[]) => moduleOf('reordered', `sends: ${JSON.stringify(sends)}`);
  const children = [{ name: 'a', module: sending(address('b', pay), address('c', tax)) }];
  const seen: RuntimeEvent[] = [];
  const system = await start({ children, intensity: { restarts: 2 } }, seen);
  const outcomeOf = async (...sends: object[]): Promise<string> => {
    sending(...sends);
    seen.length = 0;
    await system.kill('a');
    return until(() => crashesIn(seen)[1] ?? seen.find(({ kind }) => kind === 'restarted')?.kind);
  };
  expect(await outcomeOf(address('c', tax), address('b', pay))).toBe('restarted');
  expect(await outcomeOf(address('c', pay), address('b', tax))).toContain('have changed on disk');
});

test('`stop` as the handler of a signal, which is called with its name, stops the system', async () => {
  const system = await start({ children: [{ name: 'a', module: moduleOf('idle') }] });
  const handler: NodeJS.SignalsListener = system.stop;
  expect(await handler('SIGINT')).toMatchObject({ reason: 'asked' });
});

test('a second system does not take the control socket of one that runs', async () => {
  const options = { controlSocket: true, children: [{ name: 'a', module: moduleOf('idle') }] };
  await start({ ...options, name: 'first' });
  await expect(start({ ...options, name: 'second' })).rejects.toThrow('its own dataDir');
  const client = await connectControl(folder.path);
  expect(await client.status().finally(client.close)).toMatchObject({ node: 'first' });
});

test('a child leaves its folder behind only if it has put something into it', async () => {
  const system = await start({ children: [{ name: 'a', module: moduleOf('idle') }] });
  const module = moduleOf('with-io', 'io: () => ({ commands: {} })');
  const member = { name: 'a', module, thread: '.a' };
  const lines = [
    { ...member, name: 'empty' },
    { ...member, name: 'filled' },
    { name: 'group', children: [{ name: 'inner', children: [member] }] },
  ];
  for (const line of lines) {
    const started = await system.start(a, line);
    if (!started.ok) throw new Error(started.reason);
    if (line.name === 'filled') writeFileSync(path.join(folder.path, 'filled', 'state'), '');
    await system.stop(started.value);
  }
  const left = lines.filter(({ name }) => existsSync(path.join(folder.path, name)));
  expect(left).toMatchObject([{ name: 'filled' }]);
});

/** The head of a module whose import says on a channel that it has begun, and goes on when it hears an answer there. */
const heldImport = () => {
  const channel = new BroadcastChannel(randomUUID());
  onTestFinished(() => channel.close());
  const head = `const channel = new BroadcastChannel('${channel.name}');
    await new Promise((go) => { channel.onmessage = go; channel.postMessage(''); });
    channel.close();`;
  const begun = new Promise((heard) => channel.addEventListener('message', heard));
  return { head, begun, release: () => channel.postMessage('') };
};

test('a child starts although another one, which is added to its new thread meanwhile, still loads', async () => {
  const system = await start({ children: [{ name: 'a', module: moduleOf('idle') }] });
  const [one, two] = [heldImport(), heldImport()];
  const first = system.start(a, { name: 'first', module: moduleOf('first', '', one.head) });
  await one.begun;
  const module = moduleOf('second', '', two.head);
  const second = system.start(a, { name: 'second', module, thread: 'first' });
  await until(() => system.metrics().actors.length === 3);
  one.release();
  expect(await first).toEqual({ ok: true, value: { ...a, branch: '.first' } });
  await two.begun;
  two.release();
  expect(await second).toMatchObject({ ok: true });
});

test('of children that are started together on a new thread, only those with a mistake fail', async () => {
  const [good, bad] = [moduleOf('idle'), moduleOf('bad', '', "throw new Error('mistake');")];
  const system = await start({ children: [{ name: 'a', module: good }] });
  const starts = [bad, good, bad].map((module, k) =>
    system.start(a, { name: `c${k}`, module, thread: k === 0 ? 'own' : 'c0' }),
  );
  const outcomes = (await Promise.all(starts)).map((started) => started.ok || started.reason);
  expect(outcomes).toEqual(['mistake', true, 'mistake']);
});

test.each(['own', '.a'])(
  'a child is stopped although its import hangs, on the thread %s',
  async (thread) => {
    const system = await start({ children: [{ name: 'a', module: moduleOf('idle') }] });
    const held = heldImport();
    const module = moduleOf(`hanging${thread}`, '', held.head);
    const starting = system.start(a, { name: 'b', module, thread });
    await held.begun;
    await system.stop({ ...a, branch: '.b' });
    expect(await starting).toMatchObject({ reason: 'b was stopped while it started' });
  },
);

test('an import that ends after its child was stopped does not replace the actor that has its place now', async () => {
  const system = await start({ children: [{ name: 'a', module: moduleOf('idle') }] });
  const held = heldImport();
  const saying = (text: string) =>
    `core: { init: () => null, step: () => {}, start: (_, fx) => fx.log('info', '${text}') }`;
  const said: string[] = [];
  system.events.subscribe((event) => event.kind === 'log' && said.push(event.text));
  const late = { module: moduleOf('late', saying('late'), held.head), thread: '.a' };
  void system.start(a, { name: 'b', ...late });
  await held.begun;
  await system.stop({ ...a, branch: '.b' });
  await system.start(a, { name: 'b', module: moduleOf('next', saying('next')), thread: '.a' });
  held.release();
  await system.start(a, { name: 'c', ...late });
  await system.inside.restart('b');
  await until(() => said.length === 3);
  expect(said).toEqual(['next', 'late', 'next']);
});

test('the io of an actor whose `start` throws is closed before the start of the system fails', async () => {
  const io = `io: (_, { system, dataDir }) => ({
    commands: {},
    close: async () => {
      for (let k = 0; k < 2; k++) await system.tree();
      writeFileSync(dataDir + '/closed', '');
    },
  })`;
  const core = "core: { init: () => null, start: () => { throw new Error('no licence'); } }";
  const module = moduleOf('unfit', `${core}, ${io}`, "import { writeFileSync } from 'node:fs';");
  const children = [{ name: 'unfit', actor: 'a', module }];
  await expect(start({ children })).rejects.toThrow('no licence');
  expect(existsSync(path.join(folder.path, 'unfit', 'closed'))).toBe(true);
});

test('what a `start` has requested before it throws is discarded, as that of a step is', async () => {
  const counting =
    "core: { init: () => null, step: (_, { kind }, fx) => fx.log('info', 'got ' + kind) }";
  const self = JSON.stringify(address('a', { go: {}, last: {} }));
  const seen: RuntimeEvent[] = [];
  const module = moduleOf('counting', `self: ${self}, ${counting}`);
  const system = await start({ children: [{ name: 'a', module }] }, seen);
  const child = (name: string, effects: string) => {
    const core = `core: { init: () => null, step: () => {}, start: (_, fx) => { ${effects} } }`;
    const head = `const to = { ...${self}, branch: '.a' };`;
    return system.start(a, {
      name,
      module: moduleOf(name, `sends: [to], ${core}`, head),
      thread: '.a',
    });
  };
  const orphan = JSON.stringify({ name: 'orphan', module, thread: '.a' });
  await child(
    'thrower',
    `fx.tell(to, { kind: 'go' }); fx.start(to, ${orphan}, { kind: 'x' }); throw 1;`,
  );
  await child('teller', "fx.tell(to, { kind: 'last' });");
  const got = () =>
    seen.flatMap((e) => (e.kind === 'log' && e.text.startsWith('got') ? e.text : []));
  await until(() => got().includes('got last'));
  const paths = system.metrics().actors.map((one) => one.path);
  expect([got(), paths]).toEqual([['got last'], ['a', 'teller']]);
});

test.each([
  ['plain', '{ status: 503 }'],
  ['bare', 'Object.assign(Object.create(null), { status: 503 })'],
])('an object that a step throws is shown with its fields: %s', async (name, code) => {
  const module = moduleOf(name, `core: { init: () => null, step: () => { throw ${code}; } }`);
  const seen: RuntimeEvent[] = [];
  const system = await start({ children: [{ name: 'a', module, restart: 'temporary' }] }, seen);
  await system.tell(a, { kind: 'go' });
  expect(await until(() => crashesIn(seen)[0])).toBe('{ status: 503 }');
});

test('a message may carry an address of the kind of actor that receives it', async () => {
  const head = `const self = { name: 'a', declaration: {} };
    self.declaration.link = { next: { code: 'address', size: 0, of: self } };`;
  const system = await start({ children: [{ name: 'a', module: moduleOf('idle') }] });
  const module = moduleOf('ring', 'self', head);
  const started = await system.start(a, { name: 'ring', module, thread: '.a' });
  expect(started.ok || started.reason).toBe(true);
});

test('a child that has crashed on a shared thread keeps its folder while its io closes', async () => {
  // The io closes only after the main thread has heard of the crash, and has answered some calls.
  const io = `io: (_, { system, dataDir }) => ({
    commands: {},
    close: async () => {
      while ((await system.tree()).children[1]?.state === 'running');
      for (let k = 0; k < 5; k++) await system.tree();
      writeFileSync(dataDir + '/saved', '');
    },
  })`;
  const core = "core: { init: () => null, step: () => { throw new Error('out of luck'); } }";
  const module = moduleOf('saving', `${core}, ${io}`, "import { writeFileSync } from 'node:fs';");
  const seen: RuntimeEvent[] = [];
  const system = await start({ children: [{ name: 'a', module: moduleOf('idle') }] }, seen);
  await system.start(a, { name: 'saving', module, thread: '.a', restart: 'temporary' });
  await system.tell({ ...a, branch: '.saving' }, { kind: 'go' });
  const isSaved = (): boolean => existsSync(path.join(folder.path, 'saving', 'saved'));
  await until(() => isSaved() || crashesIn(seen).length > 1);
  expect([isSaved(), crashesIn(seen)]).toEqual([true, ['out of luck']]);
});

test('a brutal_kill child on a shared thread keeps its folder while its io closes, and loses it afterwards', async () => {
  // The io closes only after the child has left the tree.
  const io = `io: (_, { system, dataDir }) => ({
    commands: {},
    close: async () => {
      while ((await system.tree()).children.length > 1);
      writeFileSync(dataDir + '-had-folder', String(existsSync(dataDir)));
    },
  })`;
  const module = moduleOf('brutal', io, "import { existsSync, writeFileSync } from 'node:fs';");
  const system = await start({ children: [{ name: 'a', module: moduleOf('idle') }] });
  await system.start(a, { name: 'brutal', module, thread: '.a', shutdownMs: 'brutal_kill' });
  await system.stop({ ...a, branch: '.brutal' });
  const file = path.join(folder.path, 'brutal-had-folder');
  expect(await until(() => existsSync(file) && readFileSync(file, 'utf8'))).toBe('true');
  await until(() => !existsSync(path.join(folder.path, 'brutal')));
});

test('children that wait for the same new thread may share a module that one imports and one requires', async () => {
  const held = heldImport();
  const host = { name: 'a', module: moduleOf('host'), restart: 'temporary' } as const;
  const system = await start({ children: [host] });
  await system.kill('a');
  // The new thread loads the module of `a` first, and both children wait for that.
  moduleOf('host', '', held.head);
  moduleOf('common');
  const imported = moduleOf('importing', '', "import './common.mjs';");
  const required = path.join(folder.path, 'requiring.cjs');
  writeFileSync(required, "module.exports = require('./common.mjs').default;");
  const starts = [imported, required].map((module, k) =>
    system.start(a, { name: `c${k}`, module, thread: '.a' }),
  );
  await held.begun;
  held.release();
  const outcomes = (await Promise.all(starts)).map((started) => started.ok || started.reason);
  expect(outcomes).toEqual([true, true]);
});

test('a child is stopped without waiting for the import of its decider', async () => {
  const system = await start({ children: [{ name: 'a', module: moduleOf('idle') }] });
  const held = heldImport();
  const children = [{ name: 'a', module: moduleOf('idle'), thread: '.a' }];
  const started = system.start(a, {
    name: 'b',
    decider: moduleOf('slow', '', held.head),
    children,
  });
  await held.begun;
  await system.stop({ ...a, branch: '.b' });
  expect(await started).toMatchObject({ reason: 'b was stopped while it started' });
  held.release();
});
