/** Captures as users supply them: split by rotation, compressed, or piped. */
import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import path from 'node:path';
import { constants, gzipSync, zstdCompressSync } from 'node:zlib';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { config } from '#actors/features/config.ts';
import { createMeter, type FlowBatch } from '#actors/features/meter/meter.ts';
import { captureReader } from '#actors/telemetry/capture/reader.ts';
import { describeFile, openBytes } from '#actors/telemetry/files.ts';
import { recordingReading } from '#actors/telemetry/opening.ts';
import { fileReading } from '#actors/telemetry/reading.ts';
import { FEATURE_NAMES, recordsOf } from '#proto/flow-batch.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { flowsOf } from '#test/kit/traffic/metering.ts';
import { type Captured, ethernet, ip4, pcap, tcp } from '#test/kit/traffic/packets.ts';
import { telemetryReader } from '#test/kit/traffic/telemetry-reader.ts';

const made = temporaryFolder('cybermesh-recordings-');
let count = 0;
const folder = (): string => {
  count += 1;
  const place = path.join(made.path, String(count));
  mkdirSync(place);
  return place;
};
afterEach(() => count === 0 || undefined);

const T0 = 1_700_000_000_000_000;
/** Forty connections that overlap, seven packets each. */
const PACKETS: readonly Captured[] = Array.from({ length: 40 }, (_, k) => k)
  .flatMap((k) =>
    ['S', 'A', 'PA', 'PA', 'PA', 'FA', 'A'].map((flags, i) => {
      const segment = tcp({ from: 1_000 + k, to: 80, flags, payload: flags === 'PA' ? 50 : 0 });
      const timeUs = T0 + k * 100_000 + i * 700_000;
      return { timeUs, frame: ethernet(ip4('10.0.0.1', '10.0.0.2', 6, segment)) };
    }),
  )
  .sort((a, b) => a.timeUs - b.timeUs);

/** Returns the flows that the features actor would get from a source, and the source's log. */
const flowsIn = async (source: string) => {
  const reader = await telemetryReader(folder(), { kind: 'pcap', path: source });
  const meter = createMeter(config.parse({}));
  const batches: FlowBatch[] = [];
  let epochs = 0;
  await reader.read(({ batch, fileEnd }) => {
    if (batch.shape !== 'packets') throw new Error('rows in a capture');
    const view = recordsOf(batch.packets);
    for (let row = 0; row < batch.count; row++) meter.packet(view, row);
    if (fileEnd) {
      meter.flush();
      epochs += 1;
    }
    batches.push(...meter.take(true));
    return 'on';
  });
  await reader.adapter.close?.();
  const flows = flowsOf(batches).map(({ firstUs, sourcePort, vector }) => [
    ...[firstUs, sourcePort, ...vector],
  ]);
  return { flows, epochs, log: reader.log };
};

const whole = async () => {
  const file = path.join(folder(), 'whole.pcap');
  writeFileSync(file, pcap(PACKETS));
  return flowsIn(file);
};

const DAYS = 'Jan-30-Fri Jan-31-Sat Feb-01-Sun Feb-02-Mon Feb-03-Tue Feb-04-Wed Feb-05-Thu'
  .split(' ')
  .concat('Feb-06-Fri Feb-07-Sat Feb-08-Sun Feb-09-Mon'.split(' '));
/** Eleven pieces, the first of which is the oldest. */
const pieces = Array.from({ length: 11 }, (_, i) => pcap(PACKETS.slice(i * 26, (i + 1) * 26)));

