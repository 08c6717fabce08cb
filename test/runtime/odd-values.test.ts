/** Values that the types forbid, or that nobody expects, harm at most the actor that hands them to the runtime. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Worker } from 'node:worker_threads';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { logLine } from '#runtime/cli/event-log.ts';
import { address, type RuntimeEvent, type System, startSystem } from '#runtime/library.ts';
import { redact } from '#runtime/topology/secrets.ts';
import { until } from '#test/kit/actors/system.ts';
import { parseExposition } from '#test/kit/api/exposition.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';

const folder = temporaryFolder('odd-values-');
const a = address('a', { go: {} });
const seen: RuntimeEvent[] = [];
let system: System;

/** Saves the module of an actor that runs `code` when it is told `go`, throws the `fault` of a message, and logs `own` at any other. */
const moduleOf = (name: string, code: string): string => {
  const file = path.join(folder.path, `${name}.mjs`);
  const step = `(_, message, fx) => { if (message.fault) throw message.fault; if (message.kind !== 'go') return fx.log('info', 'own'); ${code} }`;
  const io = '(_, port) => ({ commands: { call: (body) => void body(port) } })';
  const core = `{ init: () => null, step: ${step} }`;
  const actor = `{ self: ${JSON.stringify(a)}, sends: [], io: ${io}, core: ${core} }`;
  writeFileSync(file, `export default ${actor};`);
  return file;
};

beforeAll(async () => {
  const children = [{ name: 'neighbour', actor: 'a', module: moduleOf('neighbour', '') }];
  const options = { dataDir: folder.path, spares: 0, children };
  system = await startSystem(options, (event) => void seen.push(event));
});
afterAll(async () => {
  await system.stop();
  folder.remove();
});

/** Lets a new actor on the neighbour's thread run `code` in a step. */
const run = async (name: string, code: string): Promise<void> => {
  const module = moduleOf(name, code);
  await system.start(a, { name, module, thread: '.neighbour', restart: 'temporary' });
  await system.tell({ ...a, branch: `.${name}` }, { kind: 'go' });
};

const linesOf = (name: string) =>
  seen.flatMap((event) => (event.kind === 'log' && event.path === name ? event : []));

test('a log line may have any text, and anything in the place of its fields', async () => {
  await run(
    'logs',
    `fx.log('info', 'none', null);
    fx.log('info', 'text', 'body');
    fx.log('info', JSON.parse('{"toString":1}'));
    fx.log('info', new URL('http://shop.test/'));`,
  );
  await until(() => linesOf('logs').length === 4);
  expect(linesOf('logs').map(({ text, fields }) => [text, fields])).toEqual([
    ['none', {}],
    ['text', { value: 'body' }],
    ['{ toString: 1 }', {}],
    ['http://shop.test/', {}],
  ]);
});

test('a log line of an unknown level is a warning that names the level', async () => {
  await run('levels', `fx.log('warning', 'disk'); fx.log('constructor', 'odd');`);
  const hasCrashed = () => seen.some((e) => e.kind === 'crash' && e.crash.path === 'levels');
  await until(() => linesOf('levels').length === 2 || hasCrashed());
  expect(linesOf('levels').map(({ level, text }) => [level, text])).toEqual([
    ['warn', 'disk (the log level warning is none of debug, info, warn, error)'],
    ['warn', 'odd (the log level constructor is none of debug, info, warn, error)'],
  ]);
});

test('log fields that cannot be cloned keep their content and hide their secrets', async () => {
  await run(
    'secrets',
    `fx.log('info', 'sent', {
      webhook: { url: 'https://hooks.test/hunter2', send() {} },
      to: { webhook: { url: new URL('https://hooks.test/hunter2') } },
      form: new URLSearchParams({ password: 'hunter2', user: 'me' }),
      login: () => connect('hunter2'),
      account: { password: 'hunter2', toString() { return this.password; } },
      servers: [{ url: new URL('pg://me:hunter2@db/x') }],
    });`,
  );
  const { fields } = await until(() => linesOf('secrets')[0]);
  expect(JSON.stringify(redact(fields))).not.toContain('hunter2');
  expect(fields).toMatchObject({ form: { user: 'me' }, servers: [{ url: 'pg://me:***@db/x' }] });
});

