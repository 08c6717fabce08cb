/** The audit log on file systems that refuse to sync a folder. */
import { type FileHandle, open } from 'node:fs/promises';
import path from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { segmentsIn } from '#actors/audit/log-file.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { linesIn, openLog, writeEntries } from './deeds.ts';

test('a file system that cannot sync folders still takes entries, unlike one that fails to', async () => {
  const made = temporaryFolder('cybermesh-audit-');
  onTestFinished(made.remove);
  const any = await open(made.path);
  const sync = vi.spyOn(Object.getPrototypeOf(any) as FileHandle, 'sync');
  onTestFinished(() => sync.mockRestore());
  await any.close();
  const folder = path.join(made.path, 'log');
  const log = await openLog(folder);
  onTestFinished(() => log.close());
  const refuse = (code: string) => sync.mockRejectedValue(Object.assign(new Error(code), { code }));
  refuse('EIO');
  await expect(writeEntries(log, 1, 1)).rejects.toThrow('EIO');
  refuse('EINVAL');
  await writeEntries(log, 1, 2);
  const [segment] = await segmentsIn(folder);
  expect(await linesIn(segment!.file)).toHaveLength(2);
});
