/** Files that an actor reads only when it needs them: unusable ones give a warning before the start. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { loadText } from '#runtime/topology/load.ts';
import { formatProblem } from '#runtime/topology/problem.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';

const made = temporaryFolder();
const at = (name: string) => path.join(made.path, name);
beforeAll(() => {
  writeFileSync(at('filled.txt'), 'secret\n');
  writeFileSync(at('empty.txt'), '');
  mkdirSync(at('folder.txt'));
  execFileSync('mkfifo', [at('pipe.txt')]);
});
afterAll(made.remove);

const email = { host: 'mail', from: 'a@b', to: ['a@b'] };
const oidc = { issuer: 'https://login/', clientId: 'c', roles: { a: 'admin' } };
const brokers = ['kafka:9092'];

const SETTINGS = {
  'webhook.secretFile': (secretFile: string) => ({ webhook: { url: 'https://a/', secretFile } }),
  'slack.urlFile': (urlFile: string) => ({ slack: { urlFile } }),
  'email.caFile': (caFile: string) => ({ email: { ...email, caFile } }),
  'email.loginFile': (loginFile: string) => ({ email: { ...email, loginFile } }),
  'accounts.oidc.clientSecretFile': (clientSecretFile: string) => ({
    accounts: { oidc: { ...oidc, clientSecretFile } },
  }),
  'source.tls.ca': (ca: string) => ({
    source: { kind: 'kafka', brokers, topic: 't', tls: { ca } },
  }),
  'tls.ca': (ca: string) => ({ driver: 'kafka', brokers, tls: { ca } }),
};

const warningsOf = async (actor: string, config: object) => {
  const supervise = { children: [{ name: 'a', actor, config }] };
  const result = await loadText('t.yaml', JSON.stringify({ genesis: { create: true }, supervise }));
  return (result.ok ? result.value.warnings() : result.error).map(formatProblem);
};

test.for([
  ['notify', 'webhook.secretFile'],
  ['notify', 'slack.urlFile'],
  ['notify', 'email.caFile'],
  ['notify', 'email.loginFile'],
  ['api', 'accounts.oidc.clientSecretFile'],
  ['telemetry', 'source.tls.ca'],
  ['bus', 'tls.ca'],
] as const)('%s names %s if it is missing, empty or a folder', async ([actor, setting]) => {
  const said = (name: string) => warningsOf(actor, SETTINGS[setting](at(name)));
  const about = (name: string, words: string) => [
    expect.stringContaining(`a.config.${setting}: ${at(name)} ${words}`),
  ];
  expect(await said('none.txt')).toEqual(about('none.txt', 'cannot be read (ENOENT)'));
  expect(await said('empty.txt')).toEqual(about('empty.txt', 'is empty'));
  expect(await said('folder.txt')).toEqual(about('folder.txt', 'is a folder'));
  expect(await said('filled.txt')).toEqual([]);
  expect(await said('pipe.txt')).toEqual([]);
});

test('a secret that is given in place of its file is not shown', async () => {
  const said = await warningsOf('notify', { slack: { urlFile: 'https://hooks.example/Hunter2' } });
  expect(said).toEqual([expect.stringContaining('*** cannot be read')]);
  expect(String(said)).not.toContain('Hunter2');
});
