import fs, { chownSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { type Database, openDatabase } from '#actors/persistence/database.ts';
import { claimLease } from '#actors/persistence/lease.ts';
import {
  projectBlocks,
  recordAcks,
  recordGenesis,
  recordValidators,
  validatorIds,
} from '#actors/persistence/projection.ts';
import { rebuild } from '#actors/persistence/rebuild.ts';
import { CHAIN_FILE } from '#native/chain-file.ts';
import { crypto } from '#native/crypto.ts';
import { hex } from '#proto/bytes.ts';
import { configHash, encodeGenesis } from '#proto/genesis.ts';
import { roleBook } from '#proto/roles.ts';
import { validatorKey } from '#proto/state.ts';
import { main } from '#runtime/cli/dispatch.ts';
import { takeLock } from '#runtime/cli/lock.ts';
import { keys } from '#test/kit/chain/chain-genesis.ts';
import { type CommittedChain, committedChain } from '#test/kit/chain/committed-chain.ts';
import { controlMessage } from '#test/kit/chain/control-messages.ts';
import { freshFolder } from '#test/kit/chain/executor-host.ts';
import { anomalyTx } from '#test/kit/chain/messages.ts';
import { ackRecord, dumpOf, genesis, sqlAdapter, sqlChain } from '#test/kit/chain/sql-chain.ts';
import { failingOnce } from '#test/kit/machine/shortage.ts';
import { hasPostgres, NEEDS_POSTGRES, postgresServer } from '#test/kit/servers/postgres.ts';
import { type SqlServer, sqlServer } from '#test/kit/servers/sql-server.ts';
import { isRoot } from '#test/kit/test-run/skips.ts';

const LEASE = { holder: 'this node', leaseMs: 60_000 };
const roles = roleBook(genesis);
const chainFolder = freshFolder();
let server: SqlServer;
let chain: CommittedChain;
let database: Database;

beforeAll(async () => {
  server = await sqlServer();
  chain = await sqlChain(chainFolder);
});
afterAll(async () => {
  chain.host.close();
  await database.close();
  await server.close();
});
beforeEach(async () => {
  await database?.close();
  await server.wipe();
  database = await openDatabase(server.settings);
});
const dump = (): Promise<string> => dumpOf(database);

test('a server that another node writes to is not rebuilt, until its lease has expired', async () => {
  const chainFile = join(chainFolder, CHAIN_FILE);
  const settings = { database: server.settings, chainFile, genesis, force: true, ...LEASE };
  await claimLease(database, 'node b', 60_000);
  await expect(rebuild(settings)).rejects.toThrow(/the node node b writes to this database/);
  await database.query("UPDATE projector_lease SET expires_at = now() - INTERVAL '1 hour'");
  expect(await rebuild(settings)).toMatchObject({ height: 4 });
});

test('a server that holds another chain is rebuilt only when told to', async () => {
  await recordGenesis(database, { ...genesis, chainId: 'other' });
  const chainFile = join(chainFolder, CHAIN_FILE);
  const settings = { database: server.settings, chainFile, genesis, force: false, ...LEASE };
  await expect(rebuild(settings)).rejects.toThrow(/holds the chain other.*--force/);
  const rebuilt = await rebuild({ ...settings, force: true });
  expect(rebuilt).toMatchObject({ height: 4, blocks: 4, tables: { blocks: 4, validators: 4 } });
});

test('a lease that cannot be released hides neither the error nor the result', async () => {
  await database.query('ALTER TABLE projector_lease ADD CHECK (expires_at > now())');
  await recordGenesis(database, { ...genesis, chainId: 'other' });
  const chainFile = join(chainFolder, CHAIN_FILE);
  const settings = { database: server.settings, chainFile, genesis, force: false, ...LEASE };
  await expect(rebuild(settings)).rejects.toThrow(/holds the chain other/);
  const warnings = [expect.stringContaining('the lease is not released')];
  expect(await rebuild({ ...settings, force: true })).toMatchObject({ height: 4, warnings });
});

test('a table that cannot be counted does not fail a rebuild that is complete', async () => {
  await database.query('DROP TABLE acks');
  await database.query(`CREATE FUNCTION slow() RETURNS SETOF INT LANGUAGE plpgsql
    AS 'BEGIN RAISE query_canceled; END'`);
  await database.query('CREATE VIEW acks AS SELECT * FROM slow()');
  const settings = { chainFile: join(chainFolder, CHAIN_FILE), genesis, force: false, ...LEASE };
  const warnings = [expect.stringMatching(/acks are not counted.*took too long/)];
  const rebuilt = await rebuild({ ...settings, database: server.settings });
  expect(rebuilt).toMatchObject({ height: 4, tables: { blocks: 4 }, warnings });
});

test('a chain of the same name with another genesis is another chain, whose acknowledgements go with it', async () => {
  await recordGenesis(database, { ...genesis, timeMs: genesis.timeMs + 1 });
  await recordAcks(database, [ackRecord(controlMessage('policy-ack', {}, keys.enforcer))], roles);
  const before = await dump();
  const chainFile = join(chainFolder, CHAIN_FILE);
  const settings = { database: server.settings, chainFile, genesis, force: false, ...LEASE };
  await expect(rebuild(settings)).rejects.toThrow(/genesis \w+.*genesis \w+.*--force/);
  expect(await dump()).toBe(before);
  expect(await rebuild({ ...settings, force: true })).toMatchObject({ tables: { acks: 0 } });
});

test('a rebuilt projection is the same as the first', async () => {
  await recordGenesis(database, genesis);
  await projectBlocks(database, chain.read(1));
  for (const id of validatorIds(genesis)) {
    const answer = chain.host.ask({ kind: 'state', key: validatorKey(id), height: 4 } as never);
    await recordValidators(database, [{ id, value: answer?.value as Uint8Array, height: 4 }]);
  }
  await recordAcks(database, [ackRecord(controlMessage('policy-ack', {}, keys.enforcer))], roles);
  const before = await dump();
  await database.query("UPDATE blocks SET block_hash = '\\x00' WHERE height = 2");
  await database.query("DELETE FROM transactions WHERE type = 'policy'");
  const chainFile = join(chainFolder, CHAIN_FILE);
  await rebuild({ database: server.settings, chainFile, genesis, force: false, ...LEASE });
  expect(await dump()).toBe(before);
});

test.skipIf(!hasPostgres)(
  `a server with 30,000 blocks is emptied within the deadline of a statement ${NEEDS_POSTGRES}`,
  async ({ onTestFinished }) => {
    const real = await postgresServer();
    onTestFinished(() => real.close());
    await (await openDatabase(real.settings)).close();
    await real.execute(`INSERT INTO blocks SELECT n, int8send(n), '', 0, 0, '', '', '', 0, 0, '', now()
      FROM generate_series(1, 30000) n`);
    await real.execute(`INSERT INTO evidence SELECT md5(height::TEXT)::UUID, '', height, '', '', '', '', now()
      FROM blocks`);
    const settings = { ...real.settings, statementTimeoutMs: 20_000 };
    const chainFile = join(chainFolder, CHAIN_FILE);
    const rebuilt = await rebuild({
      database: settings,
      chainFile,
      genesis,
      force: true,
      ...LEASE,
    });
    expect(rebuilt.tables).toMatchObject({ blocks: 4, evidence: 0 });
  },
);

/** A stopped node with a chain: its topology file and data folder. */
const stoppedNode = async () => {
  const dataDir = freshFolder();
  const folder = join(dataDir, 'v1', 'executor');
  mkdirSync(folder, { recursive: true });
  const one = await committedChain(genesis, [[anomalyTx()], []], folder);
  one.host.close();
  const file = join(dataDir, 'genesis.json');
  writeFileSync(file, encodeGenesis(genesis));
  const topology = join(dataDir, 'node.yaml');
  writeFileSync(
    topology,
    `node: { name: test, dataDir: ${dataDir} }
bus: { driver: embedded }
database: { url: embedded }
genesis: { file: ${file}, sha256: ${hex(configHash(genesis, crypto))} }
supervise:
  children:
    - { name: bus, actor: bus, config: $bus }
    - { name: v1, children: [{ name: executor, actor: executor }] }
    - { name: persistence, actor: persistence }
`,
  );
  return { topology, dataDir };
};

const run = async (...argv: string[]) => {
  let out = '';
  let err = '';
  const code = await main(argv, {
    out: { write: (text) => (out += text) },
    err: { write: (text) => (err += text) },
  });
  return { code, out, err };
};

test('rebuild-sql fills the embedded database of a stopped node and prints the counts', async () => {
  const { topology, dataDir } = await stoppedNode();
  const damaged = join(dataDir, 'persistence', 'pglite');
  mkdirSync(damaged, { recursive: true });
  writeFileSync(join(damaged, 'PG_VERSION'), 'no version');
  // Root rebuilds for the user who runs the node, who has to be able to open the database.
  if (isRoot) chownSync(dataDir, 61_001, 61_001);
  const { code, out, err } = await run('rebuild-sql', topology, '-o', 'json');
  expect([code, err]).toEqual([0, '']);
  expect(JSON.parse(out)).toMatchObject({
    ...{ ok: true, height: 2, blocks: 2 },
    tables: { blocks: 2, transactions: 1, anomalies: 1, policies: 1, validators: 4 },
  });
  const owners = readdirSync(damaged, { recursive: true }).map(
    (name) => statSync(`${damaged}/${name}`).uid,
  );
  expect(new Set(owners)).toEqual(new Set([statSync(dataDir).uid]));
});

test('rebuild-sql copies nothing of a chain in which one letter was altered', async () => {
  const { topology, dataDir } = await stoppedNode();
  expect(await run('rebuild-sql', topology)).toMatchObject({ code: 0, err: '' });
  const db = new DatabaseSync(join(dataDir, 'v1', 'executor', CHAIN_FILE));
  const severity = 'replace(hex(committed), hex(\'"severity":\'), hex(\'"severitz":\'))';
  const { changes } = db.prepare(`UPDATE blocks SET committed = unhex(${severity})`).run();
  db.close();
  expect(changes).toBe(2);
  const { code, err } = await run('rebuild-sql', topology);
  expect([code, err]).toEqual([1, expect.stringContaining('block 1 is not the one agreed on')]);
  // The copy from before is still there.
  expect(readdirSync(join(dataDir, 'persistence', 'pglite'))).toContain('PG_VERSION');
});

test('rebuild-sql does not blame the database for a chain file that is full of zeros', async () => {
  const { topology, dataDir } = await stoppedNode();
  writeFileSync(join(dataDir, 'v1', 'executor', CHAIN_FILE), new Uint8Array(8192));
  expect((await run('rebuild-sql', topology)).err).toMatch(/^error: store .*move it away/);
});

test('rebuild-sql refuses a running node, a node without a chain and wrong words', async () => {
  const { topology, dataDir } = await stoppedNode();
  const lock = takeLock(dataDir, 0);
  if (!lock.ok) throw new Error(lock.error);
  const running = await run('rebuild-sql', topology);
  expect(running).toMatchObject({ code: 1, err: expect.stringContaining('stop it first') });
  lock.value.release();
  const none = await run('rebuild-sql', topology, '--set', `node.dataDir=${freshFolder()}`);
  expect(none).toMatchObject({ code: 1, err: expect.stringContaining('start the node first') });
  expect(await run('rebuild-sql')).toMatchObject({ code: 2 });
  expect(await run('rebuild-sql', topology, '--sett')).toMatchObject({ code: 2 });
});

test('an embedded database that is damaged is made anew and filled from the chain, and a sound one is kept when the machine is at fault', async () => {
  const folder = freshFolder();
  const damaged = join(folder, 'pglite');
  mkdirSync(damaged, { recursive: true });
  writeFileSync(join(damaged, 'PG_VERSION'), 'no version');
  const { commands, close, mailbox } = await sqlAdapter('embedded', {}, folder);
  await commands.open(null);
  expect(mailbox.splice(0)).toMatchObject([{ kind: 'opened', height: 0 }]);
  await commands.project(chain.read(1));
  expect(mailbox.splice(0)).toMatchObject([{ kind: 'projected', height: 4 }]);
  await close?.();
  const again = await sqlAdapter('embedded', {}, folder);
  vi.stubEnv('TMPDIR', join(folder, 'missing'));
  await Promise.resolve(again.commands.open(null)).finally(() => vi.unstubAllEnvs());
  const refusal = again.mailbox.splice(0);
  // This fault is over by the time that a new database is tried.
  await failingOnce('mkdtempSync', 'cybermesh-sql-', () => again.commands.open(null), 'EMFILE');
  expect(again.mailbox).toMatchObject([{ kind: 'opened', height: 4 }]);
  const reason = expect.stringMatching(/its socket cannot be made in .*missing.* TMPDIR/);
  expect(refusal).toEqual([{ kind: 'unavailable', reason }]);
  await again.close?.();
});

test('a rebuild that ends while it deletes the embedded database leaves no part of it in place', async ({
  onTestFinished,
}) => {
  const folder = join(freshFolder(), 'pglite');
  mkdirSync(folder, { recursive: true });
  const spy = vi.spyOn(fs, 'rmSync').mockImplementation((doomed) => {
    if (fs.existsSync(doomed)) throw new Error('killed');
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
  const settings = { chainFile: join(chainFolder, CHAIN_FILE), genesis, force: false, ...LEASE };
  const embedded = { ...server.settings, url: 'embedded', folder };
  await expect(rebuild({ ...settings, database: embedded })).rejects.toThrow('killed');
  expect(fs.existsSync(folder)).toBe(false);
});
