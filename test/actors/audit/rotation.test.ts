/** Commands that read the log while the node deletes its oldest file. */
import { promises, rmSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import path from 'node:path';
import { afterAll, beforeEach, expect, test, vi } from 'vitest';
import { entryOf } from '#actors/audit/entry.ts';
import { openLogFile } from '#actors/audit/log-file.ts';
import { crypto } from '#native/crypto.ts';
import { keys } from '#test/kit/chain/chain-genesis.ts';
import { commandLine } from '#test/kit/node/command-line.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { deed, writeEntries } from './deeds.ts';

/** Runs `then` once, between the next listing of a folder and its result. */
const afterListing = (then: () => Promise<void>): void => {
  const { readdir } = promises;
  const spy = vi.spyOn(promises, 'readdir').mockImplementation(async (folder, options) => {
    const names = await readdir(folder, options);
    spy.mockRestore();
    syncBuiltinESMExports();
    await then();
    return names;
  });
  syncBuiltinESMExports();
};

const data = temporaryFolder('cybermesh-audit-');
const folder = path.join(data.path, 'audit');
afterAll(() => data.remove());

beforeEach(async () => {
  rmSync(folder, { recursive: true, force: true });
  const log = await openLogFile(folder, { fileBytesMax: 1, filesMax: 2 }, keys.detector, crypto);
  await writeEntries(log, 1, 3);
  afterListing(async () => {
    const { seq, hash } = (await log.surplus())!;
    const forgetting = deed({ who: 'audit', action: 'audit.forget', target: `1-${seq} ${hash}` });
    await log.append([entryOf(forgetting, 4, 'n1')]);
    await log.forget(seq);
    await log.close();
  });
});

test.for(['list', 'export'])('%s shows the entries that are left', async (command) => {
  const { code, out } = await commandLine('audit', command, data.path);
  expect([code, out.match(/policy \d/g)?.sort()]).toEqual([0, ['policy 2', 'policy 3']]);
});

test('verify checks the entries that are left', async () => {
  const { code, out } = await commandLine('audit', 'verify', data.path);
  expect([code, out]).toEqual([0, expect.stringMatching(/^3 entries are whole, 2 to 4/)]);
});
