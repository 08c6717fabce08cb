/** What a node finds on its disk after a power failure, which unlike `kill -9` loses all that was not synced. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import { changeAccounts } from '#actors/api/accounts/file.ts';
import { heldIn, hold } from '#actors/audit/held.ts';
import { signedLine } from '#actors/audit/signed-line.ts';
import { layNewDatabase, pgliteVersion } from '#actors/persistence/new-database.ts';
import { commands } from '#actors/replica/cli.ts';
import { crypto, keyPairFromSeed } from '#native/crypto.ts';
import { hex } from '#proto/bytes.ts';
import type { CliIo } from '#runtime/cli/command.ts';
import { freshFolder } from '#test/kit/chain/executor-host.ts';
import { sqlAdapter, sqlChain } from '#test/kit/chain/sql-chain.ts';
import {
  canFailDisk,
  type FailingDisk,
  failingDisk,
  NEEDS_LOOP_DISK,
} from '#test/kit/machine/failing-disk.ts';

const diskOf = (mebibytes: number): FailingDisk => {
  const disk = failingDisk(mebibytes << 20);
  onTestFinished(disk.remove);
  return disk;
};

/** Any sync commits the journal, and with it the names of all new files, but not their content. A running node syncs all the time. */
const commitJournal = (disk: FailingDisk): void =>
  writeFileSync(path.join(disk.path, 'vote'), 'yes', { flush: true });

describe.skipIf(!canFailDisk)(`after a power failure ${NEEDS_LOOP_DISK}`, () => {
  test('a new embedded database is whole', async () => {
    const [disk, cache] = [diskOf(4), freshFolder()];
    const kept = path.join(cache, `database-${pgliteVersion()}`, 'base');
    mkdirSync(kept, { recursive: true });
    writeFileSync(path.join(kept, '1'), 'rows');
    await layNewDatabase(path.join(disk.path, 'pglite'), new AbortController().signal, cache);
    commitJournal(disk);
    const read = (folder: string) => readFileSync(path.join(folder, 'pglite/base/1'), 'utf8');
    expect(disk.afterPowerFailure(read)).toBe('rows');
  });

  test('the embedded database has what it has committed', async () => {
    const [disk, rebooted, chain] = [diskOf(96), freshFolder(), await sqlChain()];
    onTestFinished(() => chain.host.close());
    const before = await sqlAdapter('embedded', {}, disk.path);
    await before.commands.open(null);
    execFileSync('sync', ['--file-system', disk.path]);
    await before.commands.project(chain.read(1));
    disk.afterPowerFailure((folder) => cpSync(folder, rebooted, { recursive: true }));
    await before.close?.();
    const after = await sqlAdapter('embedded', {}, rebooted);
    await after.commands.open(null);
    await after.close?.();
    expect(after.mailbox).toMatchObject([{ kind: 'opened', height: 4 }]);
  });

  test('the page of the dashboard that was just built has no empty file', () => {
    const disk = diskOf(8);
    const maker = fileURLToPath(import.meta.resolve('#runtime/bundle/page-making.ts'));
    execFileSync(process.execPath, [maker, path.join(disk.path, 'pages/built')]);
    commitJournal(disk);
    const emptyIn = (folder: string): string[] =>
      readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter(
        (name) => statSync(path.join(folder, name)).size === 0,
      );
    expect(disk.afterPowerFailure((top) => emptyIn(path.join(top, 'pages/built')))).toEqual([]);
  });

  test('the accounts that were just changed can be changed again', () => {
    const disk = diskOf(4);
    const change = (folder: string) => changeAccounts(path.join(folder, 'accounts'), (now) => now);
    change(disk.path);
    expect(() => disk.afterPowerFailure(change)).not.toThrow();
  });

  test('a genesis whose hash has been printed is whole', async () => {
    const disk = diskOf(4);
    const fileIn = (folder: string): string => path.join(folder, 'genesis.json');
    const validator = `v1=${hex(keyPairFromSeed(new Uint8Array(32)).publicKey)}`;
    const args = ['--chain', 'lab', '--validator', validator, '--out', fileIn(disk.path)];
    const io: Partial<CliIo> = { out: () => undefined };
    expect(await commands.genesis!.run(args, io as CliIo)).toBe(0);
    commitJournal(disk);
    const read = (folder: string): string => readFileSync(fileIn(folder), 'utf8');
    expect(disk.afterPowerFailure(read)).toBe(read(disk.path));
  });

  test("the head of another node's audit log is still held, because the bus does not deliver it again", () => {
    const disk = diskOf(4);
    const head = { node: 'v2', seq: 1, hash: '0'.repeat(64), at: new Date(0).toISOString() };
    const line = signedLine('audit.head.v1', head, keyPairFromSeed(new Uint8Array(32)));
    hold(disk.path, [line], () => true, crypto);
    expect(disk.afterPowerFailure((folder) => heldIn(folder, crypto))).toMatchObject([head]);
  });
});
