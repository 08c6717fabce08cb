/** What logrotate leaves in a folder, also while it is still at work: each line of the log is read once. */
import { execFileSync } from 'node:child_process';
import fs, {
  appendFileSync,
  chmodSync,
  renameSync,
  rmSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, onTestFinished, test, vi } from 'vitest';
import { config, type LogConfig } from '#actors/telemetry/config.ts';
import { follow, logOf } from '#actors/telemetry/logs/following.ts';
import { type LogPlace, pieceAfter, placeOf } from '#actors/telemetry/logs/rotation.ts';
import { until } from '#test/kit/actors/system.ts';
import { isRoot } from '#test/kit/machine/namespaces.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';
import { shortOfFiles } from '#test/kit/machine/shortage.ts';
import { logFolder } from '#test/kit/traffic/judged-log.ts';

type Files = { readonly [name: string]: string | Uint8Array };

/** Each file is a minute newer than the one before, and the last one is the log. */
const written = (files: Files, folder = logFolder()): string =>
  Object.entries(files).reduce((_, [name, content], minute) => {
    const file = path.join(folder, name);
    writeFileSync(file, content);
    utimesSync(file, 60 * minute, 60 * minute);
    return file;
  }, '');

/** A reader that goes round in circles is stopped after so many files. */
const FILES_MAX = 8;

/** A run that reads on behind `from` until it would have to wait. Before that, each wait is filled by one of `meanwhile`. */
const readOn = async (
  file: string,
  from: LogPlace | undefined,
  warnings: string[] = [],
  meanwhile: (() => void)[] = [],
) => {
  const source = config.parse({ source: { kind: 'eve', path: file } }).source as LogConfig;
  const say = (level: string, text: string) => void (level === 'warn' && warnings.push(text));
  const { signal } = new AbortController();
  const report = { emit: () => undefined, log: say };
  const how = { source, report, signal, everyMs: 0, now: Date.now };
  const log = logOf(how, file, from);
  const lines: unknown[] = [];
  let files = 0;
  let last = '';
  for await (const news of follow(log, how)) {
    last = news.kind;
    const change = news.kind === 'quiet' ? meanwhile.shift() : undefined;
    change?.();
    if (news.kind === 'stalled' || change !== undefined) continue;
    if (news.kind !== 'lines' && (news.kind !== 'fileEnd' || ++files > FILES_MAX)) break;
    for (const { text, end } of news.kind === 'lines' ? news.lines : []) {
      lines.push(text);
      log.end = end;
    }
  }
  return { lines, warnings, files, last, place: log.placeAt(log.end) };
};

const BEHIND_A = placeOf(Buffer.from('a\n'), 2);

test.each([
  ['is being compressed', 'eve.json.1.gz', gzipSync('a\nb\n').subarray(0, -4)],
  ['has just begun to be compressed', 'eve.json.1.gz', gzipSync('a')],
  ['has been copied', 'eve.json.1-20231114', 'a\nb\n'],
])('a rotated file that %s is read once', async (_, name, content) => {
  const log = written({ 'eve.json.1': 'a\nb\n', [name]: content, 'eve.json': 'c\n' });
  expect(await readOn(log, BEHIND_A)).toMatchObject({ lines: ['b', 'c'], warnings: [] });
});

test.each([
  ['eve.json.2', ''],
  ['eve.json.2.gz', gzipSync('')],
])('the files behind an empty %s are read', async (name, content) => {
  const files = { 'eve.json.3': 'a\n', [name]: content, 'eve.json.1': 'b\n', 'eve.json': 'c\n' };
  expect(await readOn(written(files), BEHIND_A)).toMatchObject({ lines: ['b', 'c'] });
});

test('a log that was empty when a run stopped is read, though it has been rotated since', async () => {
  const log = written({ 'eve.json.1': 'a\n', 'eve.json': '' });
  const { place } = await readOn(log, BEHIND_A);
  const folder = path.dirname(log);
  written({ 'eve.json.2': 'a\n', 'eve.json.1': 'b\n', 'eve.json': 'c\n' }, folder);
  expect(await readOn(log, place)).toMatchObject({ lines: ['b', 'c'] });
});

