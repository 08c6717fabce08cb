/** Logs that go on under a new name, for which a `*` stands. */

import fs, { appendFileSync, utimesSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, onTestFinished, test, vi } from 'vitest';
import { config, type LogConfig } from '#actors/telemetry/config.ts';
import { follow, logOf } from '#actors/telemetry/logs/following.ts';
import { logReading } from '#actors/telemetry/logs/reading.ts';
import { type LogPlace, logFault, placeOf } from '#actors/telemetry/logs/rotation.ts';
import { until } from '#test/kit/actors/system.ts';
import { logFolder } from '#test/kit/traffic/judged-log.ts';

type Files = { readonly [name: string]: string };

/** The lines and warnings up to the line `last`. Each of `later` is appended when the reader waits. */
const linesOf = async (
  name: string,
  from: LogPlace | undefined,
  first: Files,
  ...later: Files[]
) => {
  const folder = logFolder();
  for (const [k, [one, text]] of Object.entries(first).entries()) {
    writeFileSync(path.join(folder, one), one.endsWith('.gz') ? gzipSync(text) : text);
    // The times are in reverse order, as they may be after copying.
    utimesSync(path.join(folder, one), 100 - k, 100 - k);
  }
  const source = config.parse({ source: { kind: 'dns', path: path.join(folder, name) } })
    .source as LogConfig;
  const seen: unknown[] = [];
  const say = (level: string, text: string) => void (level === 'warn' && seen.push(text));
  const { signal } = new AbortController();
  const how = { source, report: { emit: () => {}, log: say }, signal, everyMs: 5, now: Date.now };
  const log = logOf(how, source.path, from);
  for await (const news of follow(log, how)) {
    if (news.kind === 'lines') {
      for (const { text, end } of news.lines) {
        if (text === 'last') return seen;
        seen.push(text);
        log.end = end;
      }
    } else if (news.kind !== 'fileEnd') {
      for (const [one, text] of Object.entries(later.shift() ?? {}))
        appendFileSync(path.join(folder, one), text);
    }
  }
  throw new Error('the log has ended');
};

const AFTER_A = placeOf(Buffer.from('a\n'), 2);

test('a first start begins with the newest file, and reads each to its end before the next', async () => {
  const seen = await linesOf(
    'eve-*.json',
    undefined,
    { 'eve-2026-12-30.json': 'old\n', 'eve-2026-12-31.json': 'a\n', 'eve-eth1.json': 'other\n' },
    { 'eve-2027-01-01.json': '' },
    { 'eve-2026-12-31.json': 'b\n', 'eve-2027-01-01.json': 'c\n', 'eve-2027-01-02.json': 'last\n' },
  );
  expect(seen).toEqual(['a', 'b', 'c']);
});

test("a restart goes on through a container's rotations and restarts", async () => {
  const seen = await linesOf('*.log', AFTER_A, {
    '8.log': 'old\n',
    '9.log.20270101-100000.gz': 'a\nb\n',
    '9.log.20270101-110000': 'c\n',
    '9.log.20270101-110000.gz': 'unfinished copy\n',
    '9.log': 'd\n',
    '10.log.20270101-120000': 'e\n',
    '10.log': 'last\n',
  });
  expect(seen).toEqual(['b', 'c', 'd', 'e']);
});

test('a series whose newest file has been compressed goes on with the next one', async () => {
  const first = { 'dns.1798761600.gz': 'a\nb\n' };
  expect(await linesOf('dns.*', AFTER_A, first, { 'dns.1798848000': 'last\n' })).toEqual(['b']);
});

test('an empty newest file does not hide the one before it', async () => {
  const later = { '1.log': 'b\nlast\n', '2.log': '' };
  expect(await linesOf('*.log', undefined, { '0.log': 'a\n' }, later)).toEqual(['a', 'b']);
});

test('all files that appear while the reader waits for the first are read', async () => {
  const later = { '0.log': 'a\n', '1.log': 'last\n' };
  expect(await linesOf('*.log', undefined, {}, later)).toEqual(['a']);
});

test('the folder of a missing series is not listed at each poll', async () => {
  const [listing, clock] = [vi.spyOn(fs, 'readdirSync'), vi.spyOn(performance, 'now')];
  clock.mockReturnValue(0);
  syncBuiltinESMExports();
  const settings = config.parse({ source: { kind: 'dns', path: path.join(logFolder(), '*.log') } });
  const report = { emit: () => {}, log: () => {} };
  // Each poll reads this clock.
  const now = vi.fn(Date.now);
  const reading = logReading(settings.source as LogConfig, { rows: 0 }, settings, report, now);
  onTestFinished(() => {
    reading.close();
    for (const spy of [listing, clock]) spy.mockRestore();
    syncBuiltinESMExports();
  });
  void reading.next();
  await until(() => now.mock.calls.length >= 5);
  expect(listing).toHaveBeenCalled();
  listing.mockClear();
  now.mockClear();
  await until(() => now.mock.calls.length >= 5);
  expect(listing).not.toHaveBeenCalled();
});

test('the files of threads are no series', async () => {
  const later = { 'eve.2027-01-01-10:00.json': 'last\n' };
  expect(await linesOf('eve.*.json', undefined, { 'eve.1.json': 'a\n' }, later)).toEqual([]);
});

test('a * that cannot work is refused with its cause', () => {
  const fault = (name: string, follow: boolean) =>
    logFault({ path: path.join(logFolder(), name), follow });
  expect(fault('*/0.log', true)).toContain('only the name of the file');
  expect(fault('*.log', false)).toContain('follow: true');
  expect(fault('conn.*.log.gz', true)).toContain('without .gz');
  expect(fault('*.log', true)).toBeUndefined();
});
