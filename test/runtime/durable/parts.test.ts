/** The parts of a durable mailbox by themselves: letters of other releases, what a record takes, a full disk of letters. */
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { afterAll, expect, test } from 'vitest';
import {
  address,
  addressOf,
  delivery,
  f64,
  type IoPort,
  list,
  oneOf,
  optional,
  str,
  u32,
} from '#runtime/actor.ts';
import type { Self } from '#runtime/durable/core.ts';
import { inFlight, openDesk, type Sent } from '#runtime/durable/desk.ts';
import { openerOf, sealed } from '#runtime/durable/letter.ts';
import { openLetters } from '#runtime/durable/store.ts';
import { bundleOf, lettersIn, newTopicOf, written } from '#runtime/durable/topic.ts';
import { startSystem } from '#runtime/library.ts';
import { specOf } from '#runtime/standalone.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { random } from '#test/kit/simulator/random.ts';

const made = temporaryFolder('durable-parts-');
afterAll(made.remove);

const of = (fields: Parameters<typeof delivery>[0]) =>
  address('shop', { order: delivery(fields) }).declaration;
const ours = of({ id: u32 });
const from = (n: number, sender = 'till') => ({ sender, n, trace: '' });
const order = (n: number, sender?: string, declaration = ours) =>
  sealed(declaration, { kind: 'order', id: n } as never, from(n, sender));

test('a letter of another release is read where only optional fields differ, and refused by name otherwise', () => {
  const open = openerOf(ours);
  const more = of({ id: u32, hint: optional(str) });
  const letter = sealed(more, { kind: 'order', id: 7, hint: 'red' } as never, from(1));
  expect(open(letter)).toMatchObject({ ok: true, value: { kind: 'order', id: 7 } });
  expect(openerOf(more)(order(7))).toEqual({ ok: true, value: { kind: 'order', id: 7 } });
  const other = sealed(of({ id: str }), { kind: 'order', id: '7' } as never, from(1));
  expect(open(other)).toMatchObject({ ok: false, error: expect.stringContaining('order.id') });
  expect(open({ ...letter, kind: 'refund' })).toMatchObject({
    ok: false,
    error: 'there is no delivery refund',
  });
});

test('a letter is read by a release that accepts all its possible values, and not the other way round', () => {
  const before = of({ id: u32, ways: list(oneOf('in', 'out')) });
  const message = { kind: 'order', id: 7, ways: ['out', 'in'] };
  const read = (by: typeof before, written: typeof before) =>
    openerOf(by)(sealed(written, message as never, from(1)));
  for (const after of [
    of({ id: u32, ways: list(oneOf('out', 'back', 'in')) }),
    of({ id: optional(u32), ways: optional(list(oneOf('in', 'out'))) }),
  ]) {
    expect(read(after, before)).toEqual({ ok: true, value: message });
    expect(read(before, after).ok).toBe(false);
  }
});

test('a letter with an address is read although the messages of the addressed actor have changed', () => {
  const before = address('buyer', { note: { text: str } });
  const after = address('buyer', { note: { text: str, hint: optional(str) }, leave: {} });
  const buyer = { ...before, branch: '.buyers.ada' };
  const letter = sealed(
    of({ to: addressOf(before) }),
    { kind: 'order', to: buyer } as never,
    from(1),
  );
  expect(openerOf(of({ to: addressOf(after) }))(letter)).toMatchObject({
    ok: true,
    value: { to: { name: 'buyer', branch: '.buyers.ada' } },
  });
  const other = of({ to: addressOf({ ...before, name: 'seller' }) });
  expect(openerOf(other)(letter)).toEqual({ ok: false, error: 'order.to differs' });
});

const seed = 1;
test(`a damaged letter is refused, or read as a message that can be delivered (seed ${seed})`, () => {
  const chance = random(seed);
  const declaration = address('shop', {
    order: delivery({ id: u32, way: oneOf('in', 'out'), texts: list(str) }),
    look: { id: u32 },
  }).declaration;
  const open = openerOf(declaration);
  const message = { kind: 'order', id: 7, way: 'out', texts: ['a', 'bc'] };
  const letter = sealed(declaration, message as never, from(1));
  expect(open(letter)).toEqual({ ok: true, value: message });
  const damaged = (bytes: Uint8Array): Uint8Array => {
    const copy = bytes.slice(0, chance.int(1, bytes.length));
    copy[chance.int(0, copy.length - 1)] = chance.int(0, 255);
    return copy;
  };
  let refused = 0;
  for (let k = 0; k < 500; k++) {
    const layout = Buffer.from(damaged(Buffer.from(letter.layout))).toString();
    const read = open({ ...letter, ...(k % 2 ? { layout } : { body: damaged(letter.body) }) });
    if (!read.ok) refused++;
    else expect(sealed(declaration, read.value, from(1)).kind).toBe('order');
  }
  expect(refused).toBeGreaterThan(100);
  for (const layout of ['null', '7', '{}', '[]', '{"deliver":null}', '{"deliver":{"id":null}}']) {
    expect(open({ ...letter, layout })).toMatchObject({ ok: false });
  }
  const told = { ...letter, kind: 'look', layout: JSON.stringify(declaration.look) };
  expect(open(told)).toMatchObject({ ok: false, error: 'there is no delivery look' });
});