test('a log that is filled, copied and truncated between two looks at it is read', async () => {
  const log = written({ 'eve.json.1.gz': gzipSync('a\n'), 'eve.json': '' });
  const rotate = (): void => {
    rmSync(`${log}.1.gz`);
    const files = { 'eve.json.2.gz': gzipSync('a\n'), 'eve.json.1': 'b\n', 'eve.json': 'c\n' };
    written(files, path.dirname(log));
  };
  expect((await readOn(log, BEHIND_A, [], [rotate])).lines).toEqual(['b', 'c']);
});

test.each<[string, Files]>([
  ['no rotated files', {}],
  ['older rotated files', { 'eve.json.9': 'older\n', 'eve.json.8.gz': gzipSync('old\n') }],
])(
  'the first lines ever are read if they are copied and truncated between two looks: %s',
  async (_, older) => {
    const log = written({ ...older, 'eve.json': '' });
    const files = { ...older, 'eve.json': 'b\n', 'eve.json.1': 'a\n' };
    const run = await readOn(log, undefined, [], [() => written(files, path.dirname(log))]);
    expect(run).toMatchObject({ lines: ['a', 'b'], warnings: [] });
  },
);

test('a log that is renamed while it is empty is followed, since its writer goes on', async () => {
  const log = written({ 'eve.json.2.gz': gzipSync('a\n'), 'eve.json': '' });
  const rotate = (): void => {
    renameSync(log, `${log}.1`);
    writeFileSync(log, '');
  };
  const write = (): void => appendFileSync(`${log}.1`, 'b\n');
  expect((await readOn(log, BEHIND_A, [], [rotate, write])).lines).toEqual(['b']);
});

test('after an outage that has outlasted the file in which reading stopped, the newer files are read, and no older one', async () => {
  const log = written({ 'eve.json.9': 'old\n', 'eve.json': 'a\n' });
  const { place } = await readOn(log, undefined);
  const later = { 'eve.json.3': 'a\nb\n', 'eve.json.2.gz': gzipSync('c\n'), 'eve.json.1': 'd\n' };
  written({ 'eve.json.9': 'old\n', ...later, 'eve.json': 'e\n' }, path.dirname(log));
  rmSync(`${log}.3`);
  expect(await readOn(log, place)).toMatchObject({
    lines: ['c', 'd', 'e'],
    warnings: [expect.stringContaining('no longer beside it')],
  });
});

test('a log that has lost its end in a power cut is not read again from its beginning', async () => {
  const kept = 'analysed\n'.repeat(200);
  const log = written({ 'eve.json': `${kept}analysed, but not on the disk yet\n` });
  const { place } = await readOn(log, undefined);
  truncateSync(log, kept.length);
  const after = await readOn(log, place);
  expect([after.lines.length, after.warnings]).toEqual([0, [expect.stringContaining('shorter')]]);
  written({ 'eve.json': `${kept}new\n` }, path.dirname(log));
  expect(await readOn(log, after.place)).toMatchObject({ lines: ['new'], warnings: [] });
});

test('a shorter log that begins with the same zeros is another one', async () => {
  const log = written({ 'eve.json': `${'\0'.repeat(4_000)}a\n` });
  const { place } = await readOn(log, undefined);
  written({ 'eve.json': `${'\0'.repeat(2_000)}b\n` }, path.dirname(log));
  expect((await readOn(log, place)).lines).toEqual(['b']);
});

test.skipIf(!hasPrograms('xz'))('files that were rotated with xz are read (needs xz)', async () => {
  const xz = (input: string): Uint8Array => execFileSync('xz', ['-0'], { input });
  const files = { 'eve.json.2.xz': xz('a\nb\n'), 'eve.json.1.xz': xz('c\n'), 'eve.json': 'd\n' };
  const run = await readOn(written(files), BEHIND_A);
  expect(run).toMatchObject({ lines: ['b', 'c', 'd'], warnings: [] });
});

