/** The audit log under disk damage, failing writes and concurrent operations. */

import { generateKeyPairSync } from 'node:crypto';
import {
  appendFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeEach, expect, test, vi } from 'vitest';
import { config } from '#actors/audit/config.ts';
import type { Self } from '#actors/audit/core.ts';
import { entryOf, hashOf, partsOf } from '#actors/audit/entry.ts';
import { inboxOf, lettersIn, post } from '#actors/audit/inbox.ts';
import { io } from '#actors/audit/io.ts';
import { openInbox } from '#actors/audit/letters.ts';
import { openLogFile, segmentsIn } from '#actors/audit/log-file.ts';
import { newest } from '#actors/audit/reading.ts';
import { signedLine } from '#actors/audit/signed-line.ts';
import { crypto } from '#native/crypto.ts';
import type { Inside } from '#runtime/control/inside.ts';
import { recorded } from '#runtime/control/interventions.ts';
import { newIntervention } from '#runtime/intervention.ts';
import { keys, testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { portOf } from '#test/kit/chain/executor-host.ts';
import { shortOfFiles } from '#test/kit/machine/shortage.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { deed, linesIn, openLog, writeEntries } from './deeds.ts';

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
  const hash = hashOf((await linesIn(oldest!.file)).at(-1)!, crypto);
  expect(await log.surplus()).toEqual({ seq: next!.firstSeq - 1, hash });
});

const adapterOf = (mailbox: Self[], settings: object = {}) => {
  mkdirSync(folder);
  const key = path.join(folder, 'key.pem');
  const pem = generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' });
  writeFileSync(key, pem, { mode: 0o600 });
  return io(config.parse({ key, ...settings }), portOf<Self>(folder, testGenesis(), mailbox));
};

test('a head of another node that the disk refuses does not end the actor, whose entries wait in memory', async () => {
  const mailbox: Self[] = [];
  const adapter = await adapterOf(mailbox);
  writeFileSync(path.join(folder, 'held'), 'a file in the place of the folder');
  const lines = [signedLine('audit.head.v1', { seq: 1 }, keys.detector)];
  await adapter.commands.hold({ lines, places: [{ partition: 0, offset: 0 }] });
  await adapter.close?.();
  expect(mailbox).toMatchObject([{ kind: 'unheld', lines }]);
});

test('an entry is acknowledged only if the disk has taken it', async () => {
  const mailbox: Self[] = [];
  const adapter = await adapterOf(mailbox);
  const write = () => adapter.commands.write({ entries: [entryOf(deed(), 1, 'n1')] });
  await shortOfFiles('.jsonl', write);
  await write();
  expect(readFileSync(path.join(folder, '000000000001.jsonl'), 'utf8')).toContain('"seq":1');
  await adapter.close?.();
  expect(mailbox).toMatchObject([{ kind: 'refused' }, { kind: 'written' }]);
});

test('an entry is in the log once, though the disk failed both to flush it and to take it back', async ({
  onTestFinished,
}) => {
  const log = await openLog(folder);
  onTestFinished(() => log.close());
  await writeEntries(log, 1, 1);
  const any = await open(folder);
  const handles: FileHandle = Object.getPrototypeOf(any);
  await any.close();
  for (const name of ['datasync', 'truncate'] as const) {
    const spy = vi.spyOn(handles, name).mockRejectedValueOnce(new Error('EIO: i/o error'));
    onTestFinished(() => spy.mockRestore());
  }
  await expect(writeEntries(log, 2, 1)).rejects.toThrow('EIO');
  await writeEntries(log, 2, 2);
  const lines = await linesIn(path.join(folder, '000000000001.jsonl'));
  expect(lines.map((line) => JSON.parse(line).seq)).toEqual([1, 2, 3]);
});

/** Puts a copy of the file, or of its first bytes, in its place. */
const replace = (file: string, bytes?: number): void => {
  writeFileSync(`${file}.1`, readFileSync(file).subarray(0, bytes));
  renameSync(`${file}.1`, file);
};

