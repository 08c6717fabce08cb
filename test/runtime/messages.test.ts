import { afterEach, expect, test } from 'vitest';
import { actor, type TestSystem, testSystem } from '#test/kit/actors/system.ts';
import { type Driver, fixture, openDriver } from './driver.ts';

let system: TestSystem | undefined;
let driver: Driver | undefined;
afterEach(async () => {
  driver?.close();
  await system?.end();
  system = undefined;
});

const oneEcho = async (given: Parameters<typeof actor>[2] = {}): Promise<[TestSystem, Driver]> => {
  driver = openDriver();
  system = await testSystem([actor('echo', fixture('echo'), given), driver.spec]);
  await driver.heard('up');
  return [system, driver];
};

test('tells arrive once and in order', async () => {
  const [s, d] = await oneEcho();
  d.run({ do: 'tell', to: '', message: { kind: 'note', text: '' }, times: 5000 });
  await s.until(() => s.fact('echo', 'notes') === '5000 4999');
  expect(s.metrics().actors[0]!.counters.notes).toBe(5000);
  expect(s.metrics().actors[0]!.messages).toBe(5000);
});

test('an ask is answered; a kept replyTo is answered in a later step', async () => {
  const [s, d] = await oneEcho();
  d.run({ do: 'ask', to: '', message: { kind: 'say', text: 'a' }, tag: 'say' });
  expect((await d.heard('say')).result).toEqual({ ok: true, value: { text: 'A' } });
  d.run({ do: 'ask', to: '', message: { kind: 'hold', id: 7 }, tag: 'hold' });
  await s.until(() => s.fact('echo', 'held') === '1');
  d.run({ do: 'tell', to: '', message: { kind: 'release' } });
  expect((await d.heard('hold')).result).toEqual({ ok: true, value: { id: 7 } });
});

test('more than 1,024 questions may be open at once', async () => {
  const [s, d] = await oneEcho();
  const asks = Array.from({ length: 1500 }, (_, id) => ({
    do: 'ask' as const,
    to: '',
    message: { kind: 'hold', id },
    tag: 'hold',
    deadlineMs: 60_000,
  }));
  d.run(...asks);
  await s.until(() => s.fact('echo', 'held') === '1500');
  d.run({ do: 'tell', to: '', message: { kind: 'release' } });
  await d.heard('hold', 1500);
  const ids = d.said.flatMap((x) => {
    const result = x.result as { ok: boolean; value: { id: number } } | undefined;
    return result?.ok ? [result.value.id] : [];
  });
  expect(ids).toEqual(asks.map((a) => a.message.id));
});

test('questions for whose answers there is no room wait for those before them, in order, as many as the mailbox holds', async () => {
  driver = openDriver();
  // A quarter of the lane, 1,024 words, is reserved for answers of 16 words each.
  const lanes = { words: 1 << 12 };
  const mailbox = { depth: 100, onFull: 'backpressure' } as const;
  system = await testSystem([actor('echo', fixture('echo'), { mailbox }), driver.spec], { lanes });
  const [s, d] = [system, driver];
  await d.heard('up');
  const ask = (id: number) =>
    ({
      do: 'ask',
      to: '',
      message: { kind: 'hold', id },
      tag: 'hold',
      deadlineMs: 60_000,
    }) as const;
  const release = { do: 'tell', to: '', message: { kind: 'release' } } as const;
  const results = () => d.said.flatMap(({ tag, result }) => (tag === 'hold' ? [result] : []));
  d.run(...Array.from({ length: 170 }, (_, id) => ask(id)));
  await s.until(() => s.fact('echo', 'held') === '64');
  // 64 questions are open and 100 are queued, so the other six fail.
  await d.heard('hold', 6);
  expect(results()).toEqual(
    Array.from({ length: 6 }, () => ({ ok: false, error: 'mailbox-full' })),
  );
  d.run(release);
  const handled = () => s.metrics().actors[0]!.messages;
  await s.until(() => handled() === 64 + 1 + 64);
  d.run(release);
  await s.until(() => handled() === 64 + 1 + 64 + 1 + 36);
  d.run(release);
  await d.heard('hold', 170);
  const ids = Array.from({ length: 164 }, (_, id) => ({ ok: true, value: { id } }));
  expect(results().slice(6)).toEqual(ids);
  expect(s.deadLetters().total).toBe(0);
});

