/** A stream reaches its actor whole, or what is lost is counted. */
import { expect, onTestFinished, test } from 'vitest';
import { at, feed } from '#runtime/library.ts';
import { actor, testSystem, until } from '#test/kit/actors/system.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { fixture } from './driver.ts';
import { streamed } from './fixtures/streamed.ts';

const reading = async (way: string, rows: number, badRow = -1, given = {}) => {
  const system = await testSystem([actor('streamed', fixture('streamed'), given)]);
  onTestFinished(async () => void (await system.end()));
  await system.tell(streamed, { kind: 'read', way, rows, badRow } as never);
  const texts = () => system.seen.flatMap((event) => (event.kind === 'log' ? event.text : []));
  const logged = (words: RegExp) => until(() => texts().find((text) => words.test(text)));
  const count = () => system.ask(at(streamed, '.streamed'), { kind: 'count' }, PATIENCE_MS);
  return { system, texts, logged, count };
};

test.each([
  ['feed', 100_000, 256],
  ['several', 5000, 256 + 7],
  ['large', 50, 4],
])(
  '%s: all %i rows are handled in order, with at most %i read ahead',
  async (way, handled, mostAhead) => {
    const { system, logged, count } = await reading(way, handled);
    await system.whenIdle(PATIENCE_MS);
    expect(await count()).toEqual({ ok: true, value: { handled, mostAhead } });
    expect(await logged(/whole/)).toBe('whole: true');
  },
);

test('an actor with an endless feed answers and stops', async () => {
  const { system, count } = await reading('feed', Number.POSITIVE_INFINITY);
  const answers = await Promise.all(Array.from({ length: 50 }, count));
  expect(answers.filter(({ ok }) => !ok)).toEqual([]);
  expect(await system.stop()).toMatchObject({ reason: 'asked' });
});

test.each(['feed', 'silent'])('%s: a signal ends it, and loses nothing', async (way) => {
  const { system, logged } = await reading(way, Number.POSITIVE_INFINITY);
  await system.tell(streamed, { kind: 'read', way: 'abort', rows: 0, badRow: 0 });
  expect(await logged(/whole/)).toBe('whole: false');
  await system.whenIdle(PATIENCE_MS);
  expect(system.deadLetters().total).toBe(0);
});

test('a feed waits for the receiver of its deliveries', async () => {
  const { system, texts, logged, count } = await reading('feed', 0);
  await logged(/whole/);
  await system.start(streamed, { name: 'worker', module: fixture('streamed') });
  await system.inside.suspend('worker');
  await system.tell(streamed, { kind: 'read', way: 'forward', rows: 5000, badRow: -1 });
  for (let k = 0; k < 10; k++) await count();
  expect(await count()).toMatchObject({ value: { handled: 256 } });
  await system.inside.resume('worker');
  await system.whenIdle(PATIENCE_MS);
  expect(await count()).toMatchObject({ value: { handled: 5000 } });
  expect(texts()).not.toContain('refused');
});

test('a crash closes the source, and the rows that were read ahead are dead letters', async () => {
  const { system, texts, logged } = await reading('feed', Number.POSITIVE_INFINITY, 10);
  expect(await logged(/whole/)).toBe('whole: false');
  expect(texts()).toContain('source closed');
  expect(system.deadLetters().total).toBe(256 - 11);
});

test('the rows before an error of the source are handled', async () => {
  const { system } = await reading('broken', 10);
  const crash = await until(() => system.seen.find(({ kind }) => kind === 'crash'));
  expect(JSON.stringify(crash)).toContain('the disk is gone');
  expect(system.deadLetters().total).toBe(0);
});

test('a silent feed keeps its actor awake, and ends without an error when the io closes', async () => {
  const { system, logged } = await reading('silent', 0, -1, { passivateMs: 20 });
  const idle = { name: 'idle', module: fixture('streamed'), passivateMs: 100 };
  await system.start(streamed, idle);
  const isPassive = (path: string) =>
    system.metrics().actors.find((one) => one.path === path)?.gauges.passive === 1;
  await until(() => isPassive('idle'));
  expect(isPassive('streamed')).toBe(false);
  await system.tell(at(streamed, '.streamed'), {
    kind: 'read',
    way: 'deliver',
    rows: 1,
    badRow: 0,
  });
  expect(await logged(/whole/)).toBe('whole: false');
});

test('rows that port.deliver refuses are warned of, and those that a crash loses are counted', async () => {
  const { system, texts } = await reading('deliver', 70_000, 65_000);
  await until(() => system.seen.find(({ kind }) => kind === 'crash'));
  expect(texts().filter((text) => text.includes('cannot keep up'))).toHaveLength(1);
  expect(system.deadLetters().total).toBe(535);
});

test('a command that is a generator is named', async () => {
  const { logged } = await reading('generator', 1);
  expect(await logged(/never runs/)).toContain('command generator of streamed');
});

test('a port that a test has built gets the messages', async () => {
  const heard: unknown[] = [];
  const port = { deliver: (message: unknown) => heard.push(message) > 0 };
  expect(await feed(port as never, 'ab', (kind) => ({ kind }))).toBe(true);
  expect(heard).toEqual([{ kind: 'a' }, { kind: 'b' }]);
});
