/** The agent's store loses no ack, deletes delivered acks without an extra wait for the disk, and remembers admitted policies. */
import { statSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { Ack } from '#actors/enforcer/acks/acks.ts';
import type { Admission } from '#actors/enforcer/guardrails/admission.ts';
import { MINUTE_MS, REMEMBERED_MAX } from '#actors/enforcer/guardrails/admission-history.ts';
import type { Entry } from '#actors/enforcer/policies/registry.ts';
import { openDisk } from '#actors/enforcer/store/agent-store.ts';
import { clientRows } from '#actors/enforcer/store/client-table.ts';
import { DiskFullError } from '#native/disk.ts';
import { openStore } from '#native/store.ts';
import { utf8 } from '#proto/bytes.ts';
import { BEGINNING } from '#runtime/bus/protocol.ts';
import { until } from '#test/kit/actors/system.ts';
import { rule } from '#test/kit/chain/wire-messages.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';

let folder: ReturnType<typeof temporaryFolder>;
const file = (): string => path.join(folder.path, 'enforcer.sqlite');
const open: { close(): void }[] = [];
const begin = () => {
  const disk = openDisk(file(), () => {});
  open.push(disk);
  return disk;
};
beforeEach(() => {
  folder = temporaryFolder();
});
afterEach(() => {
  for (const one of open.splice(0)) one.close();
  folder.remove();
});

const ackOf = (id: string): Ack => ({ id, policyId: `policy-${id}`, bytes: utf8(id) });
const MIGRATED = Array<string>(7).fill('');
const nothing = { entries: [], forgotten: [], admitted: [], positions: [] };
/** Returns the ids that a restart would find in the table after a crash at this moment. */
const found = (table = 'outbox'): readonly string[] => {
  const store = openStore(file(), { migrations: MIGRATED });
  try {
    const rows = store.statement<[], { id: string }>(`SELECT id FROM ${table} ORDER BY seq`);
    return rows.all().map(({ id }) => id);
  } finally {
    store.close();
  }
};

test('what has arrived is there until the next save, and gone with it', () => {
  const disk = begin();
  disk.save({ ...nothing, acks: ['a', 'b', 'c'].map(ackOf) });
  disk.acked('a');
  disk.acked('c');
  expect(found()).toEqual(['a', 'b', 'c']);
  disk.save({ ...nothing, acks: [ackOf('d')] });
  expect(found()).toEqual(['b', 'd']);
});

test('a save that fails takes nothing off, the next one does', () => {
  const disk = begin();
  disk.save({ ...nothing, acks: [ackOf('a')] });
  disk.acked('a');
  const broken = { ...ackOf('b'), bytes: null as unknown as Uint8Array };
  expect(() => disk.save({ ...nothing, acks: [broken] })).toThrow(/NOT NULL/);
  expect(found()).toEqual(['a']);
  disk.save({ ...nothing, acks: [] });
  expect(found()).toEqual([]);
});

test('without another save what has arrived is gone soon, or when it is many', async () => {
  const disk = begin();
  const many = Array.from({ length: 5000 }, (_, k) => ackOf(`${k}`));
  disk.save({ ...nothing, acks: many });
  for (const { id } of many) disk.acked(id);
  expect(found()).toHaveLength(5000 - 4096);
  await until(() => found().length === 0);
});

test('what has arrived is gone at the close at the latest', () => {
  const disk = openDisk(file(), () => {});
  disk.save({ ...nothing, acks: ['a', 'b'].map(ackOf) });
  disk.acked('b');
  disk.close();
  expect(found()).toEqual(['a']);
});

test('a fact that was said before and has arrived is said again when it comes about again', () => {
  const disk = begin();
  expect(disk.save({ ...nothing, acks: [ackOf('a')] })).toHaveLength(1);
  expect(disk.save({ ...nothing, acks: [ackOf('a')] })).toEqual([]);
  disk.acked('a');
  expect(disk.save({ ...nothing, acks: [ackOf('a')] })).toHaveLength(1);
  expect(found()).toEqual(['a']);
});

const admitted = (atMs: number): Admission => ({
  ...{ atMs, tenant: 'acme', region: '', target: `${atMs}` },
  ...{ passesPerS: Number.POSITIVE_INFINITY, ttlS: 600 },
});

test('what came into force is remembered in its order, and with what lets everything through', () => {
  const disk = begin();
  disk.save({ ...nothing, acks: [], admitted: [admitted(2), { ...admitted(2), passesPerS: 0.5 }] });
  disk.save({ ...nothing, acks: [], admitted: [admitted(3)] });
  const all = [admitted(2), { ...admitted(2), passesPerS: 0.5 }, admitted(3)];
  expect(begin().load(0).admitted).toEqual(all);
});

test('of what came into force the newest are kept, and all of the last minute', () => {
  const disk = begin();
  const many = Array.from({ length: REMEMBERED_MAX + 10 }, (_, k) => k);
  disk.save({ ...nothing, acks: [], admitted: many.map((k) => admitted(k * MINUTE_MS)) });
  expect(disk.load(0).admitted.map(({ atMs }) => atMs)).toEqual(
    many.slice(-REMEMBERED_MAX).map((k) => k * MINUTE_MS),
  );
  // An entry with a timestamp far in the future does not prevent the pruning of others.
  disk.save({ ...nothing, acks: [], admitted: [admitted(1e15)] });
  disk.save({ ...nothing, acks: [], admitted: many.map((k) => admitted(k * MINUTE_MS)) });
  expect(disk.load(0).admitted).toHaveLength(REMEMBERED_MAX);
  const nowMs = many.length * MINUTE_MS;
  disk.save({ ...nothing, acks: [], admitted: many.map(() => admitted(nowMs)) });
  expect(disk.load(0).admitted).toHaveLength(many.length);
});

const positions = (...all: readonly (readonly [number, number])[]) =>
  all.map(([partition, offset]) => ({ partition, offset, timestampMs: offset }));

test('how far the topic is read is durable with what came of it, and not without', () => {
  const disk = begin();
  expect(disk.load(0).positions).toEqual([BEGINNING]);
  disk.save({ ...nothing, acks: [ackOf('a')], positions: positions([2, 7], [0, 3], [2, 9]) });
  expect(begin().load(0).positions).toEqual([4, BEGINNING, 10]);
  const broken = { ...ackOf('b'), bytes: null as unknown as Uint8Array };
  expect(() => disk.save({ ...nothing, acks: [broken], positions: positions([2, 10]) })).toThrow();
  expect(disk.load(0).positions).toEqual([4, BEGINNING, 10]);
  // The position can go back, because a recreated topic is shorter.
  disk.save({ ...nothing, acks: [], positions: positions([2, 0]) });
  expect(disk.load(0).positions).toEqual([4, BEGINNING, 1]);
});

test('offsets that were stored without their last records stay valid', () => {
  const disk = begin();
  disk.save({ ...nothing, acks: [], positions: positions([0, 3], [1, 5]) });
  disk.close();
  const old = openStore(file(), { migrations: MIGRATED });
  for (const sql of ['DROP TABLE clients', 'DROP TABLE last_read', 'PRAGMA user_version = 5'])
    old.statement(sql).run();
  old.close();
  const next = begin();
  expect(next.load(0)).toMatchObject({ positions: [4, 6], lastRead: [] });
  next.save({ ...nothing, acks: [], positions: positions([1, 6], [1, 7]) });
  expect(next.load(0)).toMatchObject({ positions: [4, 8], lastRead: positions([1, 7]) });
});

test('the clients that were kept last are known after a restart, and no others', () => {
  const { clients } = begin();
  clients.keep(new Map(Object.entries({ '192.0.2.1': 1, '192.0.2.2': 2, '2001:db8::3': 3 })));
  const last = new Map(Object.entries({ '192.0.2.2': 4, '2001:db8::3': 3 }));
  clients.keep(last);
  expect(begin().clients.recall()).toEqual(last);
});

test.each([
  ['a full disk', new DiskFullError('enforcer.sqlite')],
  ['a failing disk', Object.assign(new Error('disk I/O error'), { errcode: 778 })],
])(
  'clients that %s has refused are written with the next ones, and each outage is logged once',
  (_, fault) => {
    begin();
    const store = openStore(file(), { migrations: MIGRATED });
    open.push(store);
    const refuse = (): never => {
      throw fault;
    };
    const transaction = vi.fn(store.transaction);
    const log = vi.fn();
    const rows = clientRows(
      { ...store, transaction: transaction as typeof store.transaction },
      log,
    );
    for (const outage of [1, 2]) {
      transaction.mockImplementationOnce(refuse).mockImplementationOnce(refuse);
      const clients = new Map([['192.0.2.1', outage]]);
      for (let k = 0; k < 3; k++) rows.keep(clients);
      expect(begin().clients.recall()).toEqual(clients);
      expect(log).toHaveBeenCalledTimes(outage);
    }
    expect(log).toHaveBeenCalledWith('warn', expect.any(String), { reason: fault.message });
  },
);

test('a few clients that come and go do not rewrite the table of all', () => {
  const { clients } = begin();
  const known = (first: number): ReadonlyMap<string, number> =>
    new Map(
      Array.from({ length: 8000 }, (_, k) => first + k).map((k) => [
        `10.${k & 255}.${k >> 8}.1`,
        k,
      ]),
    );
  const logged = (): number => statSync(`${file()}-wal`).size;
  clients.keep(known(0));
  const all = logged();
  clients.keep(known(100));
  expect(logged() - all).toBeLessThan(all / 4);
});

test('when an agent began is known over its restarts', () => {
  expect(begin().load(5).sinceMs).toBe(5);
  expect(begin().load(9).sinceMs).toBe(5);
});

const entryOf = (id: string, status: Entry['status']): Entry => ({
  ...{ id, rule, status, reason: '', ruleHash: '', anomaly: '', anchorHeight: 1, anchorHash: '' },
  ...{ height: 1, committedMs: 1, expiresMs: 2, appliedAtMs: 1, endedAtMs: 0, turn: 0 },
});
const keep = (
  disk: ReturnType<typeof begin>,
  entries: readonly Entry[],
  forgotten: string[] = [],
) => disk.save({ ...nothing, acks: [], entries, forgotten });
const loaded = (disk: ReturnType<typeof begin>) =>
  disk.load(0).entries.map(({ id, status }) => `${id} ${status}`);

test('a policy has one row, whichever start wrote it, and none when it is forgotten', () => {
  const disk = begin();
  keep(disk, [entryOf('a', 'pending'), entryOf('b', 'applied'), entryOf('a', 'applied')]);
  expect(loaded(disk)).toEqual(['a applied', 'b applied']);
  disk.close();
  const next = begin();
  keep(next, [entryOf('b', 'expired'), entryOf('c', 'applied')], ['a', 'unknown']);
  expect(loaded(next)).toEqual(['b expired', 'c applied']);
  keep(next, [entryOf('a', 'held')]);
  expect(loaded(next)).toEqual(['b expired', 'c applied', 'a held']);
});

test('a transaction that fails forgets no policy and doubles none', () => {
  const disk = begin();
  keep(disk, [entryOf('a', 'applied')]);
  const broken = { ...ackOf('b'), bytes: null as unknown as Uint8Array };
  const more = { entries: [entryOf('b', 'applied')], forgotten: ['a'] };
  expect(() => disk.save({ ...nothing, ...more, acks: [broken] })).toThrow(/NOT NULL/);
  expect(loaded(disk)).toEqual(['a applied']);
  keep(disk, [entryOf('b', 'applied'), entryOf('a', 'expired')]);
  expect(loaded(disk)).toEqual(['a expired', 'b applied']);
});

test('policies that an agent wrote while ids were the key are read on', () => {
  const disk = begin();
  keep(disk, [entryOf('b', 'applied'), entryOf('a', 'applied')]);
  disk.close();
  const old = openStore(file(), { migrations: MIGRATED });
  old.transaction(() => {
    for (const sql of [
      'ALTER TABLE policies RENAME TO entries',
      'CREATE TABLE policies (id TEXT PRIMARY KEY, body TEXT NOT NULL, digest TEXT NOT NULL)',
      'INSERT INTO policies SELECT id, body, digest FROM entries ORDER BY seq',
      'DROP TABLE entries',
      'DROP TABLE last_read',
      'DROP TABLE clients',
      'PRAGMA user_version = 4',
    ]) {
      old.statement(sql).run();
    }
  });
  old.close();
  const next = begin();
  keep(next, [entryOf('a', 'expired')]);
  expect(loaded(next)).toEqual(['b applied', 'a expired']);
});