const crashOf = (name: string) =>
  until(() => seen.flatMap((e) => (e.kind === 'crash' && e.crash.path === name ? e.crash : []))[0]);

test('facts and notices are kept as short texts, and every signal makes a log line', async () => {
  await run(
    'signals',
    `const odd = JSON.parse('{"toString":1}');
    fx.signal({ kind: 'fact', name: 'cents', value: 5n });
    fx.signal({ kind: 'fact', name: odd, value: odd });
    fx.signal({ kind: 'notice', topic: 5n, text: odd });
    fx.signal({ kind: 'notice', topic: 'body', text: 'x'.repeat(200_000) });
    fx.signal({ kind: 'failed', text: odd });
    fx.signal({ kind: 'mine' });
    fx.log('info', 'done');`,
  );
  await until(() => linesOf('signals')[0]);
  const odd = '{ toString: 1 }';
  expect(system.facts().signals).toEqual({ cents: '5', [odd]: odd });
  expect(system.notices()).toMatchObject([
    { topic: '5', text: odd },
    { text: expect.stringMatching(/^x+… \(200000\)$/) },
  ]);
  const texts = seen.filter(({ kind }) => kind === 'signal').map((event) => logLine(event).text);
  expect(texts.slice(-2)).toEqual([odd, "unknown signal: { kind: 'mine' }"]);
});

test('a fact reaches the program unchanged if it can be written as JSON', async () => {
  const given = { port: 8080, totals: { paid: [1] }, list: 'x'.repeat(70_000) };
  const each = `Object.entries(${JSON.stringify(given)})`;
  await run(
    'facts',
    `for (const [name, value] of ${each}) fx.signal({ kind: 'fact', name, value });`,
  );
  await until(() => system.facts().facts?.list);
  expect(system.facts().facts).toEqual(given);
});

test('an actor has at most 1,024 facts, which can still change, and the log warns once', async () => {
  await run(
    'many',
    `for (let n = 0; n < 1100; n++) fx.signal({ kind: 'fact', name: 'n' + n, value: 'old' });
    fx.signal({ kind: 'fact', name: 'n0', value: 'new' });`,
  );
  await until(() => system.facts().many?.n0 === 'new');
  expect(Object.keys(system.facts().many!)).toHaveLength(1024);
  expect(linesOf('many')).toMatchObject([{ level: 'warn' }]);
});

test('a signal that is missing crashes only its actor', async () => {
  await run('no-signal', 'fx.signal();');
  expect((await crashOf('no-signal')).error).toMatch(/^fx.signal needs an event/);
});

test('an actor may be named like a member of every object', async () => {
  await run('constructor', '');
  expect(() => structuredClone(system.tree())).not.toThrow();
});

test('an error whose parts are no text is reported, and its thread goes on', async () => {
  const parts = '{ name: 5n, message: { status: 503, retry() {} }, stack: 7 }';
  await run('throws', `throw Object.assign(new Error(), ${parts});`);
  expect(await crashOf('throws')).toMatchObject({
    kind: 'go',
    error: expect.stringContaining('status: 503'),
  });
  expect(await until(() => linesOf('throws')[0]?.text)).toMatch(/^crash report: /);
});

test('the reason for a stop may be an error that is no text and cannot be cloned', async () => {
  await run('stops', "fx.stop('halt', new Error('refused', { cause: { retry() {} } }));");
  const isEnd = (event: RuntimeEvent): boolean => event.kind === 'ended' && event.path === 'stops';
  expect(await until(() => seen.find(isEnd))).toMatchObject({ reason: 'halt' });
});

test('a trace does not crash an actor whose own messages have no kind', async () => {
  const tap = await system.inside.openTap({ perSecondMax: 10 });
  await run('kindless', "fx.after(0, { type: 'tick' });");
  const isCrashed = () => seen.some((e) => e.kind === 'crash' && e.crash.path === 'kindless');
  await until(() => linesOf('kindless').length > 0 || isCrashed());
  await system.inside.closeTap(tap);
  expect(isCrashed()).toBe(false);
});

test('a config that cannot be cloned leaves no thread that would keep the process alive', async () => {
  const booted = new Promise<Worker>((done) => process.once('worker', done));
  const child = { name: 'uncloneable', module: moduleOf('idle', ''), config: { close() {} } };
  const options = { dataDir: folder.path, spares: 0, children: [{ ...child, actor: 'a' }] };
  await expect(startSystem(options, () => {})).rejects.toThrow(
    /^uncloneable\.config: .*could not be cloned/,
  );
  const worker = await booted;
  await until(() => worker.threadId === -1);
});