test('a question that waits for room ends at its deadline, and with the life that it was for', async () => {
  driver = openDriver();
  const lanes = { words: 1 << 12 };
  system = await testSystem([actor('echo', fixture('echo')), driver.spec], { lanes });
  const [s, d] = [system, driver];
  await d.heard('up');
  const asks = (count: number, tag: string, deadlineMs: number) =>
    Array.from({ length: count }, (_, id) => {
      return { do: 'ask', to: '', message: { kind: 'hold', id }, tag, deadlineMs } as const;
    });
  d.run(...asks(64, 'open', 60_000), ...asks(5, 'late', 100), ...asks(5, 'waiting', 60_000));
  await d.heard('late', 5);
  await s.until(() => s.fact('echo', 'held') === '64');
  expect(d.said.filter(({ tag }) => tag !== 'up')).toHaveLength(5);
  await s.kill('echo');
  await d.heard('open', 64);
  await d.heard('waiting', 5);
  const errors = (tag: string) =>
    new Set(d.said.flatMap((one) => (one.tag === tag ? [JSON.stringify(one.result)] : [])));
  const failed = (error: string) => new Set([JSON.stringify({ ok: false, error })]);
  expect(errors('late')).toEqual(failed('timeout'));
  expect(errors('waiting')).toEqual(failed('target-restarted'));
});

test('long answers reach an asker that waits for room itself, in their order, and nothing is given up', async () => {
  driver = openDriver();
  system = await testSystem([actor('echo', fixture('echo')), driver.spec], {
    lanes: { words: 1 << 14 },
  });
  const [s, d] = [system, driver];
  await d.heard('up');
  // The answers exceed a whole lane, and the messages after the questions overfill the responder's mailbox.
  const letters = Array.from({ length: 250 }, (_, k) => 500 + k);
  const asks = letters.map((n) => {
    const message = { kind: 'recite', letters: n };
    return { do: 'ask', to: '', message, tag: 'text', deadlineMs: 60_000 } as const;
  });
  d.run(...asks, { do: 'tell', to: '', message: { kind: 'note' }, times: 20_000 });
  await d.heard('text', letters.length);
  const texts = d.said.flatMap(({ tag, result }) =>
    tag === 'text' ? [(result as { value?: { text: string } }).value?.text.length] : [],
  );
  expect(texts).toEqual(letters);
  await s.until(() => s.fact('echo', 'notes') === '20000 19999');
  expect(s.seen.filter((event) => event.kind === 'deadlock')).toEqual([]);
  expect(s.deadLetters().total).toBe(0);
});

test('a question that nobody answers fails with timeout, and a late answer is a stale reply', async () => {
  const [s, d] = await oneEcho();
  d.run({ do: 'ask', to: '', message: { kind: 'hold', id: 1 }, tag: 'late', deadlineMs: 1500 });
  await s.until(() => s.fact('echo', 'held') === '1');
  expect((await d.heard('late')).result).toEqual({ ok: false, error: 'timeout' });
  d.run({ do: 'tell', to: '', message: { kind: 'release' } });
  // The responder notices the timeout itself, so the answer never enters the lane.
  const letter = await s.until(() => s.deadLetters().newest[0]);
  expect(letter).toMatchObject({ reason: 'stale-reply', path: 'echo', peer: 'driver' });
  expect(s.deadLetters().byReason['stale-reply']).toBe(1);
});

test('a question that waited beyond its deadline is not handled any more', async () => {
  const [s, d] = await oneEcho();
  d.run(
    { do: 'tell', to: '', message: { kind: 'sleep', ms: 150 } },
    { do: 'ask', to: '', message: { kind: 'hold', id: 1 }, tag: 'x', deadlineMs: 20 },
  );
  expect((await d.heard('x')).result).toEqual({ ok: false, error: 'timeout' });
  await s.until(() => s.deadLetters().byReason.expired === 1);
  expect(s.fact('echo', 'held')).toBeUndefined();
});

test('an address that finds nobody: a told message is a dead letter, a question fails', async () => {
  driver = openDriver('driver', ['', '?']);
  system = await testSystem([actor('echo', fixture('echo')), driver.spec]);
  driver.run(
    { do: 'tell', to: '?', message: { kind: 'release' } },
    { do: 'ask', to: '?', message: { kind: 'say', text: '' }, tag: 'say' },
  );
  expect((await driver.heard('say')).result).toEqual({ ok: false, error: 'no-such-actor' });
  expect(system.deadLetters().byReason['no-such-actor']).toBe(2);
  const warned = system.seen.find((e) => e.kind === 'log' && e.level === 'warn');
  expect(warned).toMatchObject({ text: 'address finds nobody: driver -> nobody' });
});

