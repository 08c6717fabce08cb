/** The audit log on a disk that is damaged or refuses, and with several things under way at once. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeEach, expect, test } from 'vitest';
import { hashOf } from '#actors/audit/entry.ts';
import { linesIn, segmentsIn } from '#actors/audit/log-file.ts';
import { crypto } from '#native/crypto.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { openLog, writeEntries } from './deeds.ts';

const made = temporaryFolder('cybermesh-audit-');
afterAll(() => made.remove());
let folder = '';
beforeEach(({ task }) => {
  folder = path.join(made.path, task.id);
});

const SMALL = { fileBytesMax: 4096, filesMax: 2 };

test('a damaged line in an old file does not keep the log from rotating', async ({
  onTestFinished,
}) => {
  const log = await openLog(folder, SMALL);
  onTestFinished(() => log.close());
  await writeEntries(log, 1, 20);
  const [oldest, next] = await segmentsIn(folder);
  writeFileSync(next!.file, readFileSync(next!.file).fill(0, 0, 16));
  const hash = hashOf((await linesIn(oldest!.file)).lines.at(-1)!, crypto);
  expect(await log.surplus()).toEqual({ seq: next!.firstSeq - 1, hash });
});
