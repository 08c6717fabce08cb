/** Verification of a log on a real disk, after tampering by somebody who lacks the node's key. */
import {
  appendFileSync,
  cpSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import fc from 'fast-check';
import { afterAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { entryOf, hashOf, opened, sealed } from '#actors/audit/entry.ts';
import listTask from '#actors/audit/list-task.ts';
import { crypto } from '#native/crypto.ts';
import { encodeGenesis } from '#proto/genesis.ts';
import { keys, testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { commandLine } from '#test/kit/node/command-line.ts';
import { ROOT, temporaryFolder } from '#test/kit/node/processes.ts';
import { deed, openLog, writeEntries } from './deeds.ts';

const COUNT = 5;
const data = temporaryFolder('cybermesh-audit-');
const folder = path.join(data.path, 'audit');
const file = path.join(folder, '000000000001.jsonl');
afterAll(() => data.remove());

beforeEach(async () => {
  rmSync(folder, { recursive: true, force: true });
  writeFileSync(path.join(data.path, 'genesis.json'), encodeGenesis(testGenesis()));
  const log = await openLog(folder);
  await writeEntries(log, 1, COUNT);
  await log.close();
});

const verify = (...options: string[]) => commandLine('audit', 'verify', data.path, ...options);
const lines = (): string[] => readFileSync(file, 'utf8').trimEnd().split('\n');
const write = (now: readonly string[]): void => writeFileSync(file, `${now.join('\n')}\n`);

test('a log that nobody has touched is whole, and verify says whose key has signed it', async () => {
  const { code, out } = await verify();
  expect(out).toMatch(/^5 entries are whole, 1 to 5; the last has the hash [0-9a-f]{64}\n/);
  expect(out).toMatch(/signed by [0-9a-f]{64} \(detector\)/);
  expect(code).toBe(0);
});

test('what cannot be read is named with its cause, and is not taken for a missing log or missing heads', async () => {
  // A symlink loop stands in for a folder without read permission, because it fails for root too.
  const closed = path.join(folder, 'held');
  symlinkSync(closed, closed);
  for (const words of [
    ['list', closed],
    ['verify', data.path, '--against', folder],
  ]) {
    const { code, err } = await commandLine('audit', ...words);
    expect(err).toContain(`error: ${closed} cannot be read (ELOOP)`);
    expect(code).toBe(1);
  }
});

test.for([1, 2, 3, 4])('without entry %i verify names it', async (seq) => {
  write(lines().toSpliced(seq - 1, 1));
  const { code, err } = await verify();
  expect(err).toContain(`entry ${seq} is missing`);
  expect(code).toBe(1);
});

test.for([1, 3, 5])(
  'of an entry %i with another word verify says that it was altered',
  async (seq) => {
    write(lines().map((line, k) => (k === seq - 1 ? line.replace('ada', 'eve') : line)));
    expect((await verify()).err).toContain(`entry ${seq} has a signature that does not fit`);
  },
);

test('two entries that have changed places are found', async () => {
  const [a, b, c, ...rest] = lines();
  write([a!, c!, b!, ...rest]);
  expect((await verify()).err).toContain('entry 2 is missing: entry 3 stands in its place');
});

test.for([2, 3])(
  'a second copy of entry %i is called inserted, since none is missing',
  async (seq) => {
    write(lines().toSpliced(3, 0, lines()[seq - 1]!));
    const { code, err } = await verify();
    expect(err).toContain(`an entry with the number ${seq} was inserted behind entry 3`);
    expect(code).toBe(1);
  },
);

test('an entry in the place of another does not pass, though the node has signed both', async () => {
  const [a, b, ...rest] = lines();
  const other = entryOf(deed({ who: 'eve' }), 2, 'n1');
  write([a!, sealed(other, JSON.parse(b!).previous, keys.detector), ...rest]);
  expect((await verify()).err).toContain('entry 2 is not the one that entry 3 was written after');
});

test('a log that was made anew with a key of nobody is refused', async () => {
  write([sealed(entryOf(deed(), 1, 'n1'), '0'.repeat(64), keys.stranger)]);
  expect((await verify()).err).toContain('entry 1 is signed by a key that is not known');
});

test('what a crash has left of a line is told, taken away by the next start, and the log goes on', async () => {
  appendFileSync(file, '{"seq":6,"at":"20');
  expect((await verify()).out).toContain('17 bytes of an unfinished line');
  const log = await openLog(folder);
  expect(log).toMatchObject({ lastSeq: COUNT, tornBytes: 17 });
  await writeEntries(log, COUNT + 1, 1);
  await log.close();
  expect((await verify()).out).toContain('6 entries are whole, 1 to 6');
});

test('a full file is followed by another, and the chain goes over both', async () => {
  const log = await openLog(folder, { fileBytesMax: 4096 });
  await writeEntries(log, COUNT + 1, 20);
  await log.close();
  expect(readdirSync(folder).length).toBeGreaterThan(2);
  expect((await verify()).out).toContain('25 entries are whole, 1 to 25');
  rmSync(file);
  expect((await verify()).err).toContain('entry 1 is missing: the log begins with entry');
});

test.for([
  { name: 'covers them', who: 'audit', seq: 2, hashed: 2, code: 0 },
  { name: 'covers only the first', who: 'audit', seq: 1, hashed: 1, code: 1 },
  { name: 'has the hash of another entry', who: 'audit', seq: 2, hashed: 1, code: 1 },
  { name: 'is not by the log itself', who: 'eve', seq: 2, hashed: 2, code: 1 },
])(
  'without the first two entries verify exits with $code if the record of a deletion $name',
  async ({ who, seq, hashed, code }) => {
    const target = `1-${seq} ${hashOf(lines()[hashed - 1]!, crypto)}`;
    const log = await openLog(folder);
    await log.append([entryOf(deed({ who, action: 'audit.forget', target }), COUNT + 1, 'n1')]);
    await log.close();
    write(lines().slice(2));
    expect((await verify()).code).toBe(code);
  },
);

test('an entry without its newline at the end of an older file is no trace of a crash', async () => {
  const log = await openLog(folder, { fileBytesMax: 4096 });
  await writeEntries(log, COUNT + 1, 6);
  await log.close();
  const count = lines().length;
  appendFileSync(file, lines()[0]!.replace('ada', 'eve'));
  const { code, err } = await verify();
  expect([code, err]).toEqual([1, expect.stringContaining(`inserted behind entry ${count}`)]);
});

test('where there is no log verify says so', async () => {
  rmSync(folder, { recursive: true });
  expect((await verify()).err).toContain('there is no audit log in');
});

const seed = 20_260_814;
test(`no text that somebody writes there is taken for an entry (seed ${seed})`, () => {
  const [line = ''] = lines();
  const cut = fc.tuple(fc.nat(line.length), fc.nat(line.length), fc.string());
  fc.assert(
    fc.property(cut, ([from, to, text]) => {
      const altered = line.slice(0, from) + text + line.slice(to);
      fc.pre(altered !== line);
      expect(opened(altered, crypto).ok).toBe(false);
    }),
    { seed, numRuns: 500 },
  );
});

test('an export as JSON lines is the log itself, so whoever has it can verify it', async () => {
  const { code, out } = await commandLine('audit', 'export', data.path);
  expect([code, out.trimEnd().split('\n')]).toEqual([0, lines()]);
});

test('an export for collectors has what their schemas ask for, a line for each entry', async () => {
  const exported = async (format: string) => {
    const { out } = await commandLine('audit', 'export', data.path, '--format', format);
    return out
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line));
  };
  const ecs = await exported('ecs');
  expect(ecs).toHaveLength(COUNT);
  expect(ecs[1]).toMatchObject({
    '@timestamp': expect.stringMatching(/^\d{4}-.*Z$/),
    ...{ ecs: { version: '8.17.0' }, user: { name: 'ada' } },
    event: { kind: 'event', outcome: 'success', sequence: 2 },
  });
  const ocsf = await exported('ocsf');
  expect(ocsf).toHaveLength(COUNT);
  for (const one of ocsf) {
    expect(one).toMatchObject({
      ...{ class_uid: 6003, category_uid: 6, type_uid: 600_300 + one.activity_id },
      ...{ time: expect.any(Number), severity_id: expect.any(Number) },
      metadata: { version: '1.3.0', product: { vendor_name: 'CyberMesh' } },
      ...{ actor: { user: { name: 'ada' } }, api: { operation: expect.any(String) } },
      src_endpoint: expect.anything(),
    });
  }
});

test('a topology stands for its data folder, and any other file is refused by its name', async () => {
  const site = [path.join(ROOT, 'config/local.yaml'), '--set', `node.dataDir=${data.path}`];
  const listed = await commandLine('audit', 'list', ...site, '-o', 'json');
  expect(JSON.parse(listed.out).entries).toHaveLength(COUNT);
  expect((await commandLine('audit', 'verify', ...site)).out).toContain('(detector)');
  for (const words of [['list'], ['export'], ['verify'], ['verify', data.path, '--against']]) {
    const { code, err } = await commandLine('audit', ...words, file);
    expect([code, err]).toEqual([1, expect.stringContaining(`${file} is a file`)]);
  }
});

test('--data names the data folder without a topology', async () => {
  const listed = await commandLine('audit', 'list', '--data', data.path, '-o', 'json');
  expect(JSON.parse(listed.out).entries).toHaveLength(COUNT);
  const other = await commandLine('audit', 'list', '--set', 'node.name=a');
  expect(other.err).toContain('--set changes a topology');
});

test("a topology's genesis file names the keys that may sign", async () => {
  const [own, moved] = [path.join(data.path, 'genesis.json'), path.join(data.path, 'moved.json')];
  renameSync(own, moved);
  const sets = [
    ...[`node.dataDir=${data.path}`, 'genesis.create=false'],
    ...[`genesis.file=${moved}`, `genesis.sha256=${'a'.repeat(64)}`],
  ];
  const site = [path.join(ROOT, 'config/local.yaml'), ...sets.flatMap((one) => ['--set', one])];
  expect((await commandLine('audit', 'verify', ...site)).out).toContain('(detector)');
  renameSync(moved, own);
  expect((await commandLine('audit', 'verify', ...site)).out).toContain('(detector)');
});

test('a log to compare with that is not there is no proof', async () => {
  const { code, err } = await verify('--against', path.join(data.path, 'elsewhere'));
  expect([code, err]).toEqual([1, expect.stringContaining('there is no audit log in')]);
});

test('the log is found in the data folder of a validator or a site, which keep it in a branch', async () => {
  const inBranch = (name: string): string => path.join(data.path, name, 'audit');
  onTestFinished(() => {
    for (const name of ['validator', 'north'])
      rmSync(path.join(data.path, name), { recursive: true, force: true });
  });
  cpSync(folder, inBranch('validator'), { recursive: true });
  rmSync(folder, { recursive: true });
  expect((await verify()).out).toContain(`${COUNT} entries are whole`);
  const exported = await commandLine('audit', 'export', data.path);
  expect(exported.out.trim().split('\n')).toHaveLength(COUNT);
  cpSync(inBranch('validator'), inBranch('north'), { recursive: true });
  const { code, err } = await commandLine('audit', 'list', data.path);
  expect([code, err]).toEqual([1, expect.stringContaining(inBranch('north'))]);
});

test('verify names the first entry that a rotated log should have kept', async () => {
  const target = `1-2 ${hashOf(lines()[1]!, crypto)}`;
  const log = await openLog(folder);
  const forgetting = deed({ who: 'audit', action: 'audit.forget', target });
  await log.append([entryOf(forgetting, COUNT + 1, 'n1')]);
  await log.close();
  const [third, ...rest] = lines().slice(2);
  write(rest);
  expect.soft((await verify()).err).toContain('entry 3 is missing: the log begins with entry 4');
  write([third!.replace('ada', 'eve'), ...rest]);
  renameSync(file, path.join(folder, '000000000003.jsonl'));
  expect((await verify()).err).toContain('entry 3 has a signature that does not fit');
});

test('a long file is continued, listed and verified without becoming one string', async () => {
  const long = (seq: number) => ({ ...entryOf(deed(), seq, 'n1'), reason: '€'.repeat(100_000) });
  const first = await openLog(folder);
  await first.append(Array.from({ length: 10 }, (_, k) => long(COUNT + 1 + k)));
  await first.close();
  appendFileSync(file, '{"seq');
  using decoding = vi.spyOn(Buffer.prototype, 'toString');
  const log = await openLog(folder);
  expect(log).toMatchObject({ lastSeq: 15, tornBytes: 5 });
  await writeEntries(log, 16, 1);
  await log.close();
  const listed = await listTask({ folder, before: 0, limit: 7 });
  expect(listed.map(({ seq }) => seq)).toEqual([16, 15, 14, 13, 12, 11, 10]);
  expect((await verify()).out).toMatch(/^16 entries are whole/);
  expect(decoding.mock.results.some(({ value }) => value.length > 1_000_000)).toBe(false);
});