test.each([
  ['tcpdump -C', (i: number) => `x.pcap${i === 0 ? '' : i}`],
  [
    'a ring that began in its middle',
    (i: number) => `x.pcap${String((i + 5) % 11).padStart(2, '0')}`,
  ],
  ['dumpcap', (i: number) => `x_0000${i}_20231114221${i % 10}.pcap`],
  ['tcpdump -G with names of days', (i: number) => `x-${DAYS[i]}.pcap`],
  ['logrotate', (i: number) => `x.pcap${i === 10 ? '' : `.${10 - i}`}`],
])('captures cut by %s give the flows of the whole one', async (_, nameOf) => {
  const place = folder();
  for (const [i, piece] of pieces.entries()) {
    const packed = i % 2 === 0 && _ === 'tcpdump -C';
    writeFileSync(
      path.join(place, nameOf(i) + (packed ? '.gz' : '')),
      packed ? gzipSync(piece) : piece,
    );
  }
  const [cut, one] = [await flowsIn(place), await whole()];
  expect(one.flows).toHaveLength(40);
  expect(cut.flows).toEqual(one.flows);
  expect(cut.epochs).toBe(1);
});

test('a ring whose newest file is still empty is read in the order of its packets', async () => {
  const place = folder();
  // The names wrap around: pieces 6 to 10 have the lowest, followed by the empty file and then the oldest piece.
  const names = pieces.map((_, i) => `x.pcap${String((i + 6) % 12).padStart(2, '0')}`);
  for (const [i, piece] of pieces.entries()) writeFileSync(path.join(place, names[i]!), piece);
  writeFileSync(path.join(place, 'x.pcap05'), pcap([]));
  const [cut, one] = [await flowsIn(place), await whole()];
  expect(cut.flows).toEqual(one.flows);
  expect(cut.epochs).toBe(1);
});

test('captures of two interfaces, whose times overlap, are two recordings', async () => {
  const place = folder();
  for (const name of ['eth0.pcap', 'eth1.pcap'])
    writeFileSync(path.join(place, name), pcap(PACKETS));
  expect(await flowsIn(place)).toMatchObject({ epochs: 2 });
});

const HOUR_S = 3_600;
const packetsAt = (...seconds: number[]): Uint8Array =>
  pcap(seconds.map((s) => ({ ...PACKETS[0]!, timeUs: T0 + s * 1e6 })));

test.each([
  ['scan_1.pcap', 'scan_2.pcap', 1, 300, 1],
  ['scan_1.pcap', 'scan_2.pcap', 1, 900, 2],
  ['scan_01.pcap', 'scan_02.pcap', 1, 5 * HOUR_S, 2],
  ['day_1.pcap', 'day_2.pcap', 20 * HOUR_S, 4 * HOUR_S, 1],
  ['old_1.pcap', 'old_2.pcap', 900 * HOUR_S, 200 * HOUR_S, 2],
  ['trace-22.pcap', 'trace-03.pcap', 1, 5 * HOUR_S, 1],
  ['x.pcap', 'x.pcap1', 1, 60 * HOUR_S, 1],
  ['x.pcap', 'x.pcap1', 1, 200 * HOUR_S, 2],
  ['x_00001_20231117180000.pcapng', 'x_00002_20231120060000.pcapng', 1, 60 * HOUR_S, 1],
  ['x-Fri.pcap', 'x-Mon.pcap', 1, 60 * HOUR_S, 1],
  ['扫描1.pcap', '正常2.pcap', 1, 1, 2],
])(
  '%s and %s, of which the first lasts %i s and is followed by %i s of silence, are recordings: %i',
  async (first, second, lastsS, silenceS, epochs) => {
    const place = folder();
    writeFileSync(path.join(place, first), packetsAt(0, lastsS));
    writeFileSync(path.join(place, second), packetsAt(lastsS + silenceS));
    expect(await flowsIn(place)).toMatchObject({ epochs });
  },
);

test('an empty file does not join the recordings before and behind it', async () => {
  const place = folder();
  for (const [i, bytes] of [packetsAt(0), packetsAt(), packetsAt(900 * HOUR_S)].entries()) {
    writeFileSync(path.join(place, `scan_${i}.pcap`), bytes);
  }
  expect(await flowsIn(place)).toMatchObject({ epochs: 2 });
});