test('a record of the topic with a number that no sender gives is named and left out', () => {
  const said: unknown[] = [];
  const port = { log: (...line: unknown[]) => said.push(line) } as unknown as IoPort<Self>;
  const read = (n: number) => {
    const value = written([{ letter: { ...order(1), n }, delivery: { from: 0, n, gap: 0 } }]);
    return lettersIn({ value, partition: 2, offset: 5 } as never, port).map((one) => one.n);
  };
  expect(read(3)).toEqual([3]);
  expect(said).toEqual([]);
  expect([read(Number.NaN), read(1.5)]).toEqual([[], []]);
  const text = 'a record of the topic has no messages of this program';
  expect(said).toEqual([1, 2].map(() => ['error', text, { partition: 2, offset: 5 }]));
});

test('each number of a sender is kept once, in whatever life, and never used again', () => {
  const file = path.join(made.path, 'once.sqlite');
  const first = openLetters(file);
  first.keep([order(1), order(2), order(2, 'other')]);
  first.drop(first.after(0, 10).map(({ seq }) => seq));
  expect(first.held()).toEqual({ count: 0, bytes: 0 });
  first.close();
  const second = openLetters(file);
  second.keep([order(1), order(2), order(3)]);
  expect(second.after(0, 10)).toMatchObject([{ seq: 4, sender: 'till', n: 3 }]);
  second.close();
});

test('letters are kept that later ones have overtaken in another partition, and each of them once', () => {
  const letters = openLetters(path.join(made.path, 'partitions.sqlite'));
  const read = (partition: number, ...numbers: number[]): void => {
    const all = numbers.map((n) => ({ ...order(n), partition }));
    letters.keep(all, { topic: 'orders', places: [] });
  };
  letters.keep([order(1), order(9, 'till-2')]); // as before the mailbox had a topic
  read(0, 1, 4, 5, 4);
  read(2, 1, 2, 3, 2);
  letters.keep([order(5), order(6)]); // as after it has lost it
  expect(letters.after(0, 20).map(({ n }) => n)).toEqual([1, 9, 4, 5, 2, 3, 6]);
  letters.close();
});

test('letters that cannot be read are named once with what does not fit, and others go on', () => {
  const heard: Self[] = [];
  const said: string[] = [];
  const port = {
    dataDir: path.join(made.path, 'unread'),
    deliver: (message: Self) => heard.push(message) > 0,
    log: (_: string, text: string) => said.push(text),
    gauge: () => {},
  } as unknown as IoPort<Self>;
  mkdirSync(port.dataDir);
  const desk = openDesk(ours, { actor: 'shop', path: 'shop', isHere: true, maxMb: 1 }, port);
  const older = of({ id: f64 });
  desk.letters.keep([order(1, 'till', older), order(2, 'till', older), order(3)]);
  desk.pump();
  expect(said).toEqual([expect.stringMatching(/^order from till stays .*order\.id differs/)]);
  expect(heard).toMatchObject([{ message: { id: 3 } }]);
  expect(desk.letters.held().count).toBe(3);
  desk.letters.close();
});

test.each([
  [{ brokers: 'kafka:9092' }, /expected array.*at brokers/s],
  [{ brokers: [] }, /at brokers/],
  [{ brokers: ['kafka'] }, /host:port/],
  [{ ssl: true }, /"ssl"/],
  [{ tls: { ca: 'ca.pem' } }, /not the name of a file.*at tls\.ca/s],
  [{ sasl: { mechanism: 'plain', username: 'a', passwordFile: 'f' } }, /"passwordFile"/],
  [{ create: { partitions: 0 } }, /at create\.partitions/],
])('the option kafka %j is refused by name before anything starts', (wrong, text) => {
  const kafka = { brokers: ['kafka:9092'], ...wrong } as never;
  const children = [{ name: 'shop', module: new URL('./receiver.ts', import.meta.url) }];
  expect(() => specOf({ kafka, children })).toThrow(text);
});

test('what create leaves out has its default', () => {
  const brokers = ['kafka:9092'];
  const usual = { partitions: 3, replication: 1, retentionMs: 7 * 86_400_000 };
  expect(newTopicOf({ brokers })).toEqual(usual);
  expect(newTopicOf({ brokers, create: { replication: 3 } })).toEqual({ ...usual, replication: 3 });
  expect(newTopicOf({ brokers, create: undefined })).toBeUndefined();
});

test('a record has the oldest letters of one sender, up to its size; a larger one stands alone', () => {
  const sized = (n: number, bytes: number): Sent => ({
    letter: { ...order(n), body: new Uint8Array(bytes) },
    delivery: { from: 0, n, gap: 0 },
  });
  const waiting = [2_000_000, 600_000, 600_000, 1].map((bytes, k) => sized(k + 1, bytes));
  const numbers = (bundle: readonly Sent[]) => bundle.map(({ letter }) => letter.n);
  expect(numbers(bundleOf(waiting))).toEqual([1]);
  expect(numbers(bundleOf(waiting.slice(1)))).toEqual([2]);
  expect(numbers(bundleOf(waiting.slice(2)))).toEqual([3, 4]);
  expect(numbers(bundleOf(waiting.slice(2), 1))).toEqual([3]);
});

