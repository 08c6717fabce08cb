/** The host program can ask and tell actors, just as other actors can. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  address,
  at,
  blob,
  question,
  type System,
  shared,
  startSystem,
  str,
} from '#runtime/library.ts';
import { openLayoutCopy } from '#runtime/mailbox/layout-copy.ts';
import { until } from '#test/kit/actors/system.ts';
import { fixture } from './driver.ts';
import { library } from './fixtures/library.ts';
import { echo } from './fixtures/protocol.ts';

const dataDir = mkdtempSync(join(tmpdir(), 'program-'));
const crashes: string[] = [];
let system: System;

beforeAll(async () => {
  const module = fixture('echo');
  const children = [
    { name: 'echo', module },
    { name: 'many', actor: 'echo', module, pool: { size: 2, threads: 1 } },
    {
      name: 'all',
      actor: 'echo',
      module,
      pool: { size: 2, threads: 1, route: 'broadcast' } as const,
    },
    { name: 'library', module: fixture('library'), thread: 'echo' },
  ];
  system = await startSystem({ dataDir, children }, (event) => {
    if (event.kind === 'crash') crashes.push(event.crash.path);
  });
});
afterAll(async () => {
  await system?.stop();
  rmSync(dataDir, { recursive: true, force: true });
});

const one = at(echo, '.echo');

test('an answer comes back as a value, whatever its size', async () => {
  const said = await system.ask(one, { kind: 'say', text: 'grüß' });
  expect(said).toEqual({ ok: true, value: { text: 'GRÜSS' } });
  const values = Array.from({ length: 4096 }, (_, k) => k);
  const summed = await system.ask(one, { kind: 'numbers', values });
  expect(summed).toEqual({ ok: true, value: { sum: (4096 * 4095) / 2 } });
});

test('what is told arrives, also what is too large for a lane', async () => {
  const bytes = new Uint8Array(1 << 20).fill(1);
  expect(await system.tell(one, { kind: 'large', bytes })).toBe(true);
  expect(await system.tell(one, { kind: 'batch', rows: bytes.subarray(0, 100_000) })).toBe(true);
  await until(() => system.facts().echo?.batch === '100000 100000');
  expect(system.facts().echo?.large).toBe(`${1 << 20} ${1 << 20}`);
});

test('an answer may be given in a later step; without one the deadline ends the question', async () => {
  const later = system.ask(one, { kind: 'hold', id: 7 }, 20_000);
  await until(() => system.facts().echo?.held === '1');
  await system.tell(one, { kind: 'release' });
  expect(await later).toEqual({ ok: true, value: { id: 7 } });
  const never = await system.ask(one, { kind: 'hold', id: 8 }, 50);
  expect(never).toEqual({ ok: false, error: 'timeout' });
});

test('a broadcast pool gives the first answer of its members, and fails only if all of them do', async () => {
  const all = at(echo, '.all');
  expect(await system.ask(all, { kind: 'hold', id: 1 }, 50)).toEqual({
    ok: false,
    error: 'timeout',
  });
  const asked = system.ask(all, { kind: 'hold', id: 2 }, 600_000);
  await until(() => ['all.all-1', 'all.all-2'].every((path) => system.facts()[path]?.held === '2'));
  await system.tell(at(echo, '.all.all-1'), { kind: 'end' });
  await system.tell(at(echo, '.all.all-2'), { kind: 'release' });
  expect(await asked).toEqual({ ok: true, value: { id: 2 } });
});

test('a question ends when its actor crashes, and the next incarnation answers again', async () => {
  const asked = system.ask(one, { kind: 'hold', id: 9 }, 20_000);
  await system.tell(one, { kind: 'fall' });
  expect(await asked).toEqual({ ok: false, error: 'target-restarted' });
  await until(() => crashes.includes('echo'));
  await until(async () => (await system.ask(one, { kind: 'say', text: 'a' }, 20_000)).ok);
});

test('a pool is asked by its one address, and each of its members gets its turn', async () => {
  const pool = at(echo, 'many');
  for (let n = 0; n < 4; n++)
    expect((await system.ask(pool, { kind: 'say', text: '' }, 20_000)).ok).toBe(true);
  const handled = () =>
    system.metrics().actors.flatMap((a) => (a.path.startsWith('many.') ? a.messages : []));
  await until(() => handled().join() === '2,2');
});

test('an address that nobody has is a value, a message that does not fit is refused by its field', async () => {
  const nobody = address('nobody', { say: question({ text: str }, { text: str }) });
  const asked = await system.ask(nobody, { kind: 'say', text: '' });
  expect(asked).toEqual({ ok: false, error: 'no-such-actor' });
  await expect(system.ask(one, { kind: 'hold', id: -1 })).rejects.toThrow('hold.id');
});

test('an answer consists of its declared fields, whatever object holds them', async () => {
  const link = await system.ask(library, { kind: 'link' }, 20_000);
  expect(link).toEqual({ ok: true, value: { host: 'example.org', pathname: '/a' } });
  const books = await system.ask(library, { kind: 'books' }, 20_000);
  const page = Uint8Array.of(1, 1);
  expect(books).toEqual({ ok: true, value: { books: [{ title: 'A', page }] } });
});

test('a message of the program may be as large as the lanes and slabs of its system allow', () => {
  const wide = address('wide', {
    texts: { a: str, b: str, c: str, d: str, e: str },
    rows: { a: shared },
    pair: { a: blob, b: blob },
  });
  const [text, bytes] = ['x'.repeat(30_000), new Uint8Array(17 << 20)];
  const texts = { kind: 'texts', a: text, b: text, c: text, d: text, e: text };
  const rows = { kind: 'rows', a: bytes.subarray(0, 1 << 20) };
  const pair = { kind: 'pair', a: bytes, b: bytes };
  const copy = openLayoutCopy({ lanes: { words: 1 << 18 }, slabs: { count: 64, bytes: 1 << 20 } });
  for (const message of [texts, rows, pair, pair]) {
    expect(copy.message(wide, message).kind).toBe(message.kind);
  }
});

test('an ordinary message of the program allocates no slabs of the size that its system has', () => {
  const copy = openLayoutCopy({ slabs: { count: 1, bytes: 2 ** 50 } });
  expect(copy.message(one, { kind: 'release' })).toEqual({ kind: 'release' });
});

test('a value that fits no system is refused by name, without allocating those slabs', () => {
  const copy = openLayoutCopy({ slabs: { count: 1, bytes: 2 ** 50 } });
  const send = () => copy.message(address('named', { name: { text: str } }), { kind: 'name' });
  expect(send).toThrow('message name.text: expected text, got undefined');
});
