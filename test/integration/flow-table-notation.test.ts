/** A table that grows may have only a row or two when the node first asks for it. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { PostgresConfig } from '#actors/telemetry/config.ts';
import { openPages } from '#actors/telemetry/table/pages.ts';
import { F, FEATURE_COUNT } from '#proto/flow-batch.ts';
import {
  hasPostgres,
  NEEDS_POSTGRES,
  type PostgresServer,
  postgresServer,
} from '#test/kit/servers/postgres.ts';
import { fillFlowTable } from '#test/kit/traffic/flow-table.ts';
import { logFolder } from '#test/kit/traffic/judged-log.ts';
import { telemetryReader } from '#test/kit/traffic/telemetry-reader.ts';

describe.skipIf(!hasPostgres)(`the first page of a table of flows ${NEEDS_POSTGRES}`, () => {
  let server: PostgresServer;
  beforeAll(async () => {
    server = await postgresServer();
  });
  afterAll(() => server.close());

  test('times in seconds are known although the first page has no flow with a duration', async () => {
    await fillFlowTable(server, 'flows', 3);
    await server.execute(`UPDATE flows SET flow_duration = 2 * (id - 1),
      flow_pkts_s = COALESCE((tot_fwd_pkts + tot_bwd_pkts) / NULLIF(2.0 * (id - 1), 0), 0)`);
    const source = { kind: 'postgres', url: server.url, table: 'flows', batch: 1 };
    const reader = await telemetryReader(logFolder(), source);
    const durations: number[] = [];
    await reader.read(({ batch }) => {
      if (batch.shape !== 'rows') throw new Error('packets in a table');
      const floats = new Float32Array(batch.vectors.buffer, batch.vectors.byteOffset);
      for (let row = 0; row < batch.count; row++) {
        durations.push(floats[row * FEATURE_COUNT + F.flow_duration]!);
      }
      return durations.length < 3 ? 'on' : 'stop';
    });
    await reader.adapter.close?.();
    expect(durations).toEqual([0, 2e6, 4e6]);
  });

  test('a reader that is closed while it connects reads nothing and leaves no session behind', async () => {
    await fillFlowTable(server, 'unread', 3);
    const source = { url: server.url, table: 'unread', key: 'id' } as PostgresConfig;
    const pages = openPages(source, { emit: () => undefined, log: () => undefined });
    const page = pages.fetch(undefined, 10);
    pages.close();
    expect(await page).toBeUndefined();
    const sessions = "SELECT 1 FROM pg_stat_activity WHERE application_name = 'cybermesh'";
    await expect.poll(async () => (await server.execute(sessions)).rowCount).toBe(0);
  });

  test('a byte that is no UTF-8 in a SQL_ASCII database does not stop the reading', async () => {
    await server.execute("CREATE DATABASE bytes ENCODING 'SQL_ASCII' TEMPLATE template0");
    const execute = (sql: string) => server.execute(sql, 'bytes');
    await fillFlowTable({ ...server, execute }, 'flows', 1);
    await execute(String.raw`ALTER TABLE flows ADD label TEXT DEFAULT E'Web Attack \x96 XSS'`);
    const url = server.url.replace(/postgres$/, 'bytes');
    const pages = openPages({ url, table: 'flows', key: 'id' } as PostgresConfig, {
      emit: () => undefined,
      log: (_level, text, fields) => expect.fail(`${text}: ${fields?.reason}`),
    });
    const page = await pages.fetch(undefined, 10).finally(pages.close);
    expect(page?.rows.map((row) => row.at(-1))).toEqual(['Web Attack \ufffd XSS']);
  });
});
