import { appendFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import listTask from '#actors/audit/list-task.ts';
import { openLogFile, segmentsIn } from '#actors/audit/log-file.ts';
import { crypto } from '#native/crypto.ts';
import { keys } from '#test/kit/chain/chain-genesis.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { writeEntries } from './deeds.ts';

test('pages show each entry once, across files and past damaged lines', async () => {
  const { path: folder, remove } = temporaryFolder();
  onTestFinished(remove);
  const log = await openLogFile(
    folder,
    { fileBytesMax: 2000, filesMax: 100 },
    keys.detector,
    crypto,
  );
  await writeEntries(log, 1, 11);
  await log.close();
  const files = await segmentsIn(folder);
  expect(files.length).toBeGreaterThan(2);
  appendFileSync(files[1]!.file, 'no JSON\n{"seq":5}\n');
  const page = async (before: number): Promise<number[]> =>
    (await listTask({ folder, before, limit: 3 })).map(({ seq }) => seq);
  expect(await Promise.all([0, 9, 6, 3, 1].map(page))).toEqual([
    [11, 10, 9],
    [8, 7, 6],
    [5, 4, 3],
    [2, 1],
    [],
  ]);
});