test('a message without a kind that an io delivers after its end is a dead letter', async () => {
  await run(
    'late',
    "fx.io('call', (port) => setImmediate(() => port.deliver({}))); fx.stop('normal');",
  );
  const isLetter = (event: RuntimeEvent) => event.kind === 'dead' && event.letter.path === 'late';
  expect(await until(() => seen.find(isLetter))).toMatchObject({ letter: { kind: 'undefined' } });
});

test('metrics whose names are the same to Prometheus all appear in a valid scrape', async () => {
  await run(
    'alike',
    `fx.emit('GET /a-b', 101);
    fx.emit('GET /a/b', 102);
    fx.emit('jobs', 103);
    fx.gauge('jobs_total', 104);
    fx.emit('wait_seconds', 105);
    fx.gauge('wait_seconds_sum', 106);
    fx.emit('in-put_bytes', 107);
    fx.emit('in.put_bytes', 108);
    fx.log('info', 'done');`,
  );
  await until(() => linesOf('alike')[0]);
  const metrics = parseExposition(system.metricsText());
  const samples = [...metrics.values()].flatMap((metric) => [...metric.samples]);
  const own = samples.filter(([key]) => /^cybermesh_a_.*"alike"/.test(key));
  const values = own.flatMap(([, value]) => (value > 100 ? value : []));
  expect(values.sort()).toEqual([101, 102, 103, 104, 105, 106, 107, 108]);
  expect(new Set(own.map(([key]) => key)).size).toBe(own.length);
  expect(own).toContainEqual(['cybermesh_a_GET__a_b_total{actor="alike"}', 101]);
  expect(own.filter(([key]) => key.includes('le="256"'))).toHaveLength(2);
});

test("an actor's metrics may have the names of those that the runtime keeps about it", async () => {
  await run(
    'chat',
    `fx.emit('messages', 500);
    fx.emit('handling_seconds', 60);
    fx.gauge('suspended', 1);
    fx.io('call', (port) => {
      port.emit('messages', 1);
      port.gauge('mailbox_depth_max', 99);
      port.log('info', 'done');
    });`,
  );
  await until(() => linesOf('chat')[0]);
  const numbers = () => system.metrics().actors.find((one) => one.path === 'chat')!;
  await until(() => numbers().messages > 0);
  expect(numbers()).toMatchObject({
    ...{ messages: 1, suspended: false, handling: { count: 1 } },
    counters: { messages: 501 },
    gauges: { suspended: 1, mailbox_depth_max: 99 },
    distributions: { handling_seconds: { count: 1, sum: 60 } },
  });
  expect(numbers().depthMax).toBeLessThan(99);
});

test('a crash in an own message whose kind is a symbol is reported, and its thread goes on', async () => {
  const before = seen.length;
  await run('symbol', `fx.after(0, { kind: Symbol('tick'), fault: 'out of luck' });`);
  const event = await until(() => seen.slice(before).find(({ kind }) => kind === 'crash'));
  expect(event).toMatchObject({ crash: { kind: 'Symbol(tick)', error: 'out of luck' } });
  expect(system.metrics().actors[0]).toMatchObject({ path: 'neighbour', restarts: 0 });
});

test('a logged error keeps its code, also beside a field that cannot be cloned', async () => {
  await run(
    'coded',
    `const cause = Object.assign(new Error('inner'), { code: 14 });
    const error = Object.assign(new Error('duplicate', { cause }), { code: '23505' });
    const odd = Object.defineProperty(new Error('odd'), 'code', { get: () => JSON.parse('') });
    fx.log('error', 'alone', { error });
    fx.log('error', 'beside', { odd, error, retry() {} });`,
  );
  await until(() => linesOf('coded').length === 2);
  for (const line of linesOf('coded')) {
    expect(line.fields.error).toBeInstanceOf(Error);
    expect(line.fields.error).toMatchObject({ code: '23505', cause: { code: 14 } });
    expect(line).not.toHaveProperty('codes');
    expect(redact(logLine(line).fields)).toMatchObject({ error: 'duplicate (23505)' });
  }
});
