/** A database that fails between two statements, or comes back with less than it had. */
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { type Database, openDatabase } from '#actors/persistence/database.ts';
import { claimLease, releaseLease } from '#actors/persistence/lease.ts';
import type { CommittedChain } from '#test/kit/chain/committed-chain.ts';
import { freshFolder } from '#test/kit/chain/executor-host.ts';
import { sqlAdapter, sqlChain } from '#test/kit/chain/sql-chain.ts';
import { type SqlServer, sqlServer } from '#test/kit/servers/sql-server.ts';

let server: SqlServer;
let chain: CommittedChain;
let database: Database;

beforeAll(async () => {
  server = await sqlServer();
  chain = await sqlChain();
});
afterAll(async () => {
  chain.host.close();
  await server.close();
});
beforeEach(async () => {
  await server.wipe();
  database = await openDatabase(server.settings);
});
afterEach(() => database.close());

test('a projector whose database fails just after it took the lease still learns that it writes', async () => {
  const other = await claimLease(database, 'another node', 60_000);
  const { commands, close, mailbox } = await sqlAdapter(server.settings.url);
  await commands.open(null);
  if (other.held) await releaseLease(database, other.lease);
  await database.query('ALTER TABLE acks RENAME TO away');
  await commands.lease(null);
  await database.query('ALTER TABLE away RENAME TO acks');
  await commands.lease(null);
  await close?.();
  expect(mailbox).toMatchObject([
    { kind: 'opened', holds: false },
    { kind: 'leaseKept', hasFailed: true },
    { kind: 'lease', holds: true },
  ]);
});

test('a lease that cannot be taken after an incomplete restore is logged once, with the cause', async () => {
  const { commands, close, said } = await sqlAdapter(server.settings.url);
  await commands.open(null);
  await database.query('TRUNCATE projector_lease');
  await database.query('ALTER TABLE projector_lease DROP CONSTRAINT projector_lease_pkey');
  for (let renewal = 0; renewal < 3; renewal++) await commands.lease(null);
  await close?.();
  expect(said.slice(1)).toEqual([
    expect.stringMatching(/lease cannot be taken.*no unique.*finish or repeat the restore/),
  ]);
});

test('a claim that keeps conflicting with a busy holder is not logged as a fault', async () => {
  await claimLease(database, 'another node', 60_000);
  const { commands, close, said, mailbox } = await sqlAdapter(server.settings.url);
  await commands.open(null);
  await database.query(`CREATE OR REPLACE FUNCTION conflict() RETURNS trigger LANGUAGE plpgsql
    AS 'BEGIN RAISE serialization_failure; END'`);
  await database.query(
    'CREATE TRIGGER busy BEFORE INSERT ON projector_lease EXECUTE FUNCTION conflict()',
  );
  await commands.lease(null);
  await close?.();
  expect([mailbox.at(-1), said]).toEqual([{ kind: 'leaseKept' }, []]);
});

test('a database that was set back to a backup gets no gap: the projector hears where it ends', async () => {
  const { commands, close, mailbox } = await sqlAdapter(server.settings.url);
  await commands.open(null);
  await commands.project(chain.read(1, 1));
  await commands.project(chain.read(4));
  await close?.();
  expect(mailbox.at(-1)).toEqual({ kind: 'setBack', height: 1 });
  expect((await database.query('SELECT height FROM blocks')).rows).toEqual([{ height: '1' }]);
});

test('a database that comes back empty gets its tables and all of its rows again', async () => {
  const { commands, close, mailbox } = await sqlAdapter(server.settings.url);
  await commands.open(null);
  await commands.project(chain.read(1, 3));
  await server.wipe();
  await commands.project(chain.read(4));
  await commands.project(chain.read(4));
  await commands.lease(null);
  await commands.project(chain.read(4));
  await commands.project(chain.read(1));
  await close?.();
  const kinds = mailbox.slice(2).map(({ kind }) => kind);
  expect(kinds).toEqual(['unavailable', 'fenced', 'lease', 'setBack', 'projected']);
  expect((await database.query('SELECT chain_id FROM genesis')).rows).toHaveLength(1);
});

test('a database that has lost transactions of the projector is noticed once, without a new block', async () => {
  const { commands, close, mailbox } = await sqlAdapter(server.settings.url);
  await commands.open(null);
  await commands.lease(null);
  await database.query("UPDATE projector_lease SET expires_at = expires_at - INTERVAL '1 second'");
  await commands.lease(null);
  await commands.lease(null);
  await close?.();
  const kinds = mailbox.slice(1).map(({ kind }) => kind);
  expect(kinds).toEqual(['leaseKept', 'rewound', 'leaseKept', 'leaseKept']);
});

test('that holds whatever date style and time zone the server has', async () => {
  const { commands, close, mailbox } = await sqlAdapter(server.settings.url);
  await commands.open(null);
  // All connections to this server share one session.
  await database.query("SET datestyle = 'SQL, DMY'");
  await database.query("SET timezone = 'Asia/Kolkata'");
  onTestFinished(async () => {
    const again = await openDatabase(server.settings);
    await again.query('RESET ALL');
    await again.close();
  });
  await commands.lease(null);
  await commands.lease(null);
  await database.query("UPDATE projector_lease SET expires_at = expires_at - INTERVAL '1 second'");
  await commands.lease(null);
  await close?.();
  const kinds = mailbox.slice(1).map(({ kind }) => kind);
  expect(kinds).toEqual(['leaseKept', 'leaseKept', 'rewound', 'leaseKept']);
});

test('a database that was set back while the node was stopped is noticed at the next start', async () => {
  const folder = freshFolder();
  const run = async (blocks: Uint8Array) => {
    const { commands, close, mailbox } = await sqlAdapter(server.settings.url, {}, folder);
    await commands.open(null);
    await commands.project(blocks);
    await close?.();
    return mailbox.map(({ kind }) => kind);
  };
  await run(chain.read(1, 2));
  await database.query('TRUNCATE blocks CASCADE');
  expect(await run(chain.read(1, 2))).toEqual(['rewound', 'opened', 'projected']);
  expect(await run(chain.read(2, 1))).toEqual(['opened', 'projected']);
});