test('a full mailbox says so once and takes nothing, and goes on when an eighth of it is free', async () => {
  const heard: Self[] = [];
  const said: string[] = [];
  const port = {
    dataDir: made.path,
    deliver: (message: Self) => heard.push(message) > 0,
    log: (_: string, text: string) => said.push(text),
    gauge: () => {},
  } as unknown as IoPort<Self>;
  const keeping = { actor: 'shop', path: 'shop', isHere: true, maxMb: 1 };
  const desk = openDesk(of({ text: str }), keeping, port);
  const text = 'x'.repeat(30_000);
  const keep = (n: number): Promise<void> => {
    const letter = sealed(of({ text: str }), { kind: 'order', text } as never, from(n));
    return desk.keep({ letter, delivery: { from: 0, n, gap: 0 } });
  };
  const kept = (): number =>
    heard.flatMap((one) =>
      one.kind === '\0kept' ? (one as never as { deliveries: [] }).deliveries : [],
    ).length;
  for (let n = 1; n <= 40; n++) await keep(n);
  const before = kept();
  expect(before).toBeLessThan(40);
  expect(said).toEqual([expect.stringMatching(/^\d+ messages wait for shop, 1 MiB: /)]);
  const due = heard.flatMap((one) => (one.kind === '\0due' ? (one as { seq: number }).seq : []));
  await desk.ended(due[0]!);
  expect(kept()).toBe(before);
  for (const seq of due.slice(1, 8)) await desk.ended(seq);
  await until(() => kept() === 40);
  expect(said).toHaveLength(1);
  desk.letters.close();
});

test('messages that a renamed receiver has left behind are named at the start, and stay', async () => {
  const dataDir = path.join(made.path, 'renamed');
  const fileOf = (name: string) => path.join(dataDir, 'mailboxes', name, 'letters.sqlite');
  for (const [name, count] of Object.entries({ old: 2, empty: 0, 'sales-shop': 1 })) {
    const letters = openLetters(fileOf(name));
    letters.keep([order(1), order(2)].slice(0, count));
    letters.close();
  }
  const module = new URL('./receiver.ts', import.meta.url);
  const shop = { name: 'shop', module, durable: true, config: { file: '' } };
  const said: string[] = [];
  const system = await startSystem(
    { dataDir, spares: 0, children: [{ name: 'sales', children: [shop] }] },
    (event) => void (event.kind === 'log' && said.push(event.text)),
  );
  await system.stop();
  expect(said.filter((text) => text.includes('has that mailbox'))).toEqual([
    expect.stringContaining(`2 messages wait in ${path.dirname(fileOf('old'))}, `),
  ]);
  const old = openLetters(fileOf('old'));
  expect(old.held().count).toBe(2);
  old.close();
});

test('what cannot be is refused with its place', async () => {
  const module = new URL('./receiver.ts', import.meta.url);
  const start = (durable: object, name = 'shop') =>
    startSystem({ dataDir: made.path, children: [{ name, module, durable }] });
  await expect(start({ topic: 'orders' })).rejects.toThrow('shop: the topic orders needs brokers');
  await expect(start({ topic: 'a b' })).rejects.toThrow(/^shop\.durable: .*letters/s);
  const pool = { size: 2 };
  await expect(
    startSystem({ dataDir: made.path, children: [{ name: 'shop', module, durable: true, pool }] }),
  ).rejects.toThrow('shop: a durable pool needs the route consistent-hash');
  await expect(start({}, 'mailboxes')).rejects.toThrow('mailboxes: this name is taken');
  const inner = { name: 'a', children: [{ name: 'w', module, durable: true }] };
  const children = [inner, { name: 'a-w', module, durable: true }];
  await expect(startSystem({ dataDir: made.path, children })).rejects.toThrow(
    'a-w: its durable mailbox would have the same folder as that of a.w',
  );
});

test('while the mailboxes of a thread have 512 MiB in flight, each passes on one letter at a time', () => {
  const heard: Self[] = [];
  const dataDir = path.join(made.path, 'crowded');
  const port = { dataDir, deliver: (message: Self) => heard.push(message) > 0, gauge: () => {} };
  mkdirSync(dataDir);
  const desk = openDesk(
    ours,
    { actor: 'shop', path: 'shop', isHere: true, maxMb: 1 },
    port as never,
  );
  desk.letters.keep([order(1), order(2), order(3)]);
  const before = inFlight.bytes;
  const counts = [512 << 20, 0].map((ofOthers) => {
    inFlight.bytes += ofOthers;
    desk.pump();
    inFlight.bytes -= ofOthers;
    return heard.length;
  });
  expect(counts).toEqual([1, 3]);
  expect(inFlight.bytes).toBeGreaterThan(before);
  desk.stopHanding();
  desk.letters.close();
  expect(inFlight.bytes).toBe(before);
});
