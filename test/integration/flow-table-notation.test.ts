/** Tables that are unusual: short at the first query, with other bytes or keys, or set back while they are read. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { PostgresConfig } from '#actors/telemetry/config.ts';
import { openPages } from '#actors/telemetry/table/pages.ts';
import { F, FEATURE_COUNT, FLOW, recordsOf } from '#proto/flow-batch.ts';
import {
  hasPostgres,
  NEEDS_POSTGRES,
  type PostgresServer,
  postgresServer,
} from '#test/kit/servers/postgres.ts';
import { fillFlowTable } from '#test/kit/traffic/flow-table.ts';
import { logFolder } from '#test/kit/traffic/judged-log.ts';
import { telemetryReader } from '#test/kit/traffic/telemetry-reader.ts';

describe.skipIf(!hasPostgres)(`an unusual table of flows ${NEEDS_POSTGRES}`, () => {
  let server: PostgresServer;
  beforeAll(async () => {
    server = await postgresServer();
  });
  afterAll(() => server.close());

  /** Opens a table, and collects what is logged about it. */
  const opened = (table: string) => {
    const said: string[] = [];
    const pages = openPages({ url: server.url, table, key: 'id' } as PostgresConfig, {
      emit: () => undefined,
      log: (_level, text, fields) => void said.push(`${text} ${JSON.stringify(fields)}`),
    });
    onTestFinished(pages.close);
    return { fetch: pages.fetch, said };
  };

  test('keys that begin anew below the last one read are logged once, and an empty table is not', async () => {
    await fillFlowTable(server, 'emptied', 10);
    const { fetch, said } = opened('emptied');
    await fetch('10', 5);
    await server.execute('TRUNCATE emptied');
    await fetch('10', 5);
    expect(said).toEqual([]);
    await fillFlowTable(server, 'emptied', 8, 2);
    await fetch('10', 5);
    await fetch('10', 5);
    expect(said).toEqual([
      expect.stringMatching(/ends below.*only deleted.*"after":"10","last":"9"/),
    ]);
  });

  test('a key that repeats in a view is logged once', async () => {
    await fillFlowTable(server, 'sensor', 4);
    await server.execute('CREATE VIEW sensors AS TABLE sensor UNION ALL TABLE sensor');
    const { fetch, said } = opened('sensors');
    await fetch(undefined, 3);
    await fetch('2', 3);
    expect(said).toEqual([expect.stringMatching(/key repeats.*"repeated":"1"/)]);
  });

  test('an idle poll of a view does not compute the rows that were read', async () => {
    await fillFlowTable(server, 'raw', 4);
    // The division fails on an old row, as a long scan would at the time limit.
    await server.execute(`CREATE VIEW distinct_flows AS
      SELECT DISTINCT ON (id) * FROM raw ORDER BY id, 1 / (id - 1)`);
    const { fetch, said } = opened('distinct_flows');
    let page: unknown;
    void fetch('4', 5).then((found) => (page = found));
    await expect.poll(() => page ?? said[0]).toBeDefined();
    expect([page, said]).toMatchObject([{ rows: [] }, []]);
  });

  test('a table that is partitioned by time gets a remedy that it can follow', async () => {
    await fillFlowTable(server, 'today', 3);
    await server.execute(`CREATE TABLE days (LIKE today) PARTITION BY RANGE (timestamp);
      ALTER TABLE days ATTACH PARTITION today DEFAULT; CREATE VIEW all_days AS TABLE days`);
    const { fetch, said } = opened('days');
    void fetch(undefined, 5);
    await expect.poll(() => said[0]).toMatch(/not unique by itself.*unique index.*through a view/);
    expect((await opened('all_days').fetch(undefined, 5))?.rows).toHaveLength(3);
  });

  test('a table that is read anew under another URL is logged', async () => {
    await fillFlowTable(server, 'moved', 3);
    const folder = logFolder();
    const warningsOf = async (url: string): Promise<string[]> => {
      const source = { kind: 'postgres', url, table: 'moved', pollMs: 0 };
      const reader = await telemetryReader(folder, source);
      await reader.read(() => 'on');
      await reader.adapter.close?.();
      return reader.log.filter((line) => line.startsWith('warn'));
    };
    expect([await warningsOf(server.url), await warningsOf(server.url)]).toEqual([[], []]);
    expect(await warningsOf(server.url.replace('127.0.0.1', 'localhost'))).toEqual([
      expect.stringMatching(/read from its first row.*127\.0\.0\.1/),
    ]);
  });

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

  test.each([
    ['no_addresses', 'ALTER TABLE $ DROP src_ip, DROP dst_ip', /has no addresses/],
    ['no_flags', 'UPDATE $ SET syn_flag_cnt = 0, ack_flag_cnt = 0, psh_flag_cnt = 0', /a SYN/],
    ['no_order', "UPDATE $ SET timestamp = timestamp - id * INTERVAL '1 minute'", /sort the/],
    [
      'new_cause',
      'UPDATE $ SET protocol = NULL WHERE id < 9; UPDATE $ SET src_ip = NULL WHERE id = 9',
      /src_ip is/,
    ],
  ])('a growing table is warned of once: %s', async (table, change, warning) => {
    await fillFlowTable(server, table, 1_100);
    await server.execute(change.replaceAll('$', table));
    const reader = await telemetryReader(logFolder(), { kind: 'postgres', url: server.url, table });
    let flows = 0;
    await reader.read(({ batch }) => {
      flows += batch.count;
      return flows < 1_090 ? 'on' : 'stop';
    });
    await reader.adapter.close?.();
    expect(reader.log.filter((line) => warning.test(line))).toHaveLength(1);
  });

  /** Reads a table to its end. Returns the number of its flows, and why it was useless, if so. */
  const outcomeOf = async (table: string, folder = logFolder()) => {
    const source = { kind: 'postgres', url: server.url, table, pollMs: 0, segmentRows: 1_000 };
    const reader = await telemetryReader(folder, source);
    onTestFinished(() => reader.adapter.close?.());
    let flows = 0;
    await reader.read(({ batch, end }) => {
      flows += batch.count;
      return end ? 'stop' : 'on';
    });
    return [flows, reader.messages.find((message) => message.kind === 'useless')?.text];
  };

  test('a table is useless if all of its rows are malformed, and not only its last segment', async () => {
    await fillFlowTable(server, 'broken', 1_002);
    await server.execute('UPDATE broken SET tot_fwd_pkts = NULL WHERE id > 1');
    const folder = logFolder();
    expect(await outcomeOf('broken', folder)).toEqual([1, undefined]);
    expect(await outcomeOf('broken', folder)).toEqual([0, undefined]);
    await server.execute('UPDATE broken SET tot_fwd_pkts = NULL');
    expect(await outcomeOf('broken')).toEqual([0, expect.stringContaining('1002 of 1002 rows')]);
    await server.execute('TRUNCATE broken');
    expect(await outcomeOf('broken')).toEqual([0, undefined]);
  });

  test('a single row from another year gets the time of its neighbour', async () => {
    await fillFlowTable(server, 'stray', 5);
    await server.execute("UPDATE stray SET timestamp = timestamp + '9 years' WHERE id = 3");
    const source = { kind: 'postgres', url: server.url, table: 'stray', pollMs: 0 };
    const reader = await telemetryReader(logFolder(), source);
    onTestFinished(() => reader.adapter.close?.());
    const times: number[] = [];
    await reader.read(({ batch }) => {
      if (batch.shape !== 'rows') throw new Error('packets');
      const view = recordsOf(batch.columns);
      for (let row = 0; row < batch.count; row++) times.push(FLOW.get.firstUs(view, row));
      return 'on';
    });
    expect(times.map((us) => us - times[0]!)).toEqual([0, 1_000, 1_000, 3_000, 4_000]);
    expect(reader.log.filter((line) => line.includes('more than a year'))).toHaveLength(1);
  });

  test('a lone first row from the future does not set the time of a growing table', async () => {
    await fillFlowTable(server, 'early', 1);
    await server.execute("UPDATE early SET timestamp = now() + '9 years'");
    const source = { kind: 'postgres', url: server.url, table: 'early', pollMs: 100 };
    const nowMs = Date.now();
    const reader = await telemetryReader(logFolder(), source, undefined, () => nowMs);
    onTestFinished(() => reader.adapter.close?.());
    await reader.read(({ batch }) => {
      if (batch.shape !== 'rows') throw new Error('packets');
      expect(FLOW.get.firstUs(recordsOf(batch.columns), 0)).toBe(nowMs * 1e3);
      return 'stop';
    });
    expect(reader.log.filter((line) => line.includes('more than a year'))).toHaveLength(1);
  });

  test('one damaged number among a few rows costs only its row', async () => {
    await fillFlowTable(server, 'few', 3);
    await server.execute(`ALTER TABLE few ALTER flow_byts_s TYPE TEXT;
      UPDATE few SET flow_byts_s = '1,5' WHERE id = 1`);
    expect(await outcomeOf('few')).toEqual([2, undefined]);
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
