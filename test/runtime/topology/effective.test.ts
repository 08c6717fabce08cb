import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { stringify } from 'yaml';
import { schemaText } from '#runtime/cli/schema.ts';
import { effectiveDocument, effectiveSettings } from '#runtime/topology/effective.ts';
import { topologySchema } from '#runtime/topology/json-schema.ts';
import { type LoadOptions, loadText, loadTopology } from '#runtime/topology/load.ts';
import { formatProblem } from '#runtime/topology/problem.ts';
import { redact } from '#runtime/topology/secrets.ts';

const actorsRoot = new URL('../fixtures-topology/actors/', import.meta.url);
const good = fileURLToPath(new URL('../fixtures-topology/good.yaml', import.meta.url));

const load = async (options: LoadOptions = {}) => {
  const result = await loadTopology(good, { actorsRoot, env: {}, ...options });
  if (!result.ok) throw new Error(result.error.map(formatProblem).join('\n'));
  return result.value;
};

test('each setting in force says whether a flag, a variable, the file or a default decided it', async () => {
  const topology = await load({
    set: ['v1.main.config.timeoutMs=700', 'v1.backoff.firstMs=7'],
    env: { CYBERMESH_V2__MAIN__CONFIG__MODE: 'fast' },
  });
  const settings = new Map(effectiveSettings(topology).map((one) => [one.path, one]));
  const origin = (path: string) => settings.get(path);
  expect(origin('v1.main.config.timeoutMs')).toMatchObject({ value: 700, origin: 'flag' });
  expect(origin('v2.main.config.mode')).toMatchObject({
    value: 'fast',
    source: 'CYBERMESH_V2__MAIN__CONFIG__MODE',
  });
  expect(origin('v2.main.config.timeoutMs')).toMatchObject({ value: 1000, origin: 'default' });
  expect(origin('v1.main.config.key')).toMatchObject({ value: 'v1.pem', source: `${good}:21` });
  expect(origin('v1.side.mailbox.depth')).toMatchObject({ value: 128, source: `${good}:11` });
  expect(origin('node.name')).toMatchObject({ value: 'fixture', source: `${good}:1` });
  expect(origin('node.logLevel')).toMatchObject({ value: 'info', origin: 'default' });
  expect(origin('v1.strategy')).toMatchObject({ value: 'rest_for_one', source: `${good}:7` });
  expect(origin('v1.backoff.firstMs')).toMatchObject({ value: 7, origin: 'flag' });
  const ofGroup = ['restart', 'significant', 'autoShutdown', 'intensity.restarts'];
  for (const name of ofGroup) expect(origin(`v1.${name}`)?.origin).toBe('default');
  expect(origin('supervise.backoff.mostMs')?.origin).toBe('default');
});

test.each([
  { CYBERMESH_V1__MAIN__CONFIG__KEY: 'env.pem', CYBERMESH_V1__MAIN__CONFIG__MODE: 'fast' },
  { CYBERMESH_V1__MAIN__CONFIG: '{ name: v1, key: env.pem, mode: fast }' },
])('a flag that reaches a line through its template wins over %o', async (env) => {
  const { view } = await load({ set: ['v1.with.key=flag.pem'], env });
  const { config } = view.actors.find(({ path }) => path === 'v1.main')!;
  expect(config).toMatchObject({ key: 'flag.pem', mode: 'fast' });
});

test('what config show prints is a topology file with the same meaning', async () => {
  const topology = await load();
  const printed = stringify(effectiveDocument(topology), { aliasDuplicateObjects: false });
  const again = await loadText(good, printed, { actorsRoot, env: {} });
  expect(again.ok ? again.value.view : again.error.map(formatProblem)).toEqual(topology.view);
});

test('a section that config show has repeated in its line is warned of only once it is edited', async () => {
  const topology = await loadTopology('config/local.yaml', { env: {} });
  if (!topology.ok) throw new Error('config/local.yaml does not load');
  const printed = stringify(effectiveDocument(topology.value), { aliasDuplicateObjects: false });
  const warnings = async (text: string) => {
    const again = await loadText('saved.yaml', text, { env: {} });
    return (again.ok ? again.value.warnings() : again.error).map(formatProblem);
  };
  expect(await warnings(printed)).toEqual([]);
  expect(await warnings(printed.replace('\napi:\n', '\napi:\n  port: 9442\n'))).toEqual([
    expect.stringContaining('api: has no effect: no line has config: $api'),
  ]);
});