test.each([
  ['10.0.0.1.log', '10.0.0.11.log'],
  ['eve-eth0.json', 'eve-eth1.json'],
  ['eve.1.json', 'eve.2.json.1'],
])('%s has no rotated file in %s', async (name, other) => {
  const log = written({ [`${name}.1`]: 'a\n', [other]: 'other\n', [name]: 'b\n' });
  expect(await readOn(log, BEHIND_A)).toMatchObject({ lines: ['b'], warnings: [] });
});

test('a log whose folder is gone, as that of a Zeek that has stopped, is waited for', async () => {
  const run = await readOn(path.join(logFolder(), 'current', 'conn.log'), BEHIND_A);
  expect(run).toMatchObject({ lines: [], place: BEHIND_A });
});

test('a file that is compressed after its successor has ended, as by the kubelet, keeps its turn', async () => {
  const log = written({
    '0.log.20231114-120000': 'c\n',
    '0.log.20231114-110000.gz': gzipSync('a\nb\n'),
    '0.log': 'd\n',
  });
  expect.soft((await readOn(log, placeOf(Buffer.from('c\n'), 2, true))).lines).toEqual(['d']);
  expect((await readOn(log, BEHIND_A)).lines).toEqual(['b', 'c', 'd']);
});

test('the successor of a file that the kubelet has compressed and then deleted is read', async () => {
  const gone = '0.log.20231114-110000.gz';
  const log = written({
    '0.log.20231114-120000': 'c\n',
    [gone]: gzipSync('a\nb\n'),
    '0.log': 'd\n',
  });
  const { piece } = await pieceAfter(log, BEHIND_A);
  rmSync(path.join(path.dirname(log), gone));
  const run = await readOn(log, { ...BEHIND_A, modifiedMs: piece?.file.modifiedMs });
  expect(run).toMatchObject({
    lines: ['c', 'd'],
    warnings: [expect.stringContaining('no longer')],
  });
});

test('a file from before the first run is not read because the kubelet has compressed it since', async () => {
  const old = '0.log.20231114-110000';
  const log = written({ [old]: 'old\n', '0.log': '' });
  const { place } = await readOn(log, undefined);
  rmSync(path.join(path.dirname(log), old));
  const later = {
    '0.log.20231114-120000': 'a\n',
    '0.log': 'b\n',
    [`${old}.gz`]: gzipSync('old\n'),
  };
  written(later, path.dirname(log));
  expect(await readOn(log, place)).toMatchObject({ lines: ['a', 'b'], warnings: [] });
});

test('a file that was rotated while the clock was ahead is not read again after later rotations', async () => {
  const files = { 'eve.json.3': 'old\n', 'eve.json.2': 'a\n', 'eve.json.1': 'b\n' };
  const log = written({ ...files, 'eve.json': 'c\n' });
  const tomorrow = new Date(Date.now() + 86_400_000);
  utimesSync(`${log}.3`, tomorrow, tomorrow);
  expect((await readOn(log, BEHIND_A)).lines).toEqual(['b', 'c']);
});

test.each([2, 2 << 20])(
  'the %i zeros that truncation leaves under a writer that does not append are no part of a line',
  async (bytes) => {
    const log = written({ 'eve.json.1': 'a\n', 'eve.json': `${'\0'.repeat(bytes)}b\nc\n` });
    const { lines, place } = await readOn(log, BEHIND_A);
    expect([lines, place?.offset]).toEqual([['b', 'c'], bytes + 4]);
  },
);

/** Root may read every file, so it takes the rights of another user meanwhile. */
const withoutRightTo = async <T>(file: string, act: () => Promise<T>): Promise<T> => {
  chmodSync(path.dirname(file), 0o755);
  chmodSync(file, 0);
  if (isRoot) process.seteuid?.(65_534);
  try {
    return await act();
  } finally {
    if (isRoot) process.seteuid?.(0);
  }
};

test('an old rotated file that this user may not read does not stop the log', async () => {
  const log = written({ 'eve.json.9.gz': gzipSync('old\n'), 'eve.json': 'b\n' });
  const done = placeOf(Buffer.from('a\n'), 2, true, 30_000);
  const run = await withoutRightTo(`${log}.9.gz`, () => readOn(log, done));
  expect(run).toMatchObject({ lines: ['b'], warnings: [] });
});

