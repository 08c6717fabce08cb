import { join } from 'node:path';
import pg from 'pg';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { openDatabase } from '#actors/persistence/database.ts';
import { FencedError, renewLease } from '#actors/persistence/lease.ts';
import { rebuild } from '#actors/persistence/rebuild.ts';
import { BEGIN_READING, endQuestion, keyQuestion, pageOf } from '#actors/telemetry/table/query.ts';
import { CHAIN_FILE } from '#native/chain-file.ts';
import { keys } from '#test/kit/chain/chain-genesis.ts';
import type { CommittedChain } from '#test/kit/chain/committed-chain.ts';
import { controlMessage } from '#test/kit/chain/control-messages.ts';
import { freshFolder } from '#test/kit/chain/executor-host.ts';
import { ackRecord, genesis, sqlAdapter, sqlChain } from '#test/kit/chain/sql-chain.ts';
import { verdictsOn } from '#test/kit/cockroach-parser/verdicts.ts';
import { type SqlServer, sqlServer } from '#test/kit/servers/sql-server.ts';

const chainFolder = freshFolder();
let server: SqlServer;
let chain: CommittedChain;

/** Collects the SQL statements that any client sends while `work` runs. */
const sentDuring = async (work: () => Promise<void>): Promise<Set<string>> => {
  const sent = new Set<string>();
  const original = pg.Client.prototype.query;
  const spy = function (this: pg.Client, ...args: unknown[]) {
    const [first] = args;
    sent.add(typeof first === 'string' ? first : (first as { readonly text: string }).text);
    return (original as (...all: unknown[]) => unknown).apply(this, args);
  };
  pg.Client.prototype.query = spy as typeof original;
  try {
    await work();
  } finally {
    pg.Client.prototype.query = original;
  }
  return sent;
};

/** Everything that a projector does: opening, writing, comparing, acknowledging, its lease, a rebuild, an end. */
const everything = async (): Promise<void> => {
  // With several hosts in the URL, the client also asks whether a host accepts writes.
  const { host } = new URL(server.settings.url);
  const { commands, close } = await sqlAdapter(
    server.settings.url.replace(host, `${host},${host}`),
  );
  await commands.open(null);
  await commands.project(chain.read(1));
  await commands.compare(chain.read(1));
  await commands.lease(null);
  await commands.acks([ackRecord(controlMessage('policy-ack', {}, keys.enforcer))]);
  await close?.();
  const database = await openDatabase(server.settings);
  await expect(renewLease(database, { holder: 'gone', fence: 0 }, 1)).rejects.toThrow(FencedError);
  await database.close();
  const lease = { holder: 'rebuilding', leaseMs: 60_000 };
  const chainFile = join(chainFolder, CHAIN_FILE);
  await rebuild({ database: server.settings, chainFile, genesis, force: true, ...lease });
};

beforeAll(async () => {
  server = await sqlServer();
  chain = await sqlChain(chainFolder);
});
afterAll(async () => {
  chain.host.close();
  await server.close();
});

test("CockroachDB's own parser takes every statement that persistence sends", async () => {
  const statements = [...(await sentDuring(everything))];
  for (const word of ['CREATE TABLE', 'CREATE INDEX', 'INSERT', 'UPDATE', 'TRUNCATE', 'SELECT']) {
    expect(statements.filter((one) => one.startsWith(word)).length).toBeGreaterThan(0);
  }
  expect(statements.length).toBeGreaterThan(50);
  const verdicts = verdictsOn(statements);
  expect(statements.filter((_, at) => verdicts[at] !== 'takes')).toEqual([]);
});

test('it takes what telemetry asks a table of flows', () => {
  const place = { table: 'lab.flows', key: 'id' };
  const asked = [pageOf(place, undefined, 9), pageOf(place, '7', 9), keyQuestion(place)];
  const statements = [
    ...BEGIN_READING,
    ...asked.map(({ text }) => text),
    endQuestion(place, '7').text,
  ];
  expect(verdictsOn(statements)).toEqual(statements.map(() => 'takes'));
});

test('it refuses what PostgreSQL alone takes, so it would have said so', () => {
  const foreign = [
    'LISTEN a',
    'LOCK TABLE a',
    'VACUUM a',
    'CREATE TABLE a (b INT8) INHERITS (c)',
    'CREATE TABLE a (b INT8) PARTITION BY RANGE (b)',
  ];
  expect(verdictsOn(foreign)).toEqual(foreign.map(() => 'refuses'));
});

/** Makes a table with the columns `id` and `at`, and asks about `id`. */
const isKey = async (table: string, index: string): Promise<boolean> => {
  const client = new pg.Client({ connectionString: server.settings.url });
  await client.connect();
  try {
    await client.query(`CREATE TABLE ${table} (at int, id int, size int); ${index}`);
    const { text, values } = keyQuestion({ table, key: 'id' });
    const { rows } = await client.query<{ is_unique: boolean }>(text, [...values]);
    return rows[0]!.is_unique;
  } finally {
    await client.end();
  }
};

test.each([
  { what: 'alone', columns: '(id)', is: true },
  { what: 'alone, with others included', columns: '(id) INCLUDE (at, size)', is: true },
  { what: 'only included', columns: '(at) INCLUDE (id)', is: false },
  { what: 'together with another', columns: '(id, at)', is: false },
  { what: 'for some rows', columns: '(id) WHERE at > 0', is: false },
])('a column that a unique index has $what: $is', async ({ columns, what, is }) => {
  const table = what.replaceAll(/\W+/g, '_');
  expect(await isKey(table, `CREATE UNIQUE INDEX ON ${table} ${columns}`)).toBe(is);
});

test('an index that is not unique or not valid makes no key', async () => {
  expect(await isKey('plain', 'CREATE INDEX ON plain (id)')).toBe(false);
  const broken = `CREATE UNIQUE INDEX broken_id ON broken (id);
    UPDATE pg_index SET indisvalid = false WHERE indexrelid = 'broken_id'::regclass`;
  expect(await isKey('broken', broken)).toBe(false);
});
