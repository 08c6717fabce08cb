import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { TOPICS } from '#proto/wire/topics.ts';
import { until } from '#test/kit/actors/system.ts';
import { giveIdentity } from '#test/kit/node/calm-run.ts';
import { chainOfValidator, fatesOf, publishedContents, topicLength } from '#test/kit/node/fates.ts';
import { LOCAL_TOPOLOGY } from '#test/kit/node/local-node.ts';
import { lastWords, type Running, temporaryFolder } from '#test/kit/node/processes.ts';
import { AT_FULL_SPEED, nodeStarter, type Pace } from '#test/kit/node/whole-node.ts';
import { withoutSql } from '#test/kit/node/without-sql.ts';
import {
  hasPostgres,
  NEEDS_POSTGRES,
  type PostgresServer,
  postgresServer,
} from '#test/kit/servers/postgres.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { fillScanTable } from '#test/kit/traffic/flow-table.ts';

const SCANNERS = 15;
const RUN_MS = 900_000;
const SOURCE = 'detection.telemetry.config.source';

let server: PostgresServer;
let folder: ReturnType<typeof temporaryFolder>;
let newest: Running | undefined;

/** A whole node whose telemetry reads the table. */
const starter = async (dataDir: string): Promise<(pace: Pace) => Running> => {
  const table = {
    kind: 'postgres',
    url: server.url,
    table: 'flows',
    pollMs: 0,
    segmentRows: 1000,
  };
  const source = Object.entries(table).map(([name, value]) => `--set=${SOURCE}.${name}=${value}`);
  const topology = withoutSql(LOCAL_TOPOLOGY, folder.path);
  const start = await nodeStarter({ dataDir, source, topology });
  return (pace) => {
    newest = start(pace);
    return newest;
  };
};

describe.skipIf(!hasPostgres)(`a node on a table of flows ${NEEDS_POSTGRES}`, () => {
  beforeAll(async () => {
    folder = temporaryFolder('cybermesh-table-node-');
    server = await postgresServer();
    await fillScanTable(server, 'flows', SCANNERS);
  });
  afterAll(async () => {
    newest?.signal('SIGKILL');
    await newest?.done;
    await server.close();
    folder.remove();
  });

  test('killed with kill -9 in the middle, it says of the table what an undisturbed one says, each once', {
    timeout: 2 * RUN_MS,
  }, async () => {
    const calm = path.join(folder.path, 'calm');
    const undisturbed = (await starter(calm))(AT_FULL_SPEED);
    const done = await undisturbed.done;
    expect(done.code, lastWords(undisturbed.output())).toBe(0);
    const expected = publishedContents(calm);
    expect(expected.length).toBeGreaterThanOrEqual(SCANNERS);

    const dataDir = path.join(folder.path, 'killed');
    const start = await starter(dataDir);
    giveIdentity(calm, dataDir);
    const run = start({ perSecondMax: 3 });
    const enough = expected.length / 2;
    await until(() => topicLength(dataDir, TOPICS.anomalies) >= enough, PATIENCE_MS, 50);
    run.signal('SIGKILL');
    await run.done;
    const last = start(AT_FULL_SPEED);
    expect((await last.done).code, lastWords(last.output())).toBe(0);
    expect(publishedContents(dataDir)).toEqual(expected);
    const { open, twice, forks, committed, published } = fatesOf(dataDir);
    expect([open, twice, forks]).toEqual([[], [], []]);
    expect(committed).toHaveLength(published.length);
    const chain = chainOfValidator(dataDir, 'v1').flatMap((block) => block.contents);
    expect(chain.toSorted()).toEqual(expected);
  });
});
