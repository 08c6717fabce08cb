/** The `panic` command, as a script uses it. */
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { commandLine } from '#test/kit/node/command-line.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';

test('with -o json standard output is one document, whether the brake is engaged, released or fails', async () => {
  const folder = temporaryFolder();
  onTestFinished(folder.remove);
  const dataDir = path.join(folder.path, 'data');
  const panic = async (...more: string[]) => {
    const words = ['config/local.yaml', '--data', dataDir, ...more, '-o', 'json'];
    const { code, out, err } = await commandLine('panic', ...words);
    return { code, document: JSON.parse(out), err };
  };
  expect(await panic()).toMatchObject({
    code: 1,
    document: { ok: false, panic: null, error: expect.stringContaining('no data folder') },
  });
  mkdirSync(dataDir);
  expect(await panic('--reason', 'lockout')).toMatchObject({
    code: 0,
    document: { ok: true, panic: { reason: 'lockout' }, reached: false },
    err: expect.stringContaining('noop by this file'),
  });
  expect((await panic('--end')).document).toEqual({ ok: true, panic: null, reached: false });
});