test('what is sent to an actor that has ended is a dead letter', async () => {
  const [s, d] = await oneEcho({ restart: 'temporary' });
  d.run({ do: 'tell', to: '', message: { kind: 'end' } });
  await s.until(() => s.seen.some((e) => e.kind === 'ended' && e.path === 'echo'));
  d.run(
    { do: 'tell', to: '', message: { kind: 'release' } },
    { do: 'ask', to: '', message: { kind: 'say', text: '' }, tag: 'say' },
  );
  expect((await d.heard('say')).result).toEqual({ ok: false, error: 'no-such-actor' });
  expect(s.deadLetters().byReason['actor-stopped']).toBe(2);
});

test('a full mailbox holds its sender back and loses nothing', async () => {
  const [s, d] = await oneEcho({ mailbox: { depth: 4, onFull: 'backpressure' } });
  await s.inside.suspend('echo');
  d.run({ do: 'tell', to: '', message: { kind: 'note', text: '' }, times: 500 });
  await s.until(() => s.metrics().actors[0]!.depth === 4);
  await s.inside.resume('echo');
  await s.until(() => s.fact('echo', 'notes') === '500 499');
  expect(s.metrics().actors[0]!.depthMax).toBe(4);
  expect(s.deadLetters().total).toBe(0);
});

test('drop-new drops what does not fit, counted by reason', async () => {
  const [s, d] = await oneEcho({ mailbox: { depth: 4, onFull: 'drop-new' } });
  await s.inside.suspend('echo');
  d.run({ do: 'tell', to: '', message: { kind: 'note', text: '' }, times: 500 });
  await s.until(() => s.deadLetters().byReason['dropped-new'] === 496);
  await s.inside.resume('echo');
  await s.until(() => s.metrics().actors[0]!.counters.notes === 4);
});

test('fail answers a question with mailbox-full', async () => {
  const [s, d] = await oneEcho({ mailbox: { depth: 2, onFull: 'fail' } });
  const ask = { do: 'ask', to: '', message: { kind: 'say', text: '' }, tag: 'say' } as const;
  await s.inside.suspend('echo');
  d.run(ask, ask, ask);
  expect((await d.heard('say')).result).toEqual({ ok: false, error: 'mailbox-full' });
  await s.inside.resume('echo');
  await s.until(() => d.said.filter((x) => x.tag === 'say').length === 3);
});

test('timers fire once, are replaced by key and can be cancelled', async () => {
  const [, d] = await oneEcho();
  d.run(
    { do: 'after', ms: 20, tag: 'first', key: 'k' },
    { do: 'after', ms: 40, tag: 'second', key: 'k' },
    { do: 'after', ms: 20, tag: 'never', key: 'c' },
    { do: 'cancel', key: 'c' },
    { do: 'after', ms: 60, tag: 'last' },
  );
  await d.heard('last');
  expect(d.said.map((s) => s.tag)).toEqual(['up', 'second', 'last']);
});

test('blobs up to 32 MiB, lists and shared arrays arrive whole', async () => {
  const [s, d] = await oneEcho();
  for (const size of [0, 1, 32_768, 32_769, 524_288, 524_289, 32 * 1024 * 1024]) {
    const bytes = new Uint8Array(size).fill(3);
    d.run({ do: 'tell', to: '', message: { kind: 'large', bytes } });
    await s.until(() => s.fact('echo', 'large') === `${size} ${size * 3}`);
  }
  for (const size of [0, 1, 4096, 4097, 524_288]) {
    const rows = new Uint8Array(size).fill(5);
    d.run({ do: 'tell', to: '', message: { kind: 'batch', rows } });
    await s.until(() => s.fact('echo', 'batch') === `${size} ${size * 5}`);
  }
  const values = Array.from({ length: 4096 }, (_, k) => k);
  d.run({ do: 'ask', to: '', message: { kind: 'numbers', values }, tag: 'sum' });
  expect((await d.heard('sum')).result).toEqual({ ok: true, value: { sum: (4096 * 4095) / 2 } });
});

test('a message without a place in its layout crashes its sender, naming kind and size', async () => {
  const [s, d] = await oneEcho();
  const bytes = new Uint8Array(32 * 1024 * 1024 + 1);
  d.run({ do: 'tell', to: '', message: { kind: 'large', bytes } });
  const crash = await s.until(() => s.seen.find((e) => e.kind === 'crash'));
  expect(crash).toMatchObject({
    crash: {
      path: 'driver',
      kind: 'orders',
      error: expect.stringContaining('large.bytes: blob of 33554433 bytes'),
    },
  });
  await d.heard('up', 2);
});

