import { cpSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { config } from '#actors/persistence/config.ts';
import { core } from '#actors/persistence/core.ts';
import { type Database, openDatabase } from '#actors/persistence/database.ts';
import { claimLease, FencedError, fenced, renewLease } from '#actors/persistence/lease.ts';
import { projectBlocks } from '#actors/persistence/projection.ts';
import type { Commands, Self } from '#actors/persistence/state.ts';
import { ok } from '#proto/result.ts';
import { BEGINNING } from '#runtime/bus/protocol.ts';
import { recorder } from '#runtime/recorder.ts';
import { until } from '#test/kit/actors/system.ts';
import { keys } from '#test/kit/chain/chain-genesis.ts';
import type { CommittedChain } from '#test/kit/chain/committed-chain.ts';
import { controlMessage } from '#test/kit/chain/control-messages.ts';
import { freshFolder } from '#test/kit/chain/executor-host.ts';
import {
  ackRecord,
  dumpOf,
  genesis,
  otherChain,
  sqlAdapter,
  sqlChain,
} from '#test/kit/chain/sql-chain.ts';
import {
  hasPostgres,
  NEEDS_POSTGRES,
  type PostgresServer,
  postgresServer,
} from '#test/kit/servers/postgres.ts';

let server: PostgresServer;
let chain: CommittedChain;
let databases: Database[] = [];
let adapters: Awaited<ReturnType<typeof sqlAdapter>>[] = [];

const open = async (): Promise<Database> => {
  const database = await openDatabase(server.settings);
  databases.push(database);
  return database;
};
const projector = async (leaseMs = 60_000, folder = freshFolder(), pinned = genesis) => {
  const adapter = await sqlAdapter(server.url, { leaseMs }, folder, pinned);
  adapters.push(adapter);
  return adapter;
};
const countBlocks = async (): Promise<number> =>
  Number((await server.execute('SELECT count(*) AS n FROM blocks')).rows[0]?.n);
const expire = () =>
  server.execute("UPDATE projector_lease SET expires_at = now() - INTERVAL '1 second'");
const isLockAwaited = async (): Promise<boolean> =>
  (await server.execute('SELECT 1 FROM pg_locks WHERE NOT granted')).rows.length > 0;

/** The offsets from which a projector that starts now reads acknowledgements, if its consumer group stands at `committed`. */
const resumedAt = async (committed: readonly number[]): Promise<readonly number[]> => {
  const { commands, mailbox } = await projector();
  await expire();
  await commands.open(null);
  const [state, fx] = [core.init(config.parse({})), recorder<Self, Commands>()];
  const question = (message: Self) => {
    core.step(state, message, fx, 0);
    const asked = fx.take().find(({ to }) => to === 'bus');
    return asked?.message as { kind: string; positions: readonly number[] };
  };
  const first = question(mailbox[0]!);
  const result = ok({ ends: committed, committed });
  const { positions } = first.kind === 'ends' ? question({ kind: 'ackEnds', result }) : first;
  return positions.length === 0 ? committed : positions;
};

/** A barrier that blocks its callers until `parties` of them have arrived. Later calls pass at once. */
const meeting = (parties: number): (() => Promise<void>) => {
  let missing = parties;
  let release = (): void => {};
  const all = new Promise<void>((resolve) => {
    release = resolve;
  });
  return async () => {
    missing -= 1;
    if (missing === 0) release();
    await all;
  };
};

describe.skipIf(!hasPostgres)(`several projectors on one server ${NEEDS_POSTGRES}`, () => {
  beforeAll(async () => {
    server = await postgresServer();
    chain = await sqlChain();
  });
  afterAll(async () => {
    chain.host.close();
    await server.close();
  });
  beforeEach(() => server.wipe());
  afterEach(async () => {
    for (const one of adapters) await one.close?.();
    for (const one of databases) await one.close();
    [databases, adapters] = [[], []];
  });

  test('twelve that open an empty database at once all get its schema', async () => {
    const all = await Promise.all(Array.from({ length: 12 }, () => open()));
    const dumps = await Promise.all(all.map(dumpOf));
    expect(new Set(dumps).size).toBe(1);
  });

  test('a timeout beyond 24.8 days, meant as no limit, lets statements run', async () => {
    const database = await openDatabase({ ...server.settings, statementTimeoutMs: 9_999_999_999 });
    databases.push(database);
    expect(await claimLease(database, 'patient', 60_000)).toMatchObject({ held: true });
  });

  test('two that write the same block at once meet a real 40001, and both end with the same rows', async () => {
    const [a, b] = [await open(), await open()];
    const meet = meeting(2);
    const met: Database[] = [a, b].map((database) => ({
      ...database,
      transaction: (work, look) =>
        database.transaction(async (client) => {
          await client.query('SELECT count(*) FROM blocks');
          await meet();
          return await work(client);
        }, look),
    }));
    const heights = await Promise.all(met.map((one) => projectBlocks(one, chain.read(1))));
    expect(heights).toEqual([4, 4]);
    expect(a.retries() + b.retries()).toBeGreaterThanOrEqual(1);
    const both = await dumpOf(a);
    await server.wipe();
    const alone = await open();
    await projectBlocks(alone, chain.read(1));
    expect(await dumpOf(alone)).toBe(both);
  });

  test('one writes and the other compares; what the other is told to write it does not', async () => {
    const [a, b] = [await projector(), await projector()];
    await a.commands.open(null);
    await b.commands.open(null);
    expect(a.mailbox.splice(0)).toMatchObject([{ kind: 'opened', holds: true }]);
    expect(b.mailbox.splice(0)).toMatchObject([{ kind: 'opened', holds: false }]);
    await b.commands.project(chain.read(1));
    expect(b.mailbox.splice(0)).toEqual([{ kind: 'fenced' }]);
    expect(await countBlocks()).toBe(0);
    await b.commands.compare(chain.read(1));
    expect(b.mailbox.splice(0)).toEqual([{ kind: 'compared', height: 0, all: false }]);
    await a.commands.project(chain.read(1, 3));
    await b.commands.compare(chain.read(1));
    expect(b.mailbox.splice(0)).toEqual([{ kind: 'compared', height: 3, all: false }]);
    await a.commands.project(chain.read(4));
    await b.commands.compare(chain.read(1));
    expect(b.mailbox.splice(0)).toEqual([{ kind: 'compared', height: 4, all: true }]);
  });

  test('one that compares says the height at which its chain differs', async () => {
    const [a, b] = [await projector(), await projector()];
    await a.commands.open(null);
    await b.commands.open(null);
    const other = await otherChain();
    await a.commands.project(other.read(1));
    const before = await dumpOf(await open());
    await b.commands.compare(chain.read(1));
    expect(b.mailbox.at(-1)).toMatchObject({ kind: 'diverged', height: 1 });
    expect(await dumpOf(databases[0]!)).toBe(before);
    other.host.close();
  });

  test('a silent one is followed when its lease has expired, and never writes again', async () => {
    const [a, b] = [await projector(), await projector()];
    await a.commands.open(null);
    await a.commands.project(chain.read(1, 2));
    await b.commands.open(null);
    expect(b.mailbox.splice(0)).toMatchObject([{ holds: false, height: 2 }]);
    await expire();
    await b.commands.lease(null);
    expect(b.mailbox.splice(0)).toMatchObject([{ kind: 'lease', holds: true, height: 2 }]);
    await b.commands.project(chain.read(3, 1));
    a.mailbox.splice(0);
    const before = await dumpOf(await open());
    await a.commands.project(chain.read(3));
    expect(a.mailbox.splice(0)).toEqual([{ kind: 'fenced' }]);
    await a.commands.acks([]);
    expect(a.mailbox.splice(0)).toEqual([{ kind: 'acksFailed' }]);
    expect(await dumpOf(databases[0]!)).toBe(before);
    await a.commands.lease(null);
    expect(a.mailbox.splice(0)).toMatchObject([{ kind: 'lease', holds: false, height: 3 }]);
  });

  test('a renewed lease is not taken, and an expired one that nobody took still counts', async () => {
    const [a, b] = [await projector(), await projector()];
    await a.commands.open(null);
    await b.commands.open(null);
    await expire();
    await a.commands.lease(null);
    await b.commands.lease(null);
    expect(a.mailbox.at(-1)).toEqual({ kind: 'leaseKept' });
    expect(b.mailbox.at(-1)).toMatchObject({ kind: 'lease', holds: false });
  });

  test('the fencing token grows with each change of hands', async () => {
    const database = await open();
    const fences = [];
    for (const holder of ['a', 'b', 'a', 'a']) {
      const claimed = await claimLease(database, holder, 60_000);
      fences.push(claimed.held ? claimed.lease.fence : claimed.by);
      await expire();
    }
    expect(fences).toEqual([1, 2, 3, 4]);
    await expect(renewLease(database, { holder: 'a', fence: 3 }, 1000)).rejects.toThrow(
      FencedError,
    );
  });

  test('a taker waits for the transaction in hand; one that began before it writes nothing after it', async () => {
    const [a, b] = [await open(), await open()];
    const claimed = await claimLease(a, 'a', 60_000);
    if (!claimed.held) throw new Error('not held');
    const writer = fenced(a, claimed.lease, 1);
    const order: string[] = [];
    await writer.transaction(async (client) => {
      // The writer renews its lease for only a millisecond, so only the row lock holds the other claimant back.
      const expired = 'SELECT 1 FROM projector_lease WHERE expires_at < clock_timestamp()';
      await until(async () => (await client.query(expired)).rows.length > 0);
      void claimLease(b, 'b', 60_000).then(() => order.push('taken'));
      await until(() => order.length > 0 || isLockAwaited());
      order.push('written');
    });
    await until(() => order.length >= 2);
    expect(order).toEqual(['written', 'taken']);
    let ran = 0;
    const late = writer.transaction(async () => ++ran);
    await expect(late).rejects.toThrow(FencedError);
    expect(ran).toBe(0);
  });

  test('the same installation goes on at once after a crash, another one after an orderly end', async () => {
    const folder = freshFolder();
    const crashed = await projector(60_000, folder);
    await crashed.commands.open(null);
    const again = await projector(60_000, folder);
    await again.commands.open(null);
    expect(again.mailbox).toMatchObject([{ kind: 'opened', holds: true }]);
    await crashed.commands.project(chain.read(1));
    expect(crashed.mailbox.at(-1)).toEqual({ kind: 'fenced' });
    await again.close?.();
    adapters = adapters.filter((one) => one !== again);
    const next = await projector();
    await next.commands.open(null);
    expect(next.mailbox).toMatchObject([{ kind: 'opened', holds: true }]);
  });

  test('one of another chain that opened the database while it was empty is told so, and takes no lease', async () => {
    const staging = { ...genesis, chainId: 'staging' };
    const [a, b] = [await projector(), await projector(60_000, freshFolder(), staging)];
    await a.commands.open(null);
    await b.commands.open(null);
    const other = await otherChain();
    await a.commands.project(other.read(1));
    other.host.close();
    await expire();
    await b.commands.lease(null);
    await b.commands.compare(chain.read(1));
    const foreign = { kind: 'diverged', height: 0 };
    expect(b.mailbox).toMatchObject([{ kind: 'opened' }, foreign, foreign]);
    await a.commands.lease(null);
    expect(a.mailbox.at(-1)).toEqual({ kind: 'leaseKept' });
  });

  test('acknowledgements that only the writer of another database has read are not passed over', async () => {
    const { commands } = await projector();
    await commands.open(null);
    const ack = controlMessage('policy-ack', {}, keys.enforcer);
    const refused = { ...ackRecord(new Uint8Array(1), 1), partition: 2 };
    await commands.acks([ackRecord(ack, 3), ackRecord(ack, 4)]);
    await commands.acks([refused]);
    expect(await resumedAt([9, 7, 8])).toEqual([5, BEGINNING, 2]);
    // The group's offsets go back with a topic that is recreated.
    expect(await resumedAt([1])).toEqual([1]);
  });

  test('two on copies of one data folder take the lease from each other, and the log says why', async () => {
    const [folder, copy] = [freshFolder(), freshFolder()];
    const a = await projector(60_000, folder);
    cpSync(folder, copy, { recursive: true });
    const [b, c] = [await projector(60_000, copy), await projector()];
    const warnings = ({ said }: typeof a) => said.filter((line) => line.includes('a copy of'));
    await a.commands.open(null);
    await b.commands.open(null);
    await a.commands.lease(null);
    expect(warnings(a)).toHaveLength(1);
    await expire();
    await c.commands.open(null);
    await b.commands.lease(null);
    expect(b.mailbox.at(-1)).toMatchObject({ kind: 'lease', holds: false });
    expect(warnings(b)).toEqual([]);
  });
});