test('a newer one is named, and the others are read', async () => {
  const files = { 'eve.json.3': 'a\n', 'eve.json.2': 'b\n', 'eve.json.1': 'c\n' };
  const log = written({ ...files, 'eve.json': 'd\n' });
  expect(await withoutRightTo(`${log}.2`, () => readOn(log, BEHIND_A))).toMatchObject({
    lines: ['c', 'd'],
    warnings: [expect.stringMatching(/eve.json.2 is skipped: give this user the right/)],
  });
});

const ROTATED = { 'eve.json.2': 'a\nb\n', 'eve.json.1': 'c\n', 'eve.json': 'd\n' };

test('a log waits for a free file descriptor, and says so once', async () => {
  const log = written(ROTATED);
  const warnings: string[] = [];
  const { run } = await shortOfFiles(`${log}.1`, async () => {
    const run = readOn(log, BEHIND_A, warnings);
    await Promise.race([run, until(() => warnings[0])]);
    return { run };
  });
  expect(await run).toMatchObject({
    lines: ['b', 'c', 'd'],
    warnings: [expect.stringMatching(/EMFILE.*waits/)],
  });
});

/** Makes the next calls of streams fail. */
const failing = (call: 'open' | 'read', code: string, times: number): void => {
  const spy = vi.spyOn(fs, call as 'close');
  onTestFinished(() => spy.mockRestore());
  const fault = Object.assign(new Error(code), { code });
  for (let k = 0; k < times; k++) {
    spy.mockImplementationOnce((...given) => void setImmediate(given.at(-1) as never, fault));
  }
};

test.each([
  ['open', 'EMFILE', 3],
  ['read', 'EIO', 1],
  ['read', 'ESTALE', 1],
] as const)(
  'no line of a rotated file is lost if %s fails with %s for a moment',
  async (call, code, times) => {
    const log = written(ROTATED);
    failing(call, code, times);
    expect((await readOn(log, BEHIND_A)).lines).toEqual(['b', 'c', 'd']);
  },
);

test('a rotated file that fails again at the same place does not hold up the others', async () => {
  const log = written(ROTATED);
  failing('read', 'EIO', 2);
  expect((await readOn(log, BEHIND_A)).lines).toEqual(['c', 'd']);
});

test('a file whose beginning must be streamed is not taken for empty if it does not open', async () => {
  const damaged = gzipSync('c\n');
  damaged.fill(0, damaged.length - 8);
  const log = written({ 'eve.json.2': 'a\n', 'eve.json.1.gz': damaged, 'eve.json': 'd\n' });
  failing('open', 'EMFILE', 1);
  expect((await readOn(log, placeOf(Buffer.from('a\n'), 2, true))).lines).toEqual(['c', 'd']);
});

test.each<[string, Files]>([
  ['missing', {}],
  ['empty', { 'eve.json': '' }],
])('a renamed file is followed while the log is %s, since its writer goes on', async (_, rest) => {
  const folder = path.dirname(written({ 'eve.json.1': 'a\nb\nhal', ...rest }));
  const log = path.join(folder, 'eve.json');
  const first = await readOn(log, BEHIND_A);
  appendFileSync(`${log}.1`, 'f\nc\n');
  writeFileSync(log, 'd\n');
  const second = await readOn(log, first.place);
  expect([...first.lines, ...second.lines]).toEqual(['b', 'half', 'c', 'd']);
});

test('a copy that lacks the last lines read before the truncation is left at once, although the log is still empty', async () => {
  const log = written({ 'eve.json.1': 'a\n', 'eve.json': '' });
  expect(await readOn(log, { ...BEHIND_A, offset: 4 })).toMatchObject({ files: 1, last: 'quiet' });
});

test.each<[string, Files]>([
  ['missing', {}],
  ['quiet', { 'eve.json': '' }],
])('while a renamed file is followed, a log that is %s is reported so', async (last, rest) => {
  const folder = path.dirname(written({ 'eve.json.1': 'a\n', ...rest }));
  expect(await readOn(path.join(folder, 'eve.json'), BEHIND_A)).toMatchObject({ last });
});
