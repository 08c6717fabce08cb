/** Other nodes keep the heads of a log, so even somebody with the node's key cannot rewrite it unnoticed. */
import { appendFileSync, renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { config } from '#actors/audit/config.ts';
import { entryOf } from '#actors/audit/entry.ts';
import { type HeadsCommands, type HeadsSelf, newHeads, stepHeads } from '#actors/audit/heads.ts';
import { heldIn, hold } from '#actors/audit/held.ts';
import { openLogFile } from '#actors/audit/log-file.ts';
import { signedLine } from '#actors/audit/signed-line.ts';
import { crypto } from '#native/crypto.ts';
import { hex } from '#proto/bytes.ts';
import type { KeyPair } from '#proto/crypto.ts';
import { err, ok } from '#proto/result.ts';
import { recorder } from '#runtime/recorder.ts';
import { keys } from '#test/kit/chain/chain-genesis.ts';
import { commandLine } from '#test/kit/node/command-line.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { deed, openLog, writeEntries } from './deeds.ts';

const made = temporaryFolder('cybermesh-heads-');
afterAll(() => made.remove());
const [own, other] = ['own', 'other'].map((name) => path.join(made.path, name)) as [string, string];
const headOf = (seq: number, hash: string, by: KeyPair = keys.detector): string =>
  signedLine('audit.head.v1', { node: 'n1', seq, hash, at: '2026-01-02T03:04:05.000Z' }, by);
const known = new Set([hex(keys.detector.publicKey)]);
const keep = (...lines: string[]): number => hold(other, lines, (key) => known.has(key), crypto);
const verify = () => commandLine('audit', 'verify', own, '--against', other);

test('a log that was made anew with its own key, or lacks its end, differs from what another node has seen', async () => {
  const log = await openLog(own);
  await writeEntries(log, 1, 3);
  expect(keep(headOf(3, log.hash()))).toBe(1);
  expect((await verify()).out).toContain('other nodes have seen the same, 1 times');
  await log.close();
  rmSync(own, { recursive: true });
  const short = await openLog(own);
  await writeEntries(short, 1, 2);
  expect((await verify()).err).toContain('entry 3 is missing: another node has seen');
  await short.append([entryOf(deed({ who: 'eve' }), 3, 'n1')]);
  await short.close();
  expect((await verify()).err).toContain('entry 3 is not the one that another node has seen');
});

test('a log that was made anew does not escape the comparison by the name of its file, or by another key', async () => {
  const [log, holder] = [path.join(made.path, 'anew'), path.join(made.path, 'holder')];
  const verified = () => commandLine('audit', 'verify', log, '--against', holder);
  hold(holder, [headOf(2, 'ab'.repeat(32))], () => true, crypto);
  const file = await openLog(log);
  await writeEntries(file, 1, 3);
  await file.close();
  renameSync(path.join(log, '000000000001.jsonl'), path.join(log, '000000000100.jsonl'));
  expect((await verified()).err).toContain('entry 2 is not the one that another node has seen');
  rmSync(log, { recursive: true });
  const foreign = await openLogFile(log, config.parse({}), keys.enforcer, crypto);
  await writeEntries(foreign, 1, 3);
  await foreign.close();
  expect(await verified()).toMatchObject({ code: 1, err: expect.stringContaining('no head') });
});

test('only heads that are signed by another node of the genesis are held', () => {
  const before = heldIn(other, crypto).length;
  const good = headOf(9, 'ab'.repeat(32));
  expect(keep(headOf(9, 'x', keys.stranger), good.replace('"seq":9', '"seq":8'), 'x', '')).toBe(0);
  expect(keep(`${'x'.repeat(2000)}`, `${good}\n${good}`)).toBe(0);
  expect(heldIn(other, crypto)).toHaveLength(before);
});

test('a head is held although a full disk or a power failure has torn the line before it', () => {
  const folder = path.join(made.path, 'torn');
  const [first, second] = [headOf(1, 'ab'.repeat(32)), headOf(2, 'cd'.repeat(32))];
  hold(folder, [first], () => true, crypto);
  const file = path.join(folder, 'held', `${hex(keys.detector.publicKey)}.jsonl`);
  appendFileSync(file, second.slice(0, 50));
  hold(folder, [second], () => true, crypto);
  expect(heldIn(folder, crypto).map(({ seq }) => seq)).toEqual([1, 2]);
});

test('of what a node gives out for years the newest stays, and a thinner past', () => {
  const folder = path.join(made.path, 'years');
  const line = headOf(1, 'ab'.repeat(32));
  const many = new Array<string>(4000).fill(line);
  hold(folder, many, () => true, crypto);
  hold(folder, [headOf(2, 'cd'.repeat(32))], () => true, crypto);
  const held = heldIn(folder, crypto);
  expect(held.length).toBeLessThan(4000);
  expect(held.at(-1)?.seq).toBe(2);
});

type Result = Extract<HeadsSelf, { readonly kind: 'given' }>['result'];

test('a head is given out when it has changed, again when the bus did not take it, and not into nothing', () => {
  const heads = newHeads('ab'.repeat(32));
  const fx = recorder<HeadsSelf, HeadsCommands>();
  const given = (result: Result): number => {
    stepHeads(heads, { kind: 'give' }, fx);
    const asked = fx.take().filter(({ effect }) => effect === 'ask');
    stepHeads(heads, { kind: 'given', line: heads.line, result }, fx);
    fx.take();
    return asked.length;
  };
  const place = { partition: 0, offset: 0 };
  expect(given(err('timeout'))).toBe(0);
  heads.line = 'a head';
  expect(given(err('timeout'))).toBe(1);
  expect(given(ok({ outcome: 'unknown-topic', ...place }))).toBe(1);
  expect(heads.isAlone).toBe(true);
  expect(given(ok({ outcome: 'ok', ...place }))).toBe(1);
  expect(heads.isAlone).toBe(false);
  expect(given(ok({ outcome: 'ok', ...place }))).toBe(0);
});

test('heads that the disk has refused are offered to it again, and stay on the bus until then', () => {
  const heads = newHeads('ab'.repeat(32));
  const fx = recorder<HeadsSelf, HeadsCommands>();
  const batch = { lines: ['a head'], places: [{ partition: 0, offset: 0 }] };
  stepHeads(heads, { kind: 'unheld', ...batch, detail: 'the disk is full' }, fx);
  expect(fx.take()).toMatchObject([{ effect: 'after', message: { kind: 'hold', ...batch } }]);
  stepHeads(heads, { kind: 'hold', ...batch }, fx);
  expect(fx.take()).toEqual([{ effect: 'io', command: 'hold', argument: batch }]);
});