test.skipIf(!hasPrograms('xz'))(
  'captures packed with xz are joined only by the names of a rotation (needs xz)',
  async () => {
    const place = folder();
    const names = ['scan_1.pcap', 'scan_2.pcap', 'x.pcap', 'x.pcap1'];
    for (const [i, name] of names.entries()) writeFileSync(path.join(place, name), packetsAt(i));
    spawnSync('xz', ['-0', ...names], { cwd: place });
    expect(await flowsIn(place)).toMatchObject({ epochs: 3 });
  },
);

test('a dangling link and a subfolder are named, and the captures beside them are read', async () => {
  const place = folder();
  writeFileSync(path.join(place, 'x.pcap'), packetsAt(0));
  symlinkSync('nowhere', path.join(place, 'latest.pcap'));
  mkdirSync(path.join(place, 'older'));
  const { flows, log } = await flowsIn(place);
  expect(flows).toHaveLength(1);
  expect(log.join('\n')).toMatch(/latest.pcap is a link that leads to no file.*older is a folder/s);
});

test('captures that cat has joined are read to the last one, however the bytes come', () => {
  const nanos = pcap(PACKETS.slice(100, 200), { nanos: true, bigEndian: true });
  const bytes = Buffer.concat([pcap(PACKETS.slice(0, 100)), nanos, pcap(PACKETS.slice(200))]);
  const read = (chunkBytes: number) => {
    const reader = captureReader(0, 1_000);
    for (let at = 0; at < bytes.length; at += chunkBytes) {
      reader.push(bytes.subarray(at, at + chunkBytes));
    }
    return { ...reader.counts, truncated: reader.end().truncated };
  };
  const all = { packets: PACKETS.length, notIp: 0, malformed: 0, truncated: false };
  for (const chunkBytes of [bytes.length, 17, 1_001]) expect(read(chunkBytes)).toMatchObject(all);
});

const half = Math.floor(pcap(PACKETS).length / 2);
const inTwo = (pack: (bytes: Uint8Array) => Uint8Array): Uint8Array => {
  const bytes = pcap(PACKETS);
  return Buffer.concat([pack(bytes.subarray(0, half)), pack(bytes.subarray(half))]);
};

/** pzstd puts a skippable frame before each frame, with the size of that frame. */
const pzstd = (bytes: Uint8Array): Uint8Array => {
  const frame = zstdCompressSync(bytes);
  return Buffer.concat([Buffer.from(Uint32Array.of(0x184d2a50, 4, frame.length).buffer), frame]);
};

test.each([
  ['gzip', inTwo((bytes) => gzipSync(bytes))],
  ['zstd', inTwo((bytes) => zstdCompressSync(bytes))],
  [
    'zstd and the checksum that its command adds',
    inTwo((bytes) => zstdCompressSync(bytes, { params: { [constants.ZSTD_c_checksumFlag]: 1 } })),
  ],
  ['pzstd', inTwo(pzstd)],
])('a capture packed with %s in two parts is read to its end', async (_, bytes) => {
  const file = path.join(folder(), 'packed.pcap');
  writeFileSync(file, bytes);
  expect((await flowsIn(file)).flows).toEqual((await whole()).flows);
});

test('pieces packed with pzstd are read in the order of their packets', async () => {
  const place = folder();
  for (const [i, piece] of pieces.entries())
    writeFileSync(path.join(place, `${99 - i}.pcap.zst`), pzstd(piece));
  expect((await flowsIn(place)).flows).toEqual((await whole()).flows);
});

test.skipIf(!hasPrograms('xz'))('a capture packed with xz is read (needs xz)', async () => {
  const file = path.join(folder(), 'x.pcap');
  writeFileSync(file, pcap(PACKETS));
  spawnSync('xz', [file]);
  expect((await flowsIn(`${file}.xz`)).flows).toEqual((await whole()).flows);
});