test.for<[string, (file: string) => void, number[]]>([
  [
    'replaced by an older copy',
    (file) => replace(file, readFileSync(file).indexOf('\n') + 1),
    [4, 3, 1],
  ],
  ['moved away', (file) => renameSync(file, `${file}.1`), [4, 3]],
  ['emptied', (file) => truncateSync(file), [4, 3]],
  ['deleted with its folder', () => rmSync(folder, { recursive: true }), [4, 3]],
])(
  'later entries are kept under their numbers if the open file is %s',
  async ([, change, kept]) => {
    const told: string[] = [];
    const file = path.join(folder, '000000000001.jsonl');
    const log = await openLogFile(folder, SMALL, keys.detector, crypto, (one) => told.push(one));
    await writeEntries(log, 1, 2);
    change(file);
    await writeEntries(log, 3, 2);
    await log.close();
    const all = { who: '', via: '', action: '', target: '', outcome: '', before: 0, limit: 9 };
    expect((await newest(folder, all)).map(({ seq }) => seq)).toEqual(kept);
    expect((await openLog(folder)).lastSeq).toBe(4);
    expect(told).toEqual([file]);
  },
);

test('a file that is replaced by an equal copy is continued, so that no old one is rotated away', async () => {
  const told = vi.fn();
  const log = await openLogFile(folder, SMALL, keys.detector, crypto, told);
  for (let seq = 1; seq <= 4; seq++) {
    await writeEntries(log, seq, 1);
    replace((await segmentsIn(folder)).at(-1)!.file);
  }
  await log.close();
  expect([await log.surplus(), told.mock.calls]).toEqual([undefined, []]);
  expect(await linesIn(path.join(folder, '000000000001.jsonl'))).toHaveLength(4);
});

test('a restored file keeps its entries if the log continues under its name', async () => {
  const log = await openLog(folder);
  await writeEntries(log, 1, 2);
  const restored = path.join(folder, '000000000003.jsonl');
  rmSync(path.join(folder, '000000000001.jsonl'));
  writeFileSync(restored, 'from the backup\n');
  await writeEntries(log, 3, 2);
  await log.close();
  expect(readFileSync(restored, 'utf8')).toMatch(/^from the backup\n.*"seq":3.*\n.*"seq":4.*\n$/);
});

test('a damaged byte and a torn line at the start do not pass for the work of another program', async () => {
  const file = path.join(folder, '000000000001.jsonl');
  mkdirSync(folder);
  writeFileSync(file, Buffer.from([0xff, 0x0a]));
  const told = vi.fn();
  for (const [k, torn] of ['', '{"who":"é'].entries()) {
    appendFileSync(file, torn);
    const log = await openLogFile(folder, SMALL, keys.detector, crypto, told);
    await writeEntries(log, k + 2, 1);
    await log.close();
  }
  expect(told.mock.calls).toEqual([]);
  expect((await linesIn(file)).slice(1).map((line) => JSON.parse(line).seq)).toEqual([2, 3]);
});

const begun = () => newIntervention({ who: 'ada', action: 'panic', target: '' }, Date.now());

test('a command is given once, though the next look comes while the log is still being searched', async () => {
  post(made.path, folder, { ...begun(), outcome: 'done' });
  const inbox = openInbox(folder, Date.now);
  expect((await Promise.all([inbox.take(), inbox.take()])).flat()).toHaveLength(1);
});

test('a command that was killed is recorded, though another process has its id by now', () => {
  post(made.path, folder, begun());
  const letters = () => lettersIn(folder, () => false, Date.now());
  expect(letters()).toEqual([]);
  const file = path.join(inboxOf(folder), readdirSync(inboxOf(folder))[0]!);
  writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), pid: 1 }));
  expect(letters()).toMatchObject([{ deed: { action: 'panic', outcome: 'failed' } }]);
});

test('a call over the control socket is in the inbox before it acts, and is recorded once', async () => {
  const stopped = Promise.withResolvers<void>();
  const inside: Partial<Inside> = { restart: () => stopped.promise };
  const calls = recorded(inside as Inside, (what) => post(made.path, folder, what));
  const restarted = calls.restart('enforcer');
  expect(readdirSync(inboxOf(folder))).toHaveLength(1);
  stopped.resolve();
  await restarted;
  const letters = lettersIn(folder, () => false, Date.now());
  expect(letters).toMatchObject([{ deed: { action: 'restart', outcome: 'done' } }]);
});

