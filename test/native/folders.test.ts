/** Making a folder together with those above it. */
import { statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { makeFolder, makeFolderAsync } from '#native/folders.ts';
import { listenForOwner } from '#runtime/control/owner-socket.ts';
import { startSystem } from '#runtime/library.ts';
import { canMount, NEEDS_ROOT, smallDisk } from '#test/kit/machine/small-disk.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { fixture } from '../runtime/driver.ts';

test.each([
  ['at once', async (folder: string) => makeFolder(folder)],
  ['in the background', makeFolderAsync],
])('folders that are made %s are private, and the topmost new one is returned', async (_, make) => {
  const { path, remove } = temporaryFolder('cybermesh-folders-');
  onTestFinished(remove);
  const deep = join(path, 'a', 'b', 'c');
  expect([await make(deep), await make(deep)]).toEqual([join(path, 'a'), undefined]);
  expect(statSync(deep).mode & 0o777).toBe(0o700);
  writeFileSync(join(path, 'file'), '');
  await expect(make(join(path, 'file'))).rejects.toThrow('EEXIST');
});

test.skipIf(!canMount)(`a read-only disk is named as the cause ${NEEDS_ROOT}`, async () => {
  const disk = smallDisk(1 << 20);
  onTestFinished(disk.remove);
  disk.readOnly(true);
  const dataDir = join(disk.path, 'data');
  const children = [{ name: 'brief', module: fixture('brief') }];
  await expect
    .soft(startSystem({ dataDir, spares: 0, children }, () => {}))
    .rejects.toThrow('EROFS');
  await expect(listenForOwner(createServer(), join(dataDir, 'socket'))).rejects.toThrow('EROFS');
});
