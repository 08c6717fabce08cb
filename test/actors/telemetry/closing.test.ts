/** The io adapter leaves nothing open when it fails. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { expect, test, vi } from 'vitest';
import { config } from '#actors/telemetry/config.ts';
import type { Self } from '#actors/telemetry/core.ts';
import { io } from '#actors/telemetry/io.ts';
import type { IoPort } from '#runtime/actor.ts';
import { logFolder } from '#test/kit/traffic/judged-log.ts';
import { telemetryReader } from '#test/kit/traffic/telemetry-reader.ts';

const isStoreOpen = (folder: string): boolean => existsSync(path.join(folder, 'position.db-wal'));

test('a source that cannot be opened leaves no store open', async () => {
  const dataDir = logFolder();
  const settings = config.parse({ source: { kind: 'none' } });
  Object.assign(settings.source, { kind: 'unknown' });
  await expect(io(settings, { dataDir } as IoPort<Self>)).rejects.toThrow('unknown');
  expect(isStoreOpen(dataDir)).toBe(false);
});

test('the store is closed even if the last save fails', async () => {
  const [folder, now] = [logFolder(), vi.fn(Date.now)];
  const source = { kind: 'zeek', path: path.join(folder, 'conn.log') };
  const { adapter } = await telemetryReader(folder, source, undefined, now);
  await adapter.commands.begin({});
  expect(isStoreOpen(folder)).toBe(true);
  now.mockImplementation(() => expect.fail('no position'));
  await expect(adapter.close?.()).rejects.toThrow('no position');
  expect(isStoreOpen(folder)).toBe(false);
});
