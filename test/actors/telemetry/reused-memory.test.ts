/** A long file is read through a few buffers, and gives what it gives with new memory for each chunk and batch. */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readlinkSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, expect, test } from 'vitest';
import { captureReader } from '#actors/telemetry/capture/reader.ts';
import { config } from '#actors/telemetry/config.ts';
import type { Self } from '#actors/telemetry/core.ts';
import { CHUNK_BYTES } from '#actors/telemetry/file-chunks.ts';
import { describeFile, openBytes } from '#actors/telemetry/files.ts';
import { lineReader } from '#actors/telemetry/flows/lines.ts';
import { io } from '#actors/telemetry/io.ts';
import type { IoPort } from '#runtime/actor.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { ethernet, ip4, pcap, tcp } from '#test/kit/traffic/packets.ts';

const made = temporaryFolder('cybermesh-reused-');
afterAll(made.remove);

const written = (name: string, bytes: Uint8Array): string => {
  writeFileSync(path.join(made.path, name), bytes);
  return path.join(made.path, name);
};
const opened = (file: string) =>
  openBytes(describeFile(file, statSync(file)), { isTransient: true });

const CONTENT = createHash('shake128', { outputLength: 12 * CHUNK_BYTES + 5 }).digest();

const readAll = async (file: string) => {
  const [parts, buffers] = [[] as Buffer[], new Set()];
  for await (const chunk of opened(file).chunks()) {
    await new Promise(setImmediate); // The next read is under way meanwhile.
    parts.push(Buffer.from(chunk));
    buffers.add(chunk.buffer);
  }
  return { isWhole: Buffer.concat(parts).equals(CONTENT), buffers: buffers.size };
};

test('after its first chunk, a plain file is read through two buffers', async () => {
  expect(await readAll(written('plain', CONTENT))).toEqual({ isWhole: true, buffers: 3 });
});

test('a compressed file is read whole', async () => {
  expect((await readAll(written('packed', gzipSync(CONTENT)))).isWhole).toBe(true);
});

test.each(['utf8', 'utf16le'] as const)('characters that span chunks survive in %s', async (as) => {
  const lines = Array.from({ length: 40_000 }, (_, k) => `${k}${'€😀'.repeat(k % 13)}`);
  const reader = lineReader();
  const read: string[] = [];
  const file = written(as, Buffer.from(`\uFEFF${lines.join('\n')}`, as));
  for await (const chunk of opened(file).chunks()) {
    reader.read(
      chunk,
      () => false,
      (line) => read.push(line),
    );
  }
  expect([...read, ...reader.end()]).toEqual(lines);
});

test('a file that is closed midway gives up its descriptor, and does not seem to have ended', async () => {
  const file = written('closed', CONTENT);
  const isOpen = () =>
    readdirSync('/proc/self/fd')
      .map((fd) => `/proc/self/fd/${fd}`)
      .some((link) => existsSync(link) && readlinkSync(link) === file);
  const bytes = opened(file);
  const chunks = bytes.chunks();
  await chunks.next();
  expect(isOpen()).toBe(true);
  bytes.close();
  await expect.poll(isOpen).toBe(false);
  expect(await Array.fromAsync(chunks)).toEqual([]);
  expect(bytes.fault()).toMatch(/closed/);
});

test.each([
  ['ENOENT', 'gone'],
  ['EISDIR', '.'],
])('%s ends the chunks, and is named', async (code, name) => {
  const file = describeFile(path.join(made.path, name), statSync(made.path));
  const bytes = openBytes(file, { isTransient: true });
  expect(await Array.fromAsync(bytes.chunks())).toEqual([]);
  expect([bytes.fault(), bytes.error()]).toMatchObject([`reading failed (${code})`, { code }]);
});

test('a batch stays as it is while the next is read, and is emptied when its memory is reused', async () => {
  const capture = pcap(
    Array.from({ length: 20_500 }, (_, k) => {
      const segment = k % 3 === 0 ? [8, 0, 0, 0, 0, 0, 0, 0] : tcp({ from: k, to: 80, flags: 'S' });
      const frame = ethernet(ip4('10.0.0.1', '10.0.0.2', k % 3 === 0 ? 1 : 6, segment));
      return { timeUs: 1.7e15 + k * 10_000, frame };
    }),
  );
  const batches: { packets: Uint8Array }[] = [];
  const [sent, buffers] = [[] as Buffer[], new Set()];
  const deliver = (message: Self) => {
    if (message.kind !== 'read' || message.batch.shape !== 'packets') return true;
    if (batches.length > 0) sent.push(Buffer.from(batches.at(-1)!.packets));
    batches.push(message.batch);
    buffers.add(message.batch.packets.buffer);
    return true;
  };
  const port: Partial<IoPort<Self>> = {
    deliver,
    dataDir: made.path,
    now: Date.now,
    log() {},
    emit() {},
  };
  const source = { kind: 'pcap', path: written('x.pcap', capture) };
  const { commands, close } = await io(config.parse({ source }), port as IoPort<Self>);
  await commands.begin({});
  while (sent.length < 20) await commands.next({ epoch: 1 });
  await close?.();
  const [inOneBatch] = captureReader(0, 20_000).push(capture);
  expect(Buffer.concat(sent).equals(inOneBatch!.bytes)).toBe(true);
  expect(buffers.size).toBeLessThan(10);
  expect(batches.filter(({ packets }) => packets.length > 0)).toHaveLength(2);
});