test('the newest entries are found in a file with more of them than a call takes arguments', async () => {
  mkdirSync(folder);
  const all = { who: '', via: '', action: '', target: '', outcome: '' };
  const line = JSON.stringify({ ...all, at: new Date().toISOString(), from: '', reason: '' });
  writeFileSync(path.join(folder, '000000000001.jsonl'), `${line}\n`.repeat(150_000));
  expect(await newest(folder, { ...all, before: 0, limit: 3 })).toHaveLength(3);
});

test.each([
  ['the inbox', 'inbox'],
  ['the file of a command', 'inbox/'],
  ['the log', '.jsonl'],
])(
  'while %s cannot be opened the actor goes on, and records the command afterwards',
  async (_, below) => {
    const mailbox: Self[] = [];
    const adapter = await adapterOf(mailbox);
    post(made.path, folder, { ...begun(), outcome: 'done' });
    writeFileSync(path.join(folder, '000000000001.jsonl'), '');
    await shortOfFiles(below, () => adapter.commands.look(null));
    expect(mailbox).toEqual([]);
    await adapter.commands.look(null);
    await adapter.close?.();
    expect(mailbox).toMatchObject([{ letters: [{ deed: { who: 'ada', action: 'panic' } }] }]);
  },
);

test('the file of a command outlasts a read error, and is given up only after a minute of them', async () => {
  let nowMs = 0;
  const inbox = openInbox(folder, () => nowMs);
  const failing = () => shortOfFiles('inbox/', inbox.take, 'EIO');
  post(made.path, folder, { ...begun(), outcome: 'done' });
  expect(await failing()).toEqual([]);
  expect(await inbox.take()).toMatchObject([{ deed: { who: 'ada', action: 'panic' } }]);
  post(made.path, folder, { ...begun(), outcome: 'done' });
  nowMs += 3_600_000;
  expect(await failing()).toEqual([]);
  nowMs += 60_000;
  expect(await failing()).toMatchObject([{ deed: { action: 'unknown' } }]);
});

test('entries are acknowledged though somebody has deleted the oldest file to make room', async () => {
  const mailbox: Self[] = [];
  const adapter = await adapterOf(mailbox, SMALL);
  let seq = 0;
  const write = () =>
    adapter.commands.write({
      entries: Array.from({ length: 16 }, () => entryOf(deed(), ++seq, 'n1')),
    });
  await write();
  await write();
  rmSync(path.join(folder, '000000000001.jsonl'));
  await write();
  await write();
  await adapter.close?.();
  expect(mailbox.slice(2)).toMatchObject([
    { kind: 'written', surplus: undefined },
    { kind: 'written', surplus: { seq: 32 } },
  ]);
});

test.each(['EMFILE', 'EIO'] as const)(
  'entries are written while the oldest file, which is due for deletion, fails with %s',
  async (code) => {
    const mailbox: Self[] = [];
    const adapter = await adapterOf(mailbox, SMALL);
    let seq = 0;
    const write = () =>
      adapter.commands.write({
        entries: Array.from({ length: 16 }, () => entryOf(deed(), ++seq, 'n1')),
      });
    await write();
    await write();
    await shortOfFiles('000000000001.jsonl', write, code);
    await write();
    await adapter.close?.();
    expect(mailbox.slice(2)).toMatchObject([
      { kind: 'written', surplus: undefined },
      { kind: 'written', surplus: { seq: 32 } },
    ]);
  },
);

test('a long command that a crash has left half recorded is completed, and no part is doubled', async () => {
  const target = Array.from({ length: 100 }, (_, k) => `203.0.113.${k}`).join(' ');
  post(made.path, folder, { ...begun(), target, outcome: 'done' });
  const log = await openLog(folder);
  const recorded: string[] = [];
  // Each start writes one entry before it crashes.
  for (let seq = 1; seq < 20; seq++) {
    const [letter] = await openInbox(folder, Date.now).take();
    if (letter === undefined) break;
    const [part] = partsOf(letter.deed);
    await log.append([entryOf(part!, seq, 'n1')]);
    recorded.push(part!.target);
  }
  await log.close();
  expect([recorded.join(' '), readdirSync(inboxOf(folder))]).toEqual([target, []]);
});

