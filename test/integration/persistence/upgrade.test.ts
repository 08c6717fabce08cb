/** A server whose tables an earlier release has made, and which others use while this one migrates them. */
import pg from 'pg';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { openDatabase } from '#actors/persistence/database.ts';
import { keys } from '#test/kit/chain/chain-genesis.ts';
import { controlMessage } from '#test/kit/chain/control-messages.ts';
import { ackRecord, sqlAdapter } from '#test/kit/chain/sql-chain.ts';
import {
  hasPostgres,
  NEEDS_POSTGRES,
  type PostgresServer,
  postgresServer,
} from '#test/kit/servers/postgres.ts';

const BACK_TO_VERSION_2 = `DROP TABLE ack_offsets;
  ALTER TABLE acks DROP COLUMN agent, DROP COLUMN producer_id;
  DELETE FROM schema_migrations WHERE version > 2`;

let server: PostgresServer;
const adapters: Awaited<ReturnType<typeof sqlAdapter>>[] = [];

/** Starts a projector. `opening` is what its attempt to open the database has given. */
const started = async (url = server.url) => {
  const adapter = await sqlAdapter(url);
  adapters.push(adapter);
  await adapter.commands.open(null);
  return { ...adapter, opening: adapter.mailbox.at(-1) };
};
const guestUrl = (): string => Object.assign(new URL(server.url), { username: 'guest' }).href;
const migrateAsOwner = async (): Promise<void> => (await openDatabase(server.settings)).close();

describe.skipIf(!hasPostgres)(`an upgrade of the tables ${NEEDS_POSTGRES}`, () => {
  beforeAll(async () => {
    server = await postgresServer();
    await server.execute(`CREATE ROLE guest LOGIN PASSWORD '${server.password}'`);
  });
  afterAll(() => server.close());
  beforeEach(async () => {
    await server.wipe();
    await migrateAsOwner();
    await server.execute(`${BACK_TO_VERSION_2};
      GRANT ALL ON SCHEMA public TO guest; GRANT ALL ON ALL TABLES IN SCHEMA public TO guest`);
  });
  afterEach(async () => {
    for (const one of adapters.splice(0)) await one.close?.();
  });

  test('gives way to a long query, so that the node that writes does not queue behind it', async () => {
    const analyst = new pg.Client({ connectionString: server.url });
    await analyst.connect();
    await analyst.query('BEGIN; SELECT count(*) FROM acks');
    const { opening, commands, mailbox } = await started().finally(() => analyst.end());
    const reason = expect.stringMatching(/lock timeout; another session uses the table/);
    expect(opening).toEqual({ kind: 'unavailable', reason });
    await commands.open(null);
    expect(mailbox.at(-1)).toMatchObject({ kind: 'opened' });
  });

  test('tells a user who has all rights that it takes the owner', async () => {
    const reason = expect.stringMatching(/only the owner of the tables can upgrade them/);
    expect((await started(guestUrl())).opening).toEqual({ kind: 'unavailable', reason });
  });

  test('a user without rights on a new table leaves the lease to those who can write', async () => {
    await migrateAsOwner();
    const reason = expect.stringContaining('ack_offsets');
    expect((await started(guestUrl())).opening).toEqual({ kind: 'unavailable', reason });
    expect((await started()).opening).toMatchObject({ kind: 'opened', holds: true });
  });

  test('is made again if a backup from before it is restored while the node runs', async () => {
    const { commands, mailbox } = await started();
    await server.execute(BACK_TO_VERSION_2);
    const records = [ackRecord(controlMessage('policy-ack', {}, keys.enforcer))];
    await commands.acks(records);
    await commands.acks(records);
    expect(mailbox.at(-1)).toMatchObject({ kind: 'acksSaved', refused: 0 });
  });
});
