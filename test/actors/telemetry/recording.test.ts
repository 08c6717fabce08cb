import { expect, test } from 'vitest';
import { config } from '#actors/telemetry/config.ts';
import { isRecording } from '#actors/telemetry/recording.ts';
import { logFolder } from '#test/kit/traffic/judged-log.ts';
import { telemetryReader } from '#test/kit/traffic/telemetry-reader.ts';

const is = (source: object, files: readonly { readonly isPipe: boolean }[] = []): boolean =>
  isRecording(config.parse({ source }).source, files);

test('files, and tables and logs that are read once, are recordings', () => {
  const [file, pipe] = [{ isPipe: false }, { isPipe: true }];
  expect(is({ kind: 'pcap', path: 'in' }, [file, file])).toBe(true);
  expect(is({ kind: 'flows', path: 'in.csv' }, [file])).toBe(true);
  expect(is({ kind: 'zeek', path: 'conn.log', follow: false })).toBe(true);
  expect(is({ kind: 'pcap', path: '-' }, [pipe])).toBe(false);
});

test('what goes on, or comes from a network, is none', () => {
  expect(is({ kind: 'eve', path: 'eve.json' })).toBe(false);
  expect(is({ kind: 'live', interface: 'lo' })).toBe(false);
  expect(is({ kind: 'netflow' })).toBe(false);
  expect(is({ kind: 'synthetic' })).toBe(false);
});

test.each([
  ['conn.log.gz', true],
  ['conn.log', false],
])('a compressed log is a recording although `follow` is on: %s', async (name, isRecorded) => {
  const folder = logFolder();
  const source = { kind: 'zeek', path: `${folder}/${name}` };
  const { adapter, messages } = await telemetryReader(folder, source);
  await adapter.commands.begin({});
  await adapter.close?.();
  expect(messages).toMatchObject([{ kind: 'began', isRecorded }]);
});
