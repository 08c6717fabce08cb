/** Behind PgBouncer in transaction mode, which hands one connection of the server to client after client. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import pg from 'pg';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { openDatabase } from '#actors/persistence/database.ts';
import { newestHeight } from '#actors/persistence/projection.ts';
import { config, type PostgresConfig } from '#actors/telemetry/config.ts';
import { openPages } from '#actors/telemetry/table/pages.ts';
import { explainFault } from '#native/postgres.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';
import { launch, type Running, temporaryFolder } from '#test/kit/node/processes.ts';
import { hasPostgres, type PostgresServer, postgresServer } from '#test/kit/servers/postgres.ts';
import { fillFlowTable } from '#test/kit/traffic/flow-table.ts';

const canRun = hasPostgres && hasPrograms('pgbouncer');

describe.skipIf(!canRun)('behind a pooler (needs postgres and pgbouncer)', () => {
  const poolers: Running[] = [];
  let server: PostgresServer;
  let folder: ReturnType<typeof temporaryFolder>;

  /** Starts PgBouncer with this additional setting, and resolves to its URL. */
  const pooler = async (setting = ''): Promise<string> => {
    const url = new URL(server.url);
    url.port = String(await freePort());
    const file = path.join(folder.path, `${url.port}.ini`);
    const lines = [
      '[databases]',
      `* = host=127.0.0.1 port=${server.port} user=${url.username} password='${server.password}'`,
      '[pgbouncer]',
      'listen_addr = 127.0.0.1',
      `listen_port = ${url.port}`,
      'unix_socket_dir =',
      'auth_type = any',
      'pool_mode = transaction',
      'default_pool_size = 1',
      setting,
    ];
    writeFileSync(file, `${lines.join('\n')}\n`);
    // PgBouncer refuses to run as root.
    const user = process.getuid?.() === 0 ? ['--user=postgres'] : [];
    const running = launch('pgbouncer', [...user, file]);
    poolers.push(running);
    await running.saw(/process up/);
    return url.href;
  };

  beforeAll(async () => {
    folder = temporaryFolder();
    server = await postgresServer();
    await fillFlowTable(server, 'flows', 3);
  });
  afterEach(async () => {
    for (const one of poolers.splice(0)) {
      one.signal('SIGKILL');
      await one.done;
    }
  });
  afterAll(async () => {
    await server.close();
    folder.remove();
  });

  test.each(['', 'ignore_startup_parameters = statement_timeout'])(
    'a table of flows is read, and the next client can still write: "%s"',
    async (setting) => {
      const url = await pooler(setting);
      const { source } = config.parse({ source: { kind: 'postgres', url, table: 'flows' } });
      const pages = openPages(source as PostgresConfig, {
        emit: () => undefined,
        log: (_level, text, fields) => expect.fail(`${text}: ${fields?.reason}`),
      });
      const other = new pg.Client(url);
      try {
        expect((await pages.fetch(undefined, 10))?.rows).toHaveLength(3);
        await other.connect();
        expect((await other.query('UPDATE flows SET id = id')).rowCount).toBe(3);
      } finally {
        pages.close();
        await other.end();
      }
    },
  );

  test('the SQL copy is refused with the setting that lets it in', async () => {
    const url = await pooler();
    const fault = await openDatabase({ ...server.settings, url }).catch((one: unknown) => one);
    const [, setting] = /`(.*)`/.exec(explainFault(fault, url)) ?? [];
    const database = await openDatabase({ ...server.settings, url: await pooler(setting) });
    expect(await database.transaction(newestHeight)).toBe(0);
    await database.close();
  });

  test('a search_path in the URL is refused with another remedy than the timeouts', async () => {
    const url = `${await pooler('ignore_startup_parameters = statement_timeout, idle_in_transaction_session_timeout')}?options=-c%20geqo%3Doff%20-c%20search_path%3Dmesh`;
    const fault = await openDatabase({ ...server.settings, url }).catch((one: unknown) => one);
    expect(explainFault(fault, url)).toMatch(/remove `options` from the URL.*ALTER ROLE/);
  });
});