test('a command that ends while its file is read is not recorded as interrupted', ({
  onTestFinished,
}) => {
  const command = begun();
  post(made.path, folder, command);
  const spy = vi.spyOn(process, 'kill').mockImplementationOnce(() => {
    post(made.path, folder, { ...command, outcome: 'done' });
    throw Object.assign(new Error('no such process'), { code: 'ESRCH' });
  });
  onTestFinished(() => spy.mockRestore());
  expect(lettersIn(folder, () => false, Date.now())).toMatchObject([{ deed: { outcome: 'done' } }]);
});

test('a command is recorded though an old file of the log cannot be read', async () => {
  const log = await openLog(folder, SMALL);
  await writeEntries(log, 1, 20);
  await log.close();
  post(made.path, folder, { ...begun(), outcome: 'done' });
  const { take } = openInbox(folder, Date.now);
  expect(await shortOfFiles('000000000001.jsonl', take, 'EIO')).toHaveLength(1);
});

/** A folder stands in for a file that cannot be deleted, because that fails for root too. */
const makeUndeletable = (file: string): void => {
  rmSync(file);
  mkdirSync(file);
};

test('a command whose file cannot be deleted is delivered once, and the other files are deleted', async () => {
  const mailbox: Self[] = [];
  const adapter = await adapterOf(mailbox);
  for (const id of ['a', 'b']) post(made.path, folder, { ...begun(), id, outcome: 'done' });
  const letters = readdirSync(inboxOf(folder));
  await adapter.commands.look(null);
  const file = path.join(inboxOf(folder), letters[0]!);
  const content = readFileSync(file);
  makeUndeletable(file);
  await adapter.commands.discard({ letters });
  rmSync(file, { recursive: true });
  writeFileSync(file, content);
  await adapter.commands.look(null);
  await adapter.close?.();
  expect([mailbox.length, readdirSync(inboxOf(folder))]).toEqual([1, [letters[0]]]);
});

test('an old file that cannot be deleted leaves no gap in the log, and goes with a later one', async () => {
  const adapter = await adapterOf([], SMALL);
  for (const first of [1, 17, 33, 49]) {
    const entries = Array.from({ length: 16 }, (_, k) => entryOf(deed(), first + k, 'n1'));
    await adapter.commands.write({ entries });
  }
  const { file } = (await segmentsIn(folder))[0]!;
  makeUndeletable(file);
  for (const upToSeq of [16, 32]) await adapter.commands.forget({ upToSeq });
  expect(await segmentsIn(folder)).toHaveLength(4);
  rmSync(file, { recursive: true });
  writeFileSync(file, '');
  await adapter.commands.forget({ upToSeq: 48 });
  await adapter.close?.();
  expect(await segmentsIn(folder)).toMatchObject([{ firstSeq: 49 }]);
});

test('an unreadable old file is warned of, and a recent command is not recorded twice', async () => {
  const log = await openLog(folder, SMALL);
  await writeEntries(log, 1, 20);
  await log.append([entryOf(deed({ via: 'command', request: 'a' }), 21, 'n1')]);
  await log.close();
  post(made.path, folder, { ...begun(), id: 'a', outcome: 'done' });
  const warn = vi.fn();
  const { take } = openInbox(folder, Date.now, warn);
  expect(await shortOfFiles('000000000001.jsonl', take, 'EIO')).toEqual([]);
  expect(warn).toHaveBeenCalledOnce();
});

test('an inbox that cannot be listed is warned of once, and does not end the actor', async () => {
  mkdirSync(folder);
  writeFileSync(inboxOf(folder), 'a file in the place of the folder');
  const warn = vi.fn();
  const { take } = openInbox(folder, Date.now, warn);
  expect([await take(), await take(), warn.mock.calls.length]).toEqual([[], [], 1]);
});

test('a new file is closed again if its folder cannot be flushed', async () => {
  const log = await openLog(folder, SMALL);
  await using handle = await open(folder);
  using stat = vi.spyOn(Object.getPrototypeOf(handle), 'stat');
  using _ = vi.spyOn(Object.getPrototypeOf(handle), 'sync').mockRejectedValue(new Error('EIO'));
  await expect(writeEntries(log, 1, 1)).rejects.toThrow('EIO');
  expect(stat.mock.contexts).toMatchObject([{ fd: -1 }]);
});
