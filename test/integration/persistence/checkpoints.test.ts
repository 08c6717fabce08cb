import { cpSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openDatabase } from '#actors/persistence/database.ts';
import { newDatabase } from '#test/kit/node/new-database.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';

/** A file of the write-ahead log has 16 MiB. */
const SEGMENT = /^[0-9A-F]{24}$/;

test('the write-ahead log of the embedded database does not grow with the time that it is open', async () => {
  const made = temporaryFolder('checkpoints-');
  onTestFinished(made.remove);
  const folder = join(made.path, 'data');
  cpSync(await newDatabase(), folder, { recursive: true });
  const limits = { connectionsMax: 1, statementTimeoutMs: 60_000, retriesMax: 0 };
  const database = await openDatabase({ url: 'embedded', folder, ...limits, onError: () => {} });
  onTestFinished(database.close);
  for (let k = 0; k < 12; k++) {
    // Ending a file early stands in for the thousands of blocks that would fill it.
    await database.transaction(async (client) => {
      await client.query("INSERT INTO projector_lease VALUES ($1, '', 0, now())", [k]);
      await client.query('SELECT pg_switch_wal()');
    });
  }
  const segments = readdirSync(join(folder, 'pg_wal')).filter((name) => SEGMENT.test(name));
  expect(segments.length).toBeLessThanOrEqual(8);
});
