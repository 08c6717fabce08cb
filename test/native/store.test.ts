import fs, { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { isBadPage } from '#native/disk.ts';
import { lockFile } from '#native/file-lock.ts';
import { DatabaseSync, loadSqlite } from '#native/sqlite.ts';
import { openingFault, openStore, StoreError } from '#native/store.ts';

const folder = mkdtempSync(join(tmpdir(), 'cybermesh-store-'));
afterAll(() => rmSync(folder, { recursive: true }));

const FIRST = 'CREATE TABLE entry (key TEXT PRIMARY KEY, value BLOB NOT NULL) STRICT';
const SECOND = 'ALTER TABLE entry ADD COLUMN at_ms INTEGER NOT NULL DEFAULT 0';
type Entry = { key: string; value: Uint8Array; at_ms: number };

const codeOf = (action: () => unknown): string => {
  try {
    action();
  } catch (cause) {
    if (cause instanceof StoreError) return cause.code;
    throw cause;
  }
  return 'none';
};

test('what a transaction wrote is there after opening again, through later migrations', () => {
  const path = join(folder, 'deep', 'a.db');
  const first = openStore(path, { migrations: [FIRST] });
  const put = first.statement<[string, Uint8Array]>('INSERT INTO entry VALUES (?, ?)');
  first.transaction(() => put.run('k', Uint8Array.of(1, 2)));
  first.close();
  first.close();
  const second = openStore(path, { migrations: [FIRST, SECOND] });
  const get = second.statement<[string], Entry>('SELECT * FROM entry WHERE key = ?');
  expect(get.get('k')).toEqual({ key: 'k', value: Uint8Array.of(1, 2), at_ms: 0 });
  expect(get.get('absent')).toBeUndefined();
  expect([...get.each('k')]).toHaveLength(1);
  second.close();
});

test('a transaction that throws leaves nothing and throws on; transactions do not nest', () => {
  const store = openStore(':memory:', { migrations: [FIRST] });
  const put = store.statement<[string, Uint8Array]>('INSERT INTO entry VALUES (?, ?)');
  const count = store.statement<[], { n: number }>('SELECT count(*) AS n FROM entry');
  const failing = () =>
    store.transaction(() => {
      put.run('k', Uint8Array.of(1));
      throw new Error('no');
    });
  expect(failing).toThrow('no');
  expect(count.get()?.n).toBe(0);
  expect(() => store.transaction(() => store.transaction(() => 1))).toThrow('do not nest');
  expect(store.transaction(() => put.run('k', Uint8Array.of(1)).changes)).toBe(1);
  store.close();
});

test('the file is in WAL mode and every commit is synced', () => {
  const store = openStore(join(folder, 'wal.db'), { migrations: [] });
  const mode = store.statement<[], { journal_mode: string }>('PRAGMA journal_mode');
  const synchronous = store.statement<[], { synchronous: number }>('PRAGMA synchronous');
  expect(mode.get()?.journal_mode).toBe('wal');
  expect(synchronous.get()?.synchronous).toBe(2);
  store.close();
});

test('a damaged file, a newer schema and a broken migration are errors with names', () => {
  const path = join(folder, 'b.db');
  const store = openStore(path, { migrations: [FIRST, SECOND] });
  const put = store.statement<[string, Uint8Array, number]>('INSERT INTO entry VALUES (?, ?, ?)');
  for (let i = 0; i < 200; i += 1) put.run(`k${i}`, new Uint8Array(100), i);
  store.close();
  expect(codeOf(() => openStore(path, { migrations: [FIRST] }))).toBe('newer');
  expect(codeOf(() => openStore(path, { migrations: [FIRST, SECOND, 'NOT SQL'] }))).toBe(
    'migration',
  );
  const bytes = readFileSync(path);
  bytes.fill(0xff, 4096, 8192);
  writeFileSync(path, bytes);
  const migrations = [FIRST, SECOND];
  expect(codeOf(() => openStore(path, { migrations }))).toBe('damaged');
  expect(codeOf(() => openStore(path, { migrations, checked: ['entry'] }))).toBe('damaged');
  openStore(path, { migrations, checked: ['of a later schema'] }).close();
  writeFileSync(path, 'this is no database, whatever its name says'.repeat(100));
  expect(codeOf(() => openStore(path, { migrations: [] }))).toBe('damaged');
});

test('a damaged file comes with a remedy, which works, and a file that is only locked with none', () => {
  const path = join(folder, 'zeros.db');
  const open = (): void => openStore(path, { migrations: [FIRST] }).close();
  open();
  const whole = readFileSync(path);
  const filled = (from: number, to?: number): Buffer => Buffer.from(whole).fill(9, from, to);
  // Byte 47 is the number of the schema's format.
  for (const bytes of [Buffer.alloc(8192), whole.subarray(0, 4096), filled(4096), filled(47, 48)]) {
    writeFileSync(path, bytes);
    expect(open).toThrow(/zeros\.db: .*move it away.*recovery\.md#a-store-is-damaged/s);
  }
  rmSync(path);
  open();
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(DatabaseSync.prototype, 'exec').mockImplementationOnce(() => {
    throw Object.assign(new Error('database is locked'), { errcode: 5 });
  });
  expect(open).toThrow(/database is locked$/);
});

test('a lock file that is not empty is named, with a remedy that works', () => {
  const path = join(folder, 'letters.sqlite.lock');
  writeFileSync(path, 'garbage');
  expect(() => lockFile(path)).toThrow(/letters\.sqlite\.lock .*remove it/);
  rmSync(path);
  lockFile(path)!();
});

test('a Node that calls SQLite experimental is not heard, and later warnings are', () => {
  onTestFinished(() => void vi.restoreAllMocks());
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const sqlite = loadSqlite();
  vi.spyOn(process, 'getBuiltinModule').mockImplementationOnce(() => {
    process.emitWarning('SQLite is an experimental feature', 'ExperimentalWarning');
    return sqlite;
  });
  expect(loadSqlite()).toBe(sqlite);
  process.emitWarning('later');
  expect(warn.mock.calls).toEqual([['later']]);
});

test('a store can be written although the first attempt to open its file has failed', () => {
  onTestFinished(() => void vi.restoreAllMocks());
  const path = join(folder, 'fallback.db');
  openStore(path, { migrations: [FIRST] }).close();
  // After such a failure SQLite opens the file for reading, and does not say so.
  vi.spyOn(DatabaseSync.prototype, 'exec').mockImplementationOnce(function (
    this: DatabaseSync,
    sql,
  ) {
    this.exec(`${sql}; PRAGMA query_only = ON`);
  });
  const store = openStore(path, { migrations: [FIRST] });
  expect(store.statement("INSERT INTO entry VALUES ('k', x'01')").run().changes).toBe(1);
  store.close();
});

/** What SQLite throws for a damaged page, and also for a read that the disk has answered with EIO. */
const malformed = (): never => {
  throw Object.assign(new Error('database disk image is malformed'), { errcode: 11 });
};

test('the remedy for a damaged file warns that a failing disk looks the same', () => {
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(loadSqlite().StatementSync.prototype, 'get').mockImplementation(malformed);
  expect(() => openStore(join(folder, 'sound.db'), { migrations: [FIRST] })).toThrow(
    /disk failed to read it: if the error persists on a sound disk, .*move it away/,
  );
});

test('one failed read is not taken for damage, neither at opening nor in a query', () => {
  onTestFinished(() => void vi.restoreAllMocks());
  const path = join(folder, 'reads.db');
  openStore(path, { migrations: [FIRST] }).close();
  const { prototype } = loadSqlite().StatementSync;
  const [get, all] = [vi.spyOn(prototype, 'get'), vi.spyOn(prototype, 'all')];
  get.mockReturnValueOnce({ quick_check: 'Tree 2 page 2: unable to get the page' });
  const store = openStore(path, { migrations: [FIRST] });
  const count = store.statement('SELECT count(*) AS n FROM entry');
  get.mockImplementationOnce(malformed);
  expect(count.get()).toEqual({ n: 0 });
  all.mockImplementationOnce(malformed);
  expect(count.all()).toEqual([{ n: 0 }]);
  get.mockImplementationOnce(malformed);
  expect(() => store.transaction(() => count.get())).toThrow('malformed');
  store.close();
});

test('a write to a file that opens only for reading, as one that root has restored, names the file and the remedy', () => {
  const path = join(folder, 'restored.db');
  const store = openStore(path, { migrations: [FIRST] });
  onTestFinished(() => store.close());
  // Root may write to any file, and SQLite gives the same error for this.
  store.statement('PRAGMA query_only = ON').run();
  const insert = () => store.statement("INSERT INTO entry VALUES ('k', x'01')").run();
  const said = `store ${path}: it may not be written to; let this user write to ${folder} and the files in it`;
  expect(insert).toThrow(said);
  expect(() => store.transaction(insert)).toThrow(said);
});

test.each(['', '-wal', '-shm'])('a file a.db%s that this user may not open is named', (suffix) => {
  const path = join(folder, 'a.db');
  // Root may open any file.
  vi.spyOn(fs, 'accessSync').mockImplementation((file) => {
    if (file === path + suffix) throw Object.assign(new Error('denied'), { code: 'EACCES' });
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  });
  const cause = Object.assign(new Error('unable to open database file'), { errcode: 14 });
  expect(openingFault(cause, path, 'damaged')).toMatchObject({
    code: 'unreadable',
    message: expect.stringContaining(`may not read ${path}${suffix}; run this as the node's user`),
  });
});

test('damage names the file and the remedy in one line, whenever it is met', () => {
  const path = join(folder, 'late.db');
  const first = openStore(path, { migrations: [FIRST] });
  const insert = 'INSERT INTO entry VALUES (?, zeroblob(500))';
  first.transaction(() => {
    for (let k = 0; k < 100; k++) first.statement<[string]>(insert).run(`key ${k}`);
  });
  first.close();
  writeFileSync(path, readFileSync(path).fill(0, 4 * 4096));
  const said = /^store .*late\.db: .*move it away.*#a-store-is-damaged\)$/;
  expect(() => openStore(path, { migrations: [FIRST] })).toThrow(said);
  const store = openStore(path, { migrations: [FIRST], checked: false });
  onTestFinished(() => store.close());
  const query = store.statement('SELECT value FROM entry ORDER BY rowid DESC');
  const write = () => store.statement<[string]>(insert).run('more');
  const uses = [
    query.get,
    query.all,
    () => [...query.each()],
    write,
    () => store.transaction(write),
  ];
  for (const use of uses) {
    expect(use).toThrow(said);
    // Readers that can do without a page tell such an error by its code.
    expect(use).toThrow(expect.toSatisfy(isBadPage));
    expect(use).not.toThrow(/move it away.*move it away/);
  }
});
