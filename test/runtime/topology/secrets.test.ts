/** Secrets that somebody has pasted in the wrong place. */

import { expect, test } from 'vitest';
import { readToken } from '#actors/api/accounts/operator-token.ts';
import { secretIn } from '#actors/notify/channels/channel.ts';
import { passwordIn } from '#native/postgres.ts';
import { saslOf } from '#runtime/bus/kafka/credentials.ts';
import { readHeaders } from '#runtime/otlp/exporter.ts';
import { effectiveSettings } from '#runtime/topology/effective.ts';
import { loadText } from '#runtime/topology/load.ts';
import { redact, withoutSecrets } from '#runtime/topology/secrets.ts';

const TOKEN = `cybermesh_${'hunter2-X_'.repeat(4)}abc`;
const PEM = `-----BEGIN PRIVATE KEY-----\n${'hunter2+/'.repeat(7)}\nhunter2=\n-----END PRIVATE KEY-----\n`;

test.each([
  ['a token', `/api/v1/policies/${TOKEN}`],
  ['a key', `ENOENT: open '/data/keys/${PEM}'`],
  ['a key that YAML has folded', PEM.replaceAll('\n', ' ')],
  ['a key in JSON', JSON.stringify(PEM)],
  ['a key that was cut off', PEM.replaceAll('PRIVATE', 'EC PRIVATE').slice(0, 60)],
])('%s is masked in any text', (_, text) => {
  expect(redact(text)).not.toContain('hunter2');
  expect(withoutSecrets(text)).not.toContain('hunter2');
});

test.each(['Authorization', 'proxy-authorization', 'cookie', 'Set-Cookie', 'db_passwd'])(
  'a field named %s is masked, as in the headers of a request that an actor was given',
  (name) =>
    expect(redact({ headers: { [name]: 'hunter2' } })).toEqual({ headers: { [name]: '***' } }),
);

test('the long name of a metric is not taken for a token', () => {
  const text = 'cybermesh_ensemble_threshold_lateral_movement_ratio is Low';
  expect(withoutSecrets(text)).toBe(text);
});

test('a word of many megabytes does not overflow the stack', () => {
  const word = 'A'.repeat(10_000_000);
  expect(withoutSecrets(`cybermesh_${word} Bearer ${word}`)).toBe('cybermesh_*** Bearer ***');
});

const SASL = { mechanism: 'plain', username: 'u', passwordEnv: 'PASSWORD' } as const;
const PASTED = ['hunter2', 'https://chat.example/hooks/hunter2', 'Api-Key: hunter2', '/hunter2+x='];
PASTED.push('chat.example/hooks/hunter2', 'ab/hunter2Xk', 'hunter2.2024');
const PATHS = [
  '/nowhere/db',
  './nowhere',
  'nowhere.txt',
  'secrets/db-password',
  'ca.PEM',
  'key.p12',
];
PATHS.push('my keys/schlüssel.pem', '/etc/a+b/ca.pem', '/run/env=prod/db');

test.each([
  ['a password', passwordIn],
  ['the token of the operator', readToken],
  ['the headers for a collector', readHeaders],
  ['a secret of a channel', (file: string) => secretIn('urlFile', file)],
  ['the password for Kafka', (file: string) => saslOf('bus', { ...SASL, passwordFile: file }, {})],
])('an error about the file with %s quotes only what looks like a path', (_, read) => {
  for (const secret of PASTED)
    expect(() => read(secret)).toThrow(/^(?!.*hunter2).*ENOENT.*content of a file/);
  for (const file of PATHS) expect(() => read(file)).toThrow(file);
});

const told = async (actor: string, config: object): Promise<string> => {
  const supervise = { children: [{ name: 'a', actor, config }] };
  const node = { otlp: { url: 'http://collector?key=hunter2', headersFile: 'Api-Key: hunter2' } };
  const result = await loadText(
    't.yaml',
    JSON.stringify({ node, genesis: { create: true }, supervise }),
  );
  return JSON.stringify(result.ok ? effectiveSettings(result.value) : result.error);
};

const MAIL = { host: 'mail', from: 'a@b', to: ['a@b'] };
const KAFKA = { driver: 'kafka', brokers: ['b:9092'] };

test.each([
  ['notify', { slack: { urlFile: PASTED[1] } }, 'urlFile'],
  ['notify', { slack: { urlFile: 'secrets/slack' } }, 'secrets/slack'],
  ['notify', { email: { ...MAIL, loginFile: 'ann:hunter2' } }, 'loginFile'],
  ['notify', { email: { ...MAIL, loginFile: ['ann', 'hunter2'] } }, 'expected a text'],
  ['notify', { email: { ...MAIL, loginFile: '/run/secrets/smtp' } }, '/run/secrets/smtp'],
  ['bus', { ...KAFKA, sasl: { ...SASL, passwordFile: 'hunter2' } }, 'ENOENT'],
  ['bus', { ...KAFKA, sasl: { ...SASL, passwordEnv: 'hunter2' } }, 'is empty'],
])('settings and their errors show no pasted secret: %s %j', async (actor, config, part) => {
  const text = await told(actor, config);
  expect(text).toContain(part);
  expect(text).not.toContain('hunter2');
});

test('a password is masked in a key', () => {
  const url = 'pg://u:hunter2@a';
  expect(redact({ [url]: 1 })).toEqual({ 'pg://u:***@a': 1 });
});

test('a URL object is shown as its text, without secrets', () => {
  const url = new URL('https://u:hunter2@a/b?token=hunter2');
  expect(redact({ url, webhook: { url } })).toEqual({
    url: 'https://u:***@a/b?token=***',
    webhook: { url: 'https://u:***@a/***' },
  });
});
