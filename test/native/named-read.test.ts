/** Docker makes a folder in place of a missing file that it is to mount, and Node's error for that names no path. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { piecesOf } from '#actors/audit/log-file.ts';
import { holderOf } from '#actors/persistence/holder.ts';
import { lastHeightIn } from '#actors/persistence/last-height.ts';
import { readPin } from '#actors/replica/genesis-create.ts';
import { readNamed } from '#native/named-read.ts';
import { openRedis } from '#native/redis.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';

const made = temporaryFolder();
afterAll(made.remove);

const READERS = {
  'holder.id': () => holderOf(made.path, 'local'),
  'sql.height': () => lastHeightIn(made.path),
  'genesis.json.sha256': () => readPin(join(made.path, 'genesis.json')),
  '000000000001.jsonl': (file: string) => piecesOf(file).next(),
  'redis-ca.pem': (file: string) =>
    openRedis({ url: `rediss://127.0.0.1:1?sslrootcert=${file}` }, 1, {
      onUp: expect.unreachable,
      onDown: expect.unreachable,
    }),
};

test.for(Object.entries(READERS))('a folder in place of %s is named', async ([name, read]) => {
  const file = join(made.path, name);
  mkdirSync(file);
  await expect(async () => read(file)).rejects.toThrow(`on a directory, read '${file}'`);
});

test('an error that names its file does so only once', () => {
  const file = join(made.path, 'none');
  expect(() => readNamed(file)).toThrow(/^ENOENT[^']+'[^']+none'$/);
});
