/** Connection settings, and the error messages for an unusable database. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import pg from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import { connectionTo, explainFault } from '#native/postgres.ts';

const error = (code: string, message: string): Error => Object.assign(new Error(message), { code });

test.each(['/zzz+a', '12/zzz', 'a@zzz/zzz', 'a@zzz#a', 'a@zzz?a'])(
  'no part of the password %s is taken for the server and shown',
  (password) => {
    const url = `postgres://me:${password}@db:5432/x`;
    const unknown = error('ENOTFOUND', `getaddrinfo ENOTFOUND ${new URL(url).hostname}`);
    expect(explainFault(unknown, url)).not.toContain('zzz');
    expect(explainFault(unknown, url)).toContain('percent-encode');
  },
);

test('an @ in the value of a parameter is no mistake', () => {
  const unknown = error('ENOTFOUND', 'getaddrinfo ENOTFOUND db');
  expect(explainFault(unknown, 'postgres://db/x?user=me@tenant')).toMatch(
    /^db:5432\/x: .*the DNS$/,
  );
});

test('the remedy for an invalid URL also points to its port', () => {
  const invalid = Object.assign(new TypeError('Invalid URL'), { code: 'ERR_INVALID_URL' });
  expect(explainFault(invalid, 'postgres://u@db:54320000/d')).toContain('check host and port');
});

test.each([
  'postgres://u@/db?host=/socket',
  'postgres://u%40x:old@/db?host=/socket&port=5433',
  'postgres://u@/db',
  'postgres:///db?host=/socket&user=u',
  'postgres://u:old@%2Fsocket/db',
  'postgres://u:old@server:5433/db?application_name=a@/b',
])('a password file changes nothing but the password of %s', (url) => {
  const folder = mkdtempSync(path.join(tmpdir(), 'cybermesh-password-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [passwordFile, password] = [path.join(folder, 'password'), 'a b@/%&+'];
  writeFileSync(passwordFile, `${password}\n`);
  const { user, host, port, database } = new pg.Client({ connectionString: url });
  const client = new pg.Client(connectionTo({ url, passwordFile }));
  expect(client).toMatchObject({ user, host, port, database, password });
});

test('a row filter of a publication is not blamed on a restore, although its code is that of a missing key', () => {
  const fault = Object.assign(new Error('cannot update table "policies"'), { code: '42P10' });
  expect(explainFault(fault, 'postgres://db/x')).not.toContain('restore');
});

test.each([
  ['58P01', 'could not open file "base/5/16402": No such file or directory'],
  ['XX001', 'could not read blocks 1..1 in file "base/5/16423": read only 0 of 8192 bytes'],
  ['XX002', 'index "ack_offsets_pkey" contains unexpected zero page at block 0'],
])('damage %s of the embedded database is mended by rebuilding it', (code, message) => {
  expect(explainFault(error(code, message), 'embedded')).toMatch(/damaged: .*rebuild-sql/);
  expect(explainFault(error(code, message), 'postgres://db/mesh')).not.toContain('rebuild-sql');
});
