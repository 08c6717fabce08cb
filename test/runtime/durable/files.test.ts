/** What a durable mailbox takes of the disk, and what it does when its files are deleted. */
import { cpSync, renameSync, rmSync, statSync } from 'node:fs';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { lockFile } from '#native/file-lock.ts';
import { DatabaseSync } from '#native/sqlite.ts';
import { address, delivery, oneOf, u32 } from '#runtime/actor.ts';
import type { Self } from '#runtime/durable/core.ts';
import { openDesk } from '#runtime/durable/desk.ts';
import { LETTERS_FILE } from '#runtime/durable/keeping.ts';
import { LAYOUTS_MAX } from '#runtime/durable/layouts.ts';
import { sealed } from '#runtime/durable/letter.ts';
import { openLetters } from '#runtime/durable/store.ts';
import { startSystem } from '#runtime/library.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { counted, scriptedLine, to } from '../scripts.ts';

const currency = oneOf('EUR', ...Array.from({ length: 160 }, (_, k) => `C${k}`));
const { declaration } = address('shop', { order: delivery({ id: u32, currency }) });
const order = (n: number) =>
  sealed(declaration, { kind: 'order', id: n, currency: 'EUR' } as never, {
    sender: 'till',
    n,
    trace: '',
  });
const orders = (length: number) => Array.from({ length }, (_, k) => order(k + 1));

const opened = () => {
  const folder = temporaryFolder('durable-files-');
  const dataDir = path.join(folder.path, 'shop');
  const [heard, said]: [string[], string[]] = [[], []];
  const deliver = ({ kind }: Self) => heard.push(kind.slice(1)) > 0;
  const port = {
    dataDir,
    deliver,
    log: (_: string, text: string) => said.push(text),
    gauge: () => {},
  };
  const desk = openDesk(
    declaration,
    { actor: 'shop', path: 'shop', isHere: true, maxMb: 1 },
    port as never,
  );
  onTestFinished(() => {
    desk.letters.close();
    folder.remove();
  });
  const keep = (n: number) => desk.keep({ letter: order(n), delivery: { from: 0, n, gap: 1 } });
  return { ...desk, keep, heard, said, dataDir, file: path.join(dataDir, LETTERS_FILE) };
};

test('small letters with a large layout take no more of the disk than is counted', () => {
  const { letters, file, hasRoom } = opened();
  letters.keep(orders(3000));
  expect(hasRoom()).toBe(true);
  letters.close();
  expect(statSync(file).size).toBeLessThan(letters.held().bytes);
});

test('layouts beyond the limit are stored and counted with their letters', () => {
  const { letters } = opened();
  const all = orders(LAYOUTS_MAX + 2).map((one) => ({
    ...one,
    layout: `${one.n}`.padEnd(1000, 'é'),
  }));
  letters.keep(all);
  const kept = letters.after(0, all.length);
  expect(kept).toMatchObject(all);
  letters.drop(kept.slice(0, -1).map(({ seq }) => seq));
  expect(letters.held()).toEqual({ count: 1, bytes: 5 + 256 + 1997 });
});

test('the backlog of a release without shared layouts is read whole, but only once that release has ended', () => {
  const { letters, file } = opened();
  letters.keep(orders(2));
  letters.close();
  const db = new DatabaseSync(file);
  db.exec(`UPDATE letters SET layout = (SELECT text FROM layouts); DROP TABLE layouts;
    ALTER TABLE letters DROP COLUMN layout_id; PRAGMA user_version = 2`);
  const unlock = lockFile(`${file}.lock`);
  expect(() => openLetters(file)).toThrow('another system');
  expect(db.prepare('PRAGMA user_version').get()).toEqual({ user_version: 2 });
  unlock?.();
  db.close();
  const later = openLetters(file);
  later.keep(orders(3));
  expect(later.after(0, 9)).toMatchObject(orders(3));
  later.drop([1, 2, 3]);
  expect(later.held()).toEqual({ count: 0, bytes: 0 });
  later.close();
});

test.each(['.', LETTERS_FILE, `${LETTERS_FILE}-wal`])(
  'once %s is deleted, the backlog is handed on and nothing is acknowledged',
  async (name) => {
    const { letters, keep, heard, said, dataDir } = opened();
    letters.keep(orders(1));
    rmSync(path.join(dataDir, name), { recursive: true });
    await keep(2);
    await keep(3);
    expect(heard).toEqual(['due']);
    expect(said).toEqual([expect.stringContaining(`${dataDir} were deleted`)]);
  },
);

test('a mailbox whose folder is moved goes on', async () => {
  const { keep, heard, dataDir } = opened();
  renameSync(dataDir, `${dataDir}-moved`);
  await keep(1);
  expect(heard).toEqual(['kept', 'due']);
});

test('a mailbox that is full of the letters of another release says what helps', () => {
  const { letters, pump, hasRoom, said } = opened();
  letters.keep(orders(5000).map((one) => ({ ...one, kind: 'refund' })));
  pump();
  expect(hasRoom()).toBe(false);
  expect(said.at(-1)).toContain('cannot read 5000 of them: start a compatible release');
});

const startShop = async (dataDir: string, more = {}) => {
  const children = [scriptedLine('shop', { durable: true })];
  const system = await startSystem({ dataDir, spares: 0, children, ...more }, () => {});
  onTestFinished(async () => void (await system.stop()));
  return { system, post: () => system.deliver(to('shop'), { kind: 'job', key: '', n: 0 }) };
};

test('a long run of unreadable letters is skipped in several turns, and later letters are handled', async () => {
  const { letters, pump, heard, dataDir } = opened();
  letters.keep([...orders(9000).map((one) => ({ ...one, kind: 'refund' })), order(9001)]);
  pump();
  expect(heard).not.toContain('due');
  const job = { kind: 'job', key: '', n: 0 };
  letters.keep([sealed(to('shop').declaration, job, { sender: 'till', n: 9002, trace: '' })]);
  letters.close();
  const root = path.dirname(dataDir);
  cpSync(dataDir, path.join(root, 'mailboxes', 'shop'), { recursive: true });
  const { system } = await startShop(root);
  expect(await counted(system, 'shop', 'job', 1)).toBe(1);
});

test('what a mailbox acknowledges after a restart without its files is handled', async () => {
  const folder = temporaryFolder('durable-files-');
  onTestFinished(folder.remove);
  const { system, post } = await startShop(folder.path);
  for (const count of [1, 2, 3]) {
    expect(await post()).toMatchObject({ ok: true });
    expect(await counted(system, 'shop', 'job', count)).toBe(count);
    rmSync(path.join(folder.path, 'mailboxes'), { recursive: true });
    await system.inside.restart('mailboxes.shop');
  }
});

test('a letter that is too large for the lanes is kept for a start with larger ones', async () => {
  const { letters, dataDir } = opened();
  const job = { kind: 'job', key: 'x'.repeat(20_000), n: 0 };
  letters.keep([sealed(to('shop').declaration, job, { sender: 'till', n: 1, trace: '' })]);
  letters.close();
  const root = path.dirname(dataDir);
  cpSync(dataDir, path.join(root, 'mailboxes', 'shop'), { recursive: true });
  const { system, post } = await startShop(root, { lanes: { words: 8192 } });
  for (const count of [1, 2]) {
    expect(await post()).toMatchObject({ ok: true });
    expect(await counted(system, 'shop', 'job', count)).toBe(count);
    if (count === 1) await system.inside.restart('mailboxes.shop');
  }
  await system.stop();
  expect(await counted((await startShop(root)).system, 'shop', 'job', 1)).toBe(1);
});