test.skipIf(!hasPrograms('xz'))(
  'one packed with xz is read after another that was damaged, and so left in its middle (needs xz)',
  async () => {
    const place = folder();
    const damaged = Buffer.concat([pcap([]), Buffer.alloc(1 << 20, 0xff)]);
    writeFileSync(path.join(place, 'damaged.pcap'), damaged);
    writeFileSync(path.join(place, 'sound.pcap'), pcap(PACKETS));
    spawnSync('xz', ['-0', 'damaged.pcap', 'sound.pcap'], { cwd: place });
    expect((await flowsIn(place)).flows).toEqual((await whole()).flows);
  },
);

const UNSUPPORTED = 'stream was compressed with options that are not supported: decompress';

test.skipIf(!hasPrograms('xz')).each(['--check=sha256', '--lzma2=preset=0,dict=96MiB'])(
  'one packed with xz %s is not called damaged (needs xz)',
  async (option) => {
    const file = path.join(folder(), 'x.pcap.xz');
    writeFileSync(file, spawnSync('xz', ['-0', option], { input: pcap(PACKETS) }).stdout);
    expect((await flowsIn(file)).log.join('\n')).toContain(`the xz ${UNSUPPORTED}`);
  },
);

test('nor is one packed with zstd --long=30', async () => {
  const file = path.join(folder(), 'x.pcap.zst');
  // A frame with a window of 1 GiB and one empty block (RFC 8878, 3.1.1).
  writeFileSync(file, Buffer.from('28b52ffd00a0010000', 'hex'));
  expect((await flowsIn(file)).log.join('\n')).toContain(`the zstd ${UNSUPPORTED}`);
});

test.each(['zstd', 'gzip'])(
  'one packed with %s that was cut off keeps what came before',
  async (name) => {
    const bytes = pcap(Array.from({ length: 30 }, () => PACKETS).flat());
    const packed = name === 'zstd' ? zstdCompressSync(bytes) : gzipSync(bytes);
    const file = path.join(folder(), 'cut.pcap');
    writeFileSync(file, packed.subarray(0, packed.length - 9));
    const { log } = await flowsIn(file);
    expect(log.join('\n')).toMatch(
      new RegExp(`truncated after packet \\d+: the ${name} stream ends`),
    );
  },
);

test.skipIf(!hasPrograms('mkfifo', 'cat'))(
  'a named pipe is read as it comes (needs mkfifo and cat)',
  async () => {
    const place = folder();
    const pipe = path.join(place, 'pipe');
    const file = path.join(place, 'x.pcap.gz');
    writeFileSync(file, gzipSync(pcap(PACKETS)));
    spawnSync('mkfifo', [pipe]);
    const writer = spawn('sh', ['-c', `cat ${file} > ${pipe}`], { stdio: 'ignore' });
    const [piped, one] = [await flowsIn(pipe), await whole()];
    expect(readFileSync(file).length).toBeGreaterThan(0);
    expect(piped.flows).toEqual(one.flows);
    writer.kill();
  },
);

test.skipIf(!hasPrograms('mkfifo', 'cat'))(
  'a capture that comes through a pipe as a table of flows is named (needs mkfifo and cat)',
  async () => {
    const place = folder();
    const [pipe, file] = [path.join(place, 'pipe'), path.join(place, 'x.pcap')];
    writeFileSync(file, pcap(PACKETS));
    spawnSync('mkfifo', [pipe]);
    const writer = spawn('sh', ['-c', `cat ${file} > ${pipe}`], { stdio: 'ignore' });
    const reader = await telemetryReader(folder(), { kind: 'flows', path: pipe });
    await reader.read(() => 'stop');
    await reader.adapter.close?.();
    writer.kill();
    expect(reader.log.join('\n')).toMatch(/cannot be read: it is a capture, not a table of flows/);
  },
);

test('a file that a ring has dropped before its turn is a fault of that file alone', async () => {
  const place = path.join(folder(), 'x.pcap1');
  writeFileSync(place, packetsAt(0));
  const file = describeFile(place, statSync(place));
  rmSync(place);
  const opened = openBytes(file);
  // The failure occurs after the reader is opened and before its first batch is requested.
  await expect.poll(opened.fault).toBe('reading failed (ENOENT)');
  expect(await Array.fromAsync(opened.chunks())).toEqual([]);
});

