/** Logs that the node sees only through a copy, which rsync replaces each time, or through a link. */
import { renameSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { config, type LogConfig } from '#actors/telemetry/config.ts';
import { follow, logOf } from '#actors/telemetry/logs/following.ts';
import { whileCopied } from '#actors/telemetry/logs/mirror.ts';
import { logReading } from '#actors/telemetry/logs/reading.ts';
import { pieceAfter, placeOf } from '#actors/telemetry/logs/rotation.ts';
import { logFolder } from '#test/kit/traffic/judged-log.ts';

/** The contents of files, by what their names add to that of the log. */
type Copies = { readonly [suffix: string]: string | Uint8Array | undefined };

/** One round of copies arrives each time that the reader waits. A file without content is still being copied. */
const mirrored = async (...rounds: Copies[]) => {
  const file = path.join(logFolder(), 'eve.json');
  const source = config.parse({ source: { kind: 'eve', path: file } }).source as LogConfig;
  const seen: unknown[] = [];
  const say = (level: string, text: string) => void (level === 'warn' && seen.push(text));
  const { signal } = new AbortController();
  const how = {
    source,
    report: { emit: () => {}, log: say },
    signal,
    everyMs: 0,
    now: Date.now,
  };
  const log = logOf(how, file, undefined);
  for await (const news of follow(log, how)) {
    if (news.kind === 'lines') {
      for (const { text, end } of news.lines) {
        seen.push(text);
        log.end = end;
      }
    } else if (news.kind === 'fileEnd') seen.push('end');
    else if (news.kind === 'quiet' && rounds.length === 0) break;
    else {
      for (const [suffix, content] of Object.entries(rounds.shift() ?? {})) {
        const temporary = path.join(path.dirname(file), `.eve.json${suffix}.Ab12Cd`);
        writeFileSync(temporary, content ?? '');
        if (content !== undefined) renameSync(temporary, file + suffix);
      }
    }
  }
  return seen;
};

test('a line that one copy cuts is read whole from the next', async () => {
  expect(await mirrored({ '': 'a\nb' }, { '': 'a\nbb' }, { '': 'a\nbbb\n' })).toEqual(['a', 'bbb']);
});

test.each<[string, Copies[]]>([
  ['with the new log', [{ '': 'd\n', '.1': 'a\nb\nc\n' }]],
  ['slowly', [{ '': 'd\n', '.1': undefined }, {}, {}, {}, {}, {}, { '.1': 'a\nb\nc\n' }]],
  ['compressed', [{ '': 'd\n' }, { '.1.gz': gzipSync('a\nb\nc\n') }]],
])('the end of a log is read from its rotated copy, which arrives %s', async (_, rounds) => {
  expect(await mirrored({ '': 'a\n' }, ...rounds)).toEqual(['a', 'b', 'c', 'end', 'd']);
});

test('a rotated file is awaited although the last copy of the log was empty', async () => {
  const seen = await mirrored({ '': '' }, { '': 'b\n' }, {}, { '.1': 'a\n' });
  expect(seen.filter((one) => one !== 'end')).toEqual(['a', 'b']);
});

test('a temporary file that rsync has left behind is not waited for', async () => {
  const folder = logFolder();
  const left = path.join(folder, '.eve.json.1.Ab12Cd');
  writeFileSync(left, '');
  utimesSync(left, 0, 0);
  let polls = 0;
  for await (const _ of whileCopied(path.join(folder, 'eve.json'), new AbortController().signal))
    expect(++polls).toBeLessThanOrEqual(4);
});

test('a mirror without the rotated files is warned of', async () => {
  const seen = await mirrored({ '': 'a\n' }, { '': 'a\nb\n' }, { '': 'd\n' });
  expect(seen).toEqual(['a', 'b', expect.stringContaining('no longer beside it'), 'd']);
});

test('a log that is deleted and begun anew is no mirror', async () => {
  expect(await mirrored({ '': 'a\nb' }, { '': 'd\n' })).toEqual(['a', 'b', 'end', 'd']);
});

test('the rotated files of a link are found beside its target, also before the next log exists', async () => {
  const [link, target] = [path.join(logFolder(), 'dns.log'), path.join(logFolder(), '0.log')];
  symlinkSync(path.relative(path.dirname(link), target), link);
  writeFileSync(`${target}.20270101-183000`, 'a\nb\n');
  const found = { isLost: false, piece: { offset: 2, file: { name: '0.log.20270101-183000' } } };
  expect(await pieceAfter(link, placeOf(Buffer.from('a\n'), 2))).toMatchObject(found);
  writeFileSync(target, 'c\n');
  expect(await pieceAfter(link, placeOf(Buffer.from('a\n'), 2))).toMatchObject(found);
});

test.each(['dns1_2027010#.log', '2027-01-0#-dns1.log', 'dns1-2027-01-01-0#:00.log'])(
  'a link that has moved on to a later %s is resumed in the files before it',
  async (pattern) => {
    const folder = logFolder();
    const named = (day: number) => pattern.replace('#', String(day));
    const write = (name: string, content: string | Uint8Array, atS: number) => {
      writeFileSync(path.join(folder, name), content);
      utimesSync(path.join(folder, name), atS, atS);
    };
    write(`${named(1)}.gz`, gzipSync('1\nrest\n'), 1);
    // The fourth file has been begun before the link is moved to it.
    for (const day of [2, 3, 4]) write(named(day), `${day}\n`, day);
    write(named(2).replace('dns1', 'dns2'), 'another server\n', 2.5);
    const link = path.join(folder, 'latest.log');
    symlinkSync(named(3), link);
    const after = async (head: string, isDone: boolean) =>
      (await pieceAfter(link, placeOf(Buffer.from(head), 2, isDone))).piece?.file.name;
    expect(await after('1\n', false)).toBe(`${named(1)}.gz`);
    expect(await after('1\n', true)).toBe(named(2));
    expect(await after('2\n', true)).toBe('latest.log');
  },
);

test('a Suricata that writes one log for each thread is named', async () => {
  const folder = logFolder();
  writeFileSync(path.join(folder, 'eve.1.json'), '');
  const settings = config.parse({ source: { kind: 'eve', path: path.join(folder, 'eve.json') } });
  const { promise, resolve } = Promise.withResolvers<string>();
  const report = { emit: () => {}, log: (_: string, text: string) => resolve(text) };
  const reading = logReading(settings.source as LogConfig, { rows: 0 }, settings, report, Date.now);
  void reading.next();
  expect(await promise.finally(reading.close)).toContain('threaded: no');
});
