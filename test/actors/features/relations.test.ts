/** When the relations between hosts are saved and restored. Core and io run together on a real disk. */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { config } from '#actors/features/config.ts';
import { type Commands, core, type Self } from '#actors/features/core.ts';
import { io } from '#actors/features/io.ts';
import { captureReader } from '#actors/telemetry/capture/reader.ts';
import { BATCH_MAX } from '#proto/flow-batch.ts';
import type { IoPort } from '#runtime/actor.ts';
import { coreDriver, drained } from '#test/kit/actors/core-driver.ts';
import { failingOnce, shortOfFiles } from '#test/kit/machine/shortage.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { captureOf } from '#test/lab/packet.ts';
import { address, newScene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';

const newFolder = (): string => {
  const made = temporaryFolder();
  onTestFinished(made.remove);
  return made.path;
};
const fileIn = (dataDir: string): string => join(dataDir, 'relations');

type Source = { epoch?: number; capture?: string; isRecorded?: boolean };

/** Host `n` connects to a server. */
const connection = (n: number, atS: number, source: Source): Self => {
  const scene = newScene(1, { oneWay: false, v6: false });
  const ends = { client: address(`10.2.0.${n}`), server: address('10.1.0.2'), port: 554 };
  talk(scene, { ...ends, atUs: (1.7e9 + atS) * 1e6, tripUs: 400 }).open();
  const reader = captureReader(0, BATCH_MAX);
  reader.push(captureOf(scene.packets));
  const { count, bytes: packets } = reader.end().batch!;
  const head = { epoch: 1, seq: 1, capture: 'live:eth0', flush: false, end: false, ...source };
  return { kind: 'packets', ...head, count, packets };
};

const live = async (dataDir: string) => {
  const settings = config.parse({});
  const warnings: string[] = [];
  const delivered: Self[] = [];
  const port = {
    dataDir,
    deliver: (message: Self) => delivered.push(message) > 0,
    log: (_level: string, text: string) => warnings.push(text),
  } as unknown as IoPort<Self>;
  const { commands } = await io(settings, port);
  const run = (command: unknown, argument: unknown): void => {
    commands[command as 'save'](argument as Commands['save']);
    for (const message of delivered.splice(0)) driver.deliver(message);
  };
  const state = core.init(settings);
  const driver = coreDriver(core, state, { ask: () => undefined, io: run }, 0);
  driver.settle();
  return {
    warnings,
    advance: driver.advance,
    hear: (n: number, atS: number, source: Source = {}) => driver.send(connection(n, atS, source)),
    pairs: () => state.windows.acquaintances.words.filter((word) => word !== 0).length / 2,
    oldestS: (): number => {
      const { acquaintances, second } = state.windows;
      return (
        second - Math.min(...acquaintances.words.filter((word, at) => at % 2 === 1 && word > 0))
      );
    },
    stop: (): void => {
      for (const { effect, command, argument } of drained(core, state, 0)) {
        if (effect === 'io') run(command, argument);
      }
    },
  };
};

/** Returns the data folder of a sensor that has seen one pair of hosts. */
const used = async (): Promise<string> => {
  const folder = newFolder();
  const first = await live(folder);
  first.hear(1, 0);
  first.stop();
  return folder;
};

test('they are saved at the stop, for their owner only, and again every ten minutes', async () => {
  const folder = await used();
  expect(statSync(fileIn(folder)).mode & 0o777).toBe(0o600);
  const killed = await live(folder);
  for (const n of [2, 3]) {
    killed.hear(n, 60 * n);
    killed.advance(600_000);
  }
  const next = await live(folder);
  next.hear(4, 300);
  expect([next.pairs(), next.warnings]).toEqual([4, []]);
});

test('they outlive a source that begins again', async () => {
  const sensor = await live(newFolder());
  sensor.hear(1, 0);
  sensor.hear(2, 5, { epoch: 2 });
  expect(sensor.pairs()).toBe(2);
});

test.each([
  ['a recording', { capture: 'pcap:x.pcap', isRecorded: true }],
  ['generated traffic', { capture: 'synthetic' }],
])('%s neither uses nor replaces them', async (_, source) => {
  const folder = await used();
  const saved = readFileSync(fileIn(folder));
  const sensor = await live(folder);
  sensor.hear(2, 60, source);
  sensor.advance(600_000);
  sensor.stop();
  expect([sensor.pairs(), readFileSync(fileIn(folder))]).toEqual([1, saved]);
});

test('a sensor that has heard nothing saves nothing', async () => {
  const folder = newFolder();
  (await live(folder)).stop();
  expect(existsSync(fileIn(folder))).toBe(false);
});

test.each([
  ['empty', () => Buffer.alloc(0)],
  ['cut off', (bytes: Buffer) => bytes.subarray(0, 1_000)],
  [
    'not true to its checksum',
    (bytes: Buffer) => bytes.fill(0, bytes.length - 8, bytes.length - 4),
  ],
  ['of a later version', (bytes: Buffer) => gzipSync(gunzipSync(bytes).fill(2, 0, 1))],
  ['larger than any', () => gzipSync(Buffer.alloc(17 << 20, Uint8Array.of(1, 0, 0, 0)))],
])('a file that is %s is named in the log, and the sensor learns anew', async (_, damaged) => {
  const folder = await used();
  writeFileSync(fileIn(folder), damaged(readFileSync(fileIn(folder))));
  const sensor = await live(folder);
  sensor.hear(2, 60);
  expect([sensor.pairs(), sensor.warnings]).toEqual([1, [expect.stringMatching(/cannot be read/)]]);
});

test('a disk that refuses them stops nothing', async () => {
  const folder = newFolder();
  const sensor = await live(folder);
  mkdirSync(fileIn(folder));
  sensor.hear(1, 0);
  sensor.advance(1_200_000);
  expect(sensor.warnings).toEqual(Array(2).fill(expect.stringMatching(/cannot be saved/)));
});

const OWN_CALLS_BYTES = 2 << 20;
const OWN_BYTES = (1 << 20) + OWN_CALLS_BYTES;

test('sizes and hashes of the tables stay as they are, or files of this version need a migration', async () => {
  const words = gunzipSync(readFileSync(fileIn(await used())));
  const hashOf = (bytes: Buffer): string =>
    createHash('sha256').update(bytes).digest('hex').slice(0, 16);
  expect(hashOf(words.subarray(0, -OWN_BYTES))).toBe('1c9e3274c2932247');
  expect(hashOf(words.subarray(-OWN_BYTES, -OWN_CALLS_BYTES))).toBe('6602749703ea1041');
  expect(hashOf(words.subarray(-OWN_CALLS_BYTES))).toBe('bdbfe5da2f60da74');
});

test.each([
  ['calls', OWN_CALLS_BYTES],
  ['services', OWN_BYTES],
])('a file from before the table of internal %s is used', async (_, missingBytes) => {
  const folder = await used();
  const words = gunzipSync(readFileSync(fileIn(folder)));
  writeFileSync(fileIn(folder), gzipSync(words.subarray(0, -missingBytes), { level: 1 }));
  const sensor = await live(folder);
  sensor.hear(2, 60);
  expect([sensor.pairs(), sensor.warnings]).toEqual([2, []]);
});

test.each([
  ['an interface keeps', 'live:eth0', 2],
  ['piped captures of different times do not keep', 'pcap:-', 1],
])('%s them when the clock is set back', async (_, capture, pairs) => {
  const sensor = await live(newFolder());
  sensor.hear(1, 600, { capture });
  for (let k = 0; k < 30; k += 1) sensor.hear(2, k, { capture });
  expect(sensor.pairs()).toBe(pairs);
});

test('an interface keeps them when the clock is set forward just after the start', async () => {
  const sensor = await live(await used());
  sensor.hear(2, 60);
  const ageS = sensor.oldestS();
  sensor.hear(3, 7_200);
  expect(sensor.oldestS()).toBe(ageS + 1);
});

test('a sensor that finds no file descriptor for them does not start without them', async () => {
  const folder = await used();
  await expect(shortOfFiles(folder, () => live(folder))).rejects.toThrow('EMFILE');
});

test('one I/O error does not cost the relations, and a lasting one does not prevent the start', async () => {
  const folder = await used();
  expect((await failingOnce('readFileSync', folder, () => live(folder))).warnings).toEqual([]);
  expect((await shortOfFiles(folder, () => live(folder), 'EIO')).warnings).toHaveLength(1);
});

test('they outlive a restart after the clock was set back to before the start', async () => {
  const folder = newFolder();
  const first = await live(folder);
  first.hear(1, 7_200);
  for (let atS = 0; atS < 30; atS++) first.hear(2, atS);
  first.stop();
  const next = await live(folder);
  next.hear(3, 60);
  expect(next.pairs()).toBe(3);
});
