/** Folders, pipes and devices in place of a file. Docker makes a folder in place of a missing file that it is to mount. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { lstatSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readAccounts } from '#actors/api/accounts/file.ts';
import { readToken } from '#actors/api/accounts/operator-token.ts';
import { certificateFault } from '#actors/api/http/tls.ts';
import { piecesOf } from '#actors/audit/log-file.ts';
import { holderOf } from '#actors/persistence/holder.ts';
import { lastHeightIn } from '#actors/persistence/last-height.ts';
import { readPin } from '#actors/replica/genesis-create.ts';
import { keyPairIn, readPrivateKey, writeKeyPair } from '#native/crypto.ts';
import { readNamed } from '#native/named-read.ts';
import { passwordIn } from '#native/postgres.ts';
import { openRedis } from '#native/redis.ts';
import { readSecretText } from '#native/secret-text.ts';
import { readHeaders } from '#runtime/otlp/exporter.ts';
import { loadTopology } from '#runtime/topology/load.ts';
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

const pipeAt = (name: string): string => {
  const file = join(made.path, name);
  execFileSync('mkfifo', ['-m', '600', file]);
  return file;
};

test('a named pipe without a writer is refused', () => {
  const file = pipeAt('unattended');
  expect(() => readNamed(file)).toThrow(`a pipe that nothing writes to, '${file}'`);
});

test('a pipe is read whole, even if its writer is silent for longer than one is waited for', async () => {
  const file = pipeAt('slow');
  // Opening it for both directions does not wait for the reader.
  const script = 'exec 3<>"$0"; echo; sleep 1.5; head -c 200000 /dev/zero >&3';
  await once(spawn('sh', ['-c', script, file]).stdout, 'data');
  expect(readNamed(file).length).toBe(200_000);
});

test('a key that a pipe hands out once is used, and the pipe stays', async () => {
  const [file, stored] = [pipeAt('key'), join(made.path, 'stored.pem')];
  const { publicKey } = writeKeyPair(stored);
  await once(spawn('sh', ['-c', 'echo; cat "$1" > "$0"', file, stored]).stdout, 'data');
  expect(keyPairIn(file).publicKey).toEqual(publicKey);
  expect(lstatSync(file).isFIFO()).toBe(true);
});

test('an empty device is not replaced by a new key', () => {
  const link = join(made.path, 'null.pem');
  symlinkSync('/dev/null', link);
  expect(() => keyPairIn(link)).toThrow('null.pem');
  expect(lstatSync(link).isSymbolicLink()).toBe(true);
});

const OF_SETTINGS = {
  key: readPrivateKey,
  token: readToken,
  accounts: readAccounts,
  password: passwordIn,
  headers: readHeaders,
  secret: (file: string) => readSecretText('secretFile', file),
  certificate: (file: string) => certificateFault({ cert: file, key: file }),
  topology: async (file: string) => JSON.stringify(await loadTopology(file)),
};

test.for(Object.entries(OF_SETTINGS))('an endless device as %s is refused', async ([, read]) => {
  const said = await Promise.try(() => read('/dev/zero')).catch(String);
  expect(said).toContain('a pipe or device with more than 64 MiB');
});