test('secrets are masked wherever they are shown', async () => {
  const topology = await load({
    set: ['v1.main.config.password=hunter2', 'database.url=postgres://me:hunter2@db/x'],
  });
  const all = JSON.stringify([effectiveDocument(topology), effectiveSettings(topology)]);
  expect(all).not.toContain('hunter2');
  expect(all).toContain('postgres://me:***@db/x');
  expect(redact({ apiKey: 'a', api_token: 'b', name: 'c', password: '' })).toEqual({
    apiKey: '***',
    api_token: '***',
    name: 'c',
    password: '',
  });
});

test.each([
  ['postgres://u:p@ss@h/db?password=zzz', 'postgres://u:***@h/db?password=***'],
  [
    'postgres://u@h/db?ssl=1&sslpassword=zzz&x=1#f',
    'postgres://u@h/db?ssl=1&sslpassword=***&x=1#f',
  ],
  ['postgres://u@tenant:zzz@h/db', 'postgres://u@tenant:***@h/db'],
  ['postgres://u:my zzz@h/db', 'postgres://u:***@h/db'],
  ['postgres://u:z/z@z@h/db', 'postgres://u:***@h/db'],
  ['postgres://u:z@zzz#z@h/db', 'postgres://u:***@h/db'],
  ['postgres://u:z@zzz/z@h/db', 'postgres://u:***@h/db'],
  ['postgres://u@h:5432/db?password=z@zzz', 'postgres://u@h:5432/db?password=***'],
  ['rediss://:p@zzz@h:6379/0', 'rediss://:***@h:6379/0'],
  ['socket:/run/pg?db=x&password=zzz', 'socket:/run/pg?db=x&password=***'],
  ['no redis://h:6379/0 for me@here', 'no redis://h:6379/0 for me@here'],
])('of %s only %s is shown', (url, shown) => {
  expect(redact(url)).toBe(shown);
  expect(redact(new Error(`${url} refused`))).toBe(`${shown} refused`);
});

test('a URL that is refused is shown without its password', async () => {
  const options = { actorsRoot, env: {}, set: ['database.url=mysql://me:hunter2@db/x'] };
  const result = await loadTopology(good, options);
  const all = result.ok ? [] : result.error.map(formatProblem);
  expect(all.join()).toContain('got "mysql://***"');
});

test('whatever an actor logs can be shown: errors, bytes, circles', () => {
  const circle: { self?: unknown } = {};
  circle.self = circle;
  const shown = redact({
    fault: new Error('no postgres://me:hunter2@db/x'),
    hash: new Uint8Array([1, 255]),
    circle,
  });
  expect(JSON.stringify(shown)).toContain('"fault":"no postgres://me:***@db/x","hash":"01ff"');
});

test('the JSON Schema knows the sections, the lines and the settings of each actor', async () => {
  const folder = new URL('../fixtures-topology/actors/', import.meta.url);
  await expect(topologySchema(folder)).rejects.toThrow('the actor broken cannot be loaded');
  const schema = JSON.parse(await schemaText()) as { $defs: Record<string, unknown> };
  expect(Object.keys(schema.$defs)).toContain('config.bus');
  expect(JSON.stringify(schema)).toContain('recordBytesMax');
});

test('text that looks like many URLs takes about as long to mask as as many real ones', () => {
  const costOf = (part: string): number => {
    const before = process.threadCpuUsage();
    expect(redact(`${part.repeat(10_000)}pg://me:hunter 2@db`)).toMatch(/pg:\/\/me:\*\*\*@db$/);
    const { user, system } = process.threadCpuUsage(before);
    // The kernel may count processor time in ticks of 10 ms.
    return user + system + 10_000;
  };
  expect(costOf('://a:') / costOf('://a:b@c ')).toBeLessThan(20);
});

test('a date, a map and a set are shown with their content, and without their secrets', () => {
  const byName = new Map<unknown, unknown>([
    ['password', 'hunter2'],
    ['pg://me:hunter2@db', 1],
  ]);
  byName.set(7, byName);
  expect(redact({ at: new Date(0), byName, ports: new Set([80]) })).toEqual({
    at: '1970-01-01T00:00:00.000Z',
    byName: [
      ['password', '***'],
      ['pg://me:***@db', 1],
      [7, '[circular]'],
    ],
    ports: [80],
  });
});