test('a wild timestamp at the edge of a file neither reorders nor cuts a recording', async () => {
  const place = folder();
  const wildS = 90_000 * HOUR_S;
  const files = [packetsAt(0, 1, wildS), packetsAt(wildS, 3, 4), packetsAt(5, 6)];
  for (const [i, bytes] of files.entries()) writeFileSync(path.join(place, `x.pcap${i}`), bytes);
  const { flows, epochs, log } = await flowsIn(place);
  expect([flows.length, epochs]).toEqual([1, 1]);
  expect(log.join('\n')).toMatch(/x.pcap0: 1 of 3 packets have a timestamp far from/);
});

const ROW = FEATURE_NAMES.map(() => 1).join();

test.skipIf(!hasPrograms('mkfifo')).each([
  ['pcap', pcap(PACKETS), PACKETS.length],
  ['flows', Buffer.from(`${FEATURE_NAMES.join()}\n${`${ROW}\n`.repeat(1_200)}`), 1_200],
])(
  'what has come through a pipe of %s is handed on while its writer is silent (needs mkfifo)',
  async (kind, bytes, count) => {
    const pipe = path.join(folder(), 'pipe');
    spawnSync('mkfifo', [pipe]);
    const writer = await open(pipe, 'r+');
    onTestFinished(() => writer.close());
    const reader = await telemetryReader(folder(), { kind, path: pipe });
    let seen = 0;
    const reading = reader.read(({ batch }) => {
      seen += batch.count;
      return seen < count ? 'on' : 'stop';
    });
    await writer.writeFile(bytes);
    await expect.poll(() => seen).toBe(count);
    await reading;
    await reader.adapter.close?.();
  },
);

test.each([
  ['threads', (k: number) => k % 3, 1],
  ['time', (k: number) => Math.floor(k / 100), 0],
])(
  'a capture that is split by %s is warned of only if its parts overlap',
  async (_, partOf, warnings) => {
    const place = folder();
    for (const part of [0, 1, 2]) {
      const packets = PACKETS.filter((_, k) => partOf(k) === part);
      writeFileSync(path.join(place, `log.${part}.1700000000.pcap`), pcap(packets));
    }
    const { log } = await flowsIn(place);
    expect(JSON.stringify(log).match(/mergecap/g) ?? []).toHaveLength(warnings);
  },
);

test('two rotations of the same period in one folder are one recording each', async () => {
  const place = folder();
  for (const [i, piece] of pieces.entries())
    for (const link of ['lan', 'wan'])
      writeFileSync(path.join(place, `${link}.pcap${i || ''}`), piece);
  const { flows, epochs } = await flowsIn(place);
  expect([flows.length, epochs]).toEqual([80, 2]);
});

test('what one file has shown of the sensor holds for the rest of its recording', async () => {
  const place = folder();
  const twice = PACKETS.flatMap((packet) => [packet, packet]);
  for (const i of [0, 1])
    writeFileSync(path.join(place, `x.pcap${i}`), pcap(twice.slice(i * 280, (i + 1) * 280)));
  const uncut = path.join(folder(), 'x.pcap');
  writeFileSync(uncut, pcap(twice));
  expect((await flowsIn(place)).flows).toEqual((await flowsIn(uncut)).flows);
});

test('a recording that is closed during a read reports no damage and opens no more', async () => {
  const source = { kind: 'pcap' as const, path: path.join(folder(), 'x.pcap1'), tunnelsFrom: [] };
  writeFileSync(source.path, pcap(PACKETS));
  const file = describeFile(source.path, statSync(source.path));
  const events: string[] = [];
  const report = { emit: () => undefined, log: (_: string, text: string) => events.push(text) };
  const reading = recordingReading([file, file], 0, (one, index) => {
    events.push('opened');
    return fileReading(source, one, index, 10, [], report);
  });
  await Promise.all([reading.next(), reading.close()]);
  expect(events).toEqual(['opened']);
});
