import { expect, test } from 'vitest';
import { readArguments, readDuration, takeOutput } from '#runtime/cli/arguments.ts';
import { optionOfSource } from '#runtime/cli/options.ts';
import { pressCounter } from '#runtime/cli/stop-signals.ts';
import { commandLine } from '#test/kit/node/command-line.ts';
import { ROOT } from '#test/kit/node/processes.ts';

const kinds = { set: { type: 'string', multiple: true }, for: { type: 'string' } } as const;

test('options and positionals may stand in any order', () => {
  const parsed = readArguments(['--set', 'a=1', 'x.yaml', '--set=b=2'], kinds, ['file']);
  expect(parsed).toEqual({
    ok: true,
    value: { options: { set: ['a=1', 'b=2'] }, positionals: ['x.yaml'] },
  });
});

test('what is missing, too much or unknown is said in one sentence', () => {
  const fault = (args: string[]) => {
    const parsed = readArguments(args, kinds, ['the topology file']);
    return parsed.ok ? '' : parsed.error;
  };
  expect(fault([])).toBe('the topology file is missing');
  expect(fault(['a', 'b'])).toBe('unexpected argument b');
  expect(fault(['a', '--sett=1'])).toBe('unknown option --sett; did you mean --set?');
  expect(fault(['a', '--for'])).toContain('--for');
});

test('-o json is taken off the arguments of any command', () => {
  for (const form of [
    ['-o', 'json'],
    ['-ojson'],
    ['-o=json'],
    ['--output=json'],
    ['--output', 'json'],
  ]) {
    expect(takeOutput(['check', ...form, 'x'])).toEqual({
      ok: true,
      value: { json: true, rest: ['check', 'x'] },
    });
  }
  expect(takeOutput(['check', '-o', 'xml'])).toEqual({
    ok: false,
    error: '-o takes json or text, not xml',
  });
});

test('a duration has a unit', () => {
  expect(readDuration('30s')).toEqual({ ok: true, value: 30_000 });
  expect(readDuration('500ms')).toEqual({ ok: true, value: 500 });
  expect(readDuration('1.5m')).toEqual({ ok: true, value: 90_000 });
  for (const wrong of [
    '30',
    's',
    '-1s',
    '1ms',
    '9999999h',
    '',
    '1M',
    '1h and',
    '2 moons',
    '1,5h',
  ]) {
    expect(readDuration(wrong).ok, wrong).toBe(false);
  }
});

test.each([
  ['1d', 24],
  ['3 days', 72],
  ['4hr', 4],
  ['90m', 1.5],
  ['90 min', 1.5],
  ['1h30m', 1.5],
  ['2W', 336],
])('a duration as people type it: %s', (text, hours) => {
  expect(readDuration(text)).toEqual({ ok: true, value: hours * 3_600_000 });
});

test('--source kind:path replaces the whole source', () => {
  const sourceOf = (given: string): unknown => {
    const setting = optionOfSource(given);
    if (!setting.ok) return setting.error;
    expect(setting.value).toMatchObject({ given: `--source ${given}`, actor: 'telemetry' });
    const [, path, value = ''] = /^([^=]*)=(.*)$/.exec(setting.value.set) ?? [];
    expect(path).toBe('config.source');
    return JSON.parse(value);
  };
  expect(sourceOf('pcap:a:b.pcap')).toEqual({ kind: 'pcap', path: 'a:b.pcap' });
  expect(sourceOf('none')).toEqual({ kind: 'none' });
  expect(sourceOf('live:eth0')).toEqual({ kind: 'live', interface: 'eth0' });
  const places = ['10.0.0.5:9995', '[2001:db8::5]:9995', '10.0.0.5', '::1', ':9995'];
  expect(places.map((place) => sourceOf(`netflow:${place}`))).toEqual([
    { kind: 'netflow', host: '10.0.0.5', port: 9995 },
    { kind: 'netflow', host: '2001:db8::5', port: 9995 },
    { kind: 'netflow', host: '10.0.0.5' },
    { kind: 'netflow', host: '::1' },
    { kind: 'netflow', port: 9995 },
  ]);
  for (const wrong of [':x', 'capture.pcap', 'eth0']) {
    expect(sourceOf(wrong)).toContain('pcap:capture.pcap.gz or live:eth0');
  }
});

const checkSource = (...words: string[]) =>
  commandLine('check', `${ROOT}/config/local.yaml`, '--source', ...words);

test.for(['kafka', 'kafka:flows', 'kafka:localhost:9092', 'kafka:localhost/flows'])(
  'the refusal of --source %s shows the form once',
  async (source) => {
    const { code, err } = await checkSource(source);
    expect(err.match(/write kafka:<broker>:<port>\/<topic>/g)).toHaveLength(1);
    expect(code).toBe(78);
  },
);

test('--set may supply what --source leaves out', async () => {
  const topic = 'detection.telemetry.config.source.topic=flows';
  expect(await checkSource('kafka:localhost:9092', '--set', topic)).toMatchObject({ code: 0 });
});

test('presses within half a second count once; the second press forces', () => {
  const press = pressCounter();
  expect(press(0)).toBe('drain');
  expect(press(3)).toBe('same');
  expect(press(499)).toBe('same');
  expect(press(500)).toBe('force');
  expect(press(501)).toBe('same');
  expect(press(2000)).toBe('force');
});
