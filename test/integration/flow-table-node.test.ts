/** What a kill -9 does to the reader of a table is in flow-table.test.ts, and what it does to a node in survival.test.ts. */
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { fatesOf, payloadsOf } from '#test/kit/node/fates.ts';
import { LOCAL_TOPOLOGY } from '#test/kit/node/local-node.ts';
import { lastWords, temporaryFolder } from '#test/kit/node/processes.ts';
import { AT_FULL_SPEED, nodeStarter } from '#test/kit/node/whole-node.ts';
import { withoutSql } from '#test/kit/node/without-sql.ts';
import { hasPostgres, NEEDS_POSTGRES, postgresServer } from '#test/kit/servers/postgres.ts';
import { fillScanTable } from '#test/kit/traffic/flow-table.ts';

const SCANNERS = 15;
const SOURCE = 'detection.telemetry.config.source';

test.skipIf(!hasPostgres)(
  `a node reads a table of flows to its end, and every scanner in it is committed ${NEEDS_POSTGRES}`,
  async () => {
    const folder = temporaryFolder('cybermesh-table-node-');
    onTestFinished(folder.remove);
    const server = await postgresServer();
    onTestFinished(() => server.close());
    await fillScanTable(server, 'flows', SCANNERS);

    const table = {
      kind: 'postgres',
      url: server.url,
      table: 'flows',
      pollMs: 0,
      segmentRows: 1000,
    };
    const source = Object.entries(table).map(([name, value]) => `--set=${SOURCE}.${name}=${value}`);
    const dataDir = path.join(folder.path, 'data');
    const topology = withoutSql(LOCAL_TOPOLOGY, folder.path);
    const run = (await nodeStarter({ dataDir, source, topology }))(AT_FULL_SPEED);
    expect((await run.done).code, lastWords(run.output())).toBe(0);

    const accused = [...payloadsOf(dataDir).values()].map(({ src_ip }) => src_ip);
    const scanners = Array.from({ length: SCANNERS }, (_, k) => `198.51.100.${k}`);
    expect(new Set(accused)).toEqual(new Set(scanners));
    const { open, twice, forks, committed, published } = fatesOf(dataDir);
    expect([open, twice, forks]).toEqual([[], [], []]);
    expect(committed).toHaveLength(published.length);
  },
);