test('slabs run short and everything still arrives', async () => {
  driver = openDriver();
  const slabs = { count: 4, bytes: 65_536, reserve: 0 };
  system = await testSystem([actor('echo', fixture('echo')), driver.spec], { slabs });
  const rows = new Uint8Array(60_000).fill(1);
  for (let k = 0; k < 10; k++) {
    driver.run(
      ...Array.from({ length: 20 }, () => ({
        do: 'tell' as const,
        to: '',
        message: { kind: 'batch', rows },
      })),
    );
  }
  const s = system;
  await s.until(() => s.metrics().actors[0]!.counters.batches === 200);
  const bytes = new Uint8Array(4 * 65_536).fill(1);
  driver.run({ do: 'tell', to: '', message: { kind: 'large', bytes } });
  await s.until(() => s.fact('echo', 'large') === `${bytes.length} ${bytes.length}`);
});

test.each([1, 2, 3])(
  'with %i slabs a chain that passes views on never stands still',
  async (count) => {
    driver = openDriver('driver', ['relay']);
    const echo = actor('echo', fixture('echo'));
    const relay = actor('relay', fixture('relay'));
    const slabs = { count, bytes: 65_536, reserve: 0 };
    system = await testSystem([echo, relay, driver.spec], { slabs });
    const rows = new Uint8Array(60_000).fill(1);
    for (let k = 0; k < 5; k++) {
      driver.run(
        ...Array.from({ length: 20 }, () => ({
          do: 'tell' as const,
          to: 'relay',
          message: { kind: 'batch', rows },
        })),
      );
    }
    const s = system;
    await s.until(() => s.metrics().actors[0]!.counters.batches === 100);
    expect(s.fact('echo', 'batch')).toBe('60000 60000');
    expect(s.deadLetters().total).toBe(0);
  },
);

test('two actors that flood each other are found in a circle, and go on', async () => {
  const flooders = [actor('left', fixture('left')), actor('right', fixture('flooder'))];
  system = await testSystem(flooders, { lanes: { words: 1 << 12 } });
  const s = system;
  const found = await s.until(() => s.seen.find((e) => e.kind === 'deadlock'));
  expect(found).toMatchObject({ paths: expect.arrayContaining(['left', 'right']) });
  expect(s.deadLetters().byReason['mailbox-full']).toBeGreaterThan(0);
  const before = s.metrics().actors[1]!.messages;
  await s.until(() => s.metrics().actors[1]!.messages > before);
});

test('a trace goes along with every message of a step, and each message from outside begins one', async () => {
  driver = openDriver('driver', ['', '?']);
  system = await testSystem([actor('echo', fixture('echo')), driver.spec]);
  const s = system;
  const round = [
    { do: 'tell', to: '', message: { kind: 'sleep', ms: 60 } },
    { do: 'ask', to: '', message: { kind: 'hold', id: 1 }, tag: 'x', deadlineMs: 5 },
    { do: 'tell', to: '?', message: { kind: 'release' } },
  ] as const;
  const traces = (path: string): string[] =>
    s.deadLetters().newest.flatMap((l) => (l.path === path ? [l.trace] : []));
  driver.run(...round);
  await s.until(() => traces('echo').length === 1);
  driver.run(...round);
  await s.until(() => traces('echo').length === 2);
  expect(traces('echo')).toEqual(traces('driver'));
  expect(new Set(traces('echo')).size).toBe(2);
  expect(traces('echo')[0]).toMatch(/^[0-9a-f]{32}$/);
});

test('an asker that has ended for good gave its questions up: their answers are counted, and no dead letters', async () => {
  const asker = openDriver('asker');
  driver = openDriver();
  const echo = actor('echo', fixture('echo'));
  system = await testSystem([echo, asker.spec, driver.spec]);
  const s = system;
  asker.run({ do: 'ask', to: '', message: { kind: 'hold', id: 1 }, tag: 'x', deadlineMs: 9000 });
  await s.until(() => s.fact('echo', 'held') === '1');
  asker.run({ do: 'stop', reason: 'halt' });
  await s.until(() => s.seen.some((e) => e.kind === 'ended'));
  asker.close();
  driver.run({ do: 'tell', to: '', message: { kind: 'release' } });
  await s.until(() => s.metrics().actors[0]!.counters.answers_unclaimed === 1);
  expect(s.deadLetters().total).toBe(0);
});
