/** URLs and hosts in settings: malformed ones give a warning and no error, and no message shows a secret in them. */
import { expect, test } from 'vitest';
import { loadText } from '#runtime/topology/load.ts';
import { formatProblem, sortProblems } from '#runtime/topology/problem.ts';

const line = (actor: string, config: object = {}) => ({
  supervise: { children: [{ name: 'a', actor, config }] },
});

const SETTINGS = {
  database: (url: string) => ({ database: { url } }),
  otlp: (url: string) => ({ node: { otlp: { url } } }),
  table: (url: string) => line('telemetry', { source: { kind: 'postgres', url, table: 't' } }),
  ingest: (url: string) => line('ingest', { name: 'v1', key: 'k', redis: { url } }),
  feedback: (url: string) => line('feedback', { redis: { url } }),
  webhook: (url: string) => line('notify', { webhook: { url, secretFile: import.meta.filename } }),
  email: (host: string) => line('notify', { email: { host, from: 'a@b', to: ['a@b'] } }),
  syslog: (host: string) => line('notify', { syslog: { host } }),
  issuer: (issuer: string) =>
    line('api', { accounts: { oidc: { issuer, clientId: 'c', roles: { a: 'admin' } } } }),
};

const said = async (settings: object) => {
  const document = { genesis: { create: true }, ...line('feedback'), ...settings };
  const result = await loadText('t.yaml', JSON.stringify(document));
  return result.ok
    ? { warnings: result.value.warnings().map(formatProblem) }
    : { errors: result.error.map(formatProblem) };
};

test.for([
  ['database', 'postgres://u:hunter2@db:0/x', 'database.url: not a valid URL'],
  ['database', 'postgres://u:hunter2@a:5432,b:99999/x', 'port'],
  ['database', 'postgres://u:hunter2/ x@db/x', 'percent-encode'],
  ['database', 'postgres://u:hunter2%ff@db/x', 'percent-encode'],
  ['database', 'postgres://u:hunter2%@[::1]/x', 'percent-encode'],
  ['database', 'postgres://u:hunter2 x@a,[::1]/x', 'percent-encode'],
  ['otlp', 'http://collector:99999', 'node.otlp.url: not a valid URL'],
  ['table', 'postgres://u:hunter2@db:99999/x', 'a.config.source.url: not a valid URL'],
  ['table', 'postgres://u:hunter2@a,b/x', 'several hosts'],
  ['ingest', 'redis://:hunter2@r:0', 'port'],
  ['feedback', 'redis://u:12/hunter2@r', 'percent-encode'],
  ['feedback', 'rediss://hunter2@r/db0', 'number of a database'],
  ['ingest', 'redis://:hunter2@r?sslrootcert=/ca.pem', 'nothing is encrypted'],
  ['webhook', 'https://u:hunter2%@hooks/', 'percent-encode'],
  ['email', 'mail.example:587', 'without a scheme or a port'],
  ['syslog', 'udp://logs', 'without a scheme or a port'],
  ['issuer', 'https://login:0/', 'port'],
  ['issuer', 'https://u:hunter2@login/', 'without a user'],
] as const)('%s with %s gives a warning and no error', async ([setting, text, words]) => {
  const told = await said(SETTINGS[setting](text));
  expect(told).toEqual({ warnings: [expect.stringContaining(words)] });
  expect(JSON.stringify(told)).not.toContain('hunter2');
});

test.for([
  ['database', 'embedded'],
  ['database', 'postgres://u@/x?host=/run/postgresql'],
  ['database', 'postgresql://%2Frun%2Fpostgresql/x'],
  ['database', 'postgres://u:a,b%20c@a:5432,[fd00::1]:5432/my@db'],
  ['database', 'postgres://u:b c@a/x'],
  ['database', 'postgres://u:50%off@a,b/x'],
  ['table', 'postgres://u:100%@db/x'],
  ['otlp', 'http://otel_collector:4318/prefix/'],
  ['table', 'postgres:///x'],
  ['ingest', 'redis://'],
  ['feedback', 'rediss://:p%2F@[::1]:6380/2?sslrootcert=/ca.pem'],
  ['webhook', 'https://u:p@hooks/x?token=1'],
  ['email', '[fd00::25]'],
  ['syslog', 'fe80::1%eth0'],
  ['issuer', 'http://127.0.0.1:8080/realms/x'],
] as const)('%s with %s gives no warning', async ([setting, text]) => {
  expect(await said(SETTINGS[setting](text))).toEqual({ warnings: [] });
});

test.for([
  ['feedback', 'localhost:6379', 'localhost:6379'],
  ['feedback', '[::1]:6379', '[::1]:6379'],
  ['feedback', '', ''],
  ['feedback', 'u:hunter2@r', '***'],
  ['otlp', 'grpc://collector:4317/', 'grpc://collector:4317/'],
  ['database', 'postgres:/u:hunter2@db/x', 'postgres:/***'],
  ['database', 'mysql://u:12/hunter2 @db/x', 'mysql://***'],
  ['database', 'host=db password=hunter2', '***'],
  ['webhook', 'https://hooks:99999/hunter2', 'https://hooks:99999/***'],
  ['webhook', 'hooks.example/hunter2', 'hooks.example/***'],
] as const)('%s refuses "%s" and quotes it as "%s"', async ([setting, text, quoted]) => {
  const { errors } = await said(SETTINGS[setting](text));
  expect(errors).toEqual([expect.stringContaining(`, got "${quoted}"`)]);
});

test('the token in a URL that stands in the place of a map is not quoted', async () => {
  const { errors } = await said(line('notify', { slack: 'https://hooks/hunter2' }));
  expect(errors).toEqual([expect.stringContaining('got "https://hooks/***"')]);
});

test.for([
  line('notify', { webhook: [{ url: 'https://hooks/hunter2' }] }),
  line('notify', { webhook: ['https://hooks/hunter2'] }),
  line('notify', { webhook: 'hooks.example/hunter2' }),
  SETTINGS.webhook(['hooks.example/hunter2'] as never),
  SETTINGS.database(['postgres://u:hunter2/ x@db'] as never),
  { database: 'host=db password=hunter2' },
])('a secret in a value of the wrong form is not quoted: %j', async (settings) => {
  const { errors } = await said(settings);
  expect(errors).toEqual([expect.stringContaining('***')]);
  expect(errors!.join()).not.toContain('hunter2');
});

test('the password in an option that an error quotes is masked', () => {
  const source = '--source postgres://u:hunter2@db/x';
  const at = { origin: 'option', source, line: 0, column: 0 } as const;
  expect(sortProblems([{ at, path: '', message: 'wrong' }]).map(formatProblem)).toEqual([
    '--source postgres://u:***@db/x: wrong',
  ]);
});
