import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { config as featuresConfig } from '#actors/features/config.ts';
import { createMeter } from '#actors/features/meter/meter.ts';
import { config } from '#actors/telemetry/config.ts';
import type { Commands, Self } from '#actors/telemetry/core.ts';
import { usableFiles } from '#actors/telemetry/inspect.ts';
import { io } from '#actors/telemetry/io.ts';
import { FEATURE_NAMES, PACKET, recordsOf } from '#proto/flow-batch.ts';
import type { IoAdapter, IoPort } from '#runtime/actor.ts';
import { until } from '#test/kit/actors/system.ts';
import { shortOfFiles } from '#test/kit/machine/shortage.ts';
import { ethernet, ip4, pcap, tcp } from '#test/kit/traffic/packets.ts';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(path.join(tmpdir(), 'telemetry-'));
});
afterEach(() => {
  rmSync(folder, { recursive: true, force: true });
});

const capture = (packets: number): Uint8Array =>
  pcap(
    Array.from({ length: packets }, (_, i) => ({
      timeUs: 1_700_000_000_000_000 + i,
      frame: ethernet(ip4('10.0.0.1', '10.0.0.2', 6, tcp({ from: 1_000 + i, to: 80, flags: 'S' }))),
    })),
  );

const put = (name: string, bytes: Uint8Array | string): string => {
  const file = path.join(folder, name);
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, bytes);
  return file;
};

type Opened = {
  readonly adapter: IoAdapter<Commands>;
  readonly messages: Self[];
  readonly log: string[];
  readonly counters: Record<string, number>;
};

const open = async (source: object, settings: object = {}, now = Date.now): Promise<Opened> => {
  const messages: Self[] = [];
  const log: string[] = [];
  const counters: Record<string, number> = {};
  const dataDir = path.join(folder, 'state');
  const port = {
    // The adapter reuses the memory of its batches, which the core has passed on by then.
    deliver: (message: Self) => messages.push(structuredClone(message)) > 0,
    path: 'detection.telemetry',
    dataDir,
    now,
    log: (level: string, text: string) => log.push(`${level} ${text}`),
    emit: (name: string, value: number) => {
      counters[name] = (counters[name] ?? 0) + value;
    },
    gauge: () => undefined,
  } as Partial<IoPort<Self>> as IoPort<Self>;
  const adapter = await io(config.parse({ source, ...settings }), port);
  return { adapter, messages, log, counters };
};

/** Reads a source to its end, file after file, as the core would. */
const readAll = async ({ adapter, messages }: Opened): Promise<Self[]> => {
  const seen: Self[] = [];
  for (;;) {
    await adapter.commands.begin({});
    for (;;) {
      const message = messages.shift();
      if (message === undefined) throw new Error('no message');
      seen.push(message);
      if (message.kind === 'began' && message.complete) return seen;
      if (message.kind === 'settled' && message.more) break;
      if (message.kind === 'settled') return seen;
      const epoch = 'epoch' in message ? message.epoch : 0;
      if (message.kind === 'read' && message.fileEnd) await adapter.commands.settle({ epoch });
      else await adapter.commands.next({ epoch });
    }
  }
};

const counts = (messages: readonly Self[]): number[] =>
  messages.flatMap((message) => (message.kind === 'read' ? [message.batch.count] : []));

/** Returns the epoch in which the source began. */
const epochOf = (messages: readonly Self[]): number => {
  const [began] = messages;
  if (began?.kind !== 'began') throw new Error('the source has not begun');
  return began.epoch;
};

test('finished files are not read again when the order of their folder has changed', async () => {
  const source = { kind: 'pcap', path: path.dirname(put('in/lan.pcap1', capture(1))) };
  put('in/wan.pcap1', capture(2));
  const before = await open(source);
  await readAll(before);
  await before.adapter.close?.();
  put('in/lan.pcap2', capture(3));
  const after = await open(source);
  expect(counts(await readAll(after))).toEqual([3]);
  await after.adapter.close?.();
});

test('a folder is read in the order of its names, plain and packed, an epoch a file', async () => {
  put('in/b.pcap.gz', gzipSync(capture(3)));
  put('in/a.pcap', capture(2_100));
  put('in/.hidden', 'no');
  put('in/README.txt', 'what is here');
  const opened = await open({ kind: 'pcap', path: path.join(folder, 'in') });
  const messages = await readAll(opened);
  expect(messages[0]).toMatchObject({ kind: 'began', isRecorded: true });
  const first = epochOf(messages);
  const kinds = messages.map((message) =>
    message.kind === 'began' ? `${message.epoch - first} ${message.capture}` : message.kind,
  );
  expect(kinds).toEqual([
    '0 pcap:a.pcap',
    'read',
    'read',
    'read',
    'settled',
    '1 pcap:b.pcap.gz',
    'read',
    'settled',
  ]);
  expect(counts(messages)).toEqual([1_000, 1_000, 100, 3]);
  const ends = messages.flatMap((message) => (message.kind === 'read' ? [message.end] : []));
  expect(ends).toEqual([false, false, false, true]);
  expect(opened.counters.packets_read).toBe(2_103);
  expect(opened.log.filter((line) => line.startsWith('warn'))).toEqual([
    expect.stringMatching(/README.txt is not a capture/),
  ]);
  await opened.adapter.close?.();
});

test('after a crash the file that was not finished is read again from its start', async () => {
  put('in/a.pcap', capture(2));
  put('in/b.pcap', capture(5));
  const source = { kind: 'pcap', path: path.join(folder, 'in') };
  const crashed = await open(source);
  await crashed.adapter.commands.begin({});
  const epoch = epochOf(crashed.messages);
  await crashed.adapter.commands.next({ epoch });
  await crashed.adapter.commands.settle({ epoch });
  await crashed.adapter.commands.begin({});
  await crashed.adapter.commands.next({ epoch: epoch + 1 });
  await crashed.adapter.close?.();
  const again = await open(source);
  expect(counts(await readAll(again))).toEqual([5]);
  await again.adapter.close?.();
});

test('a source that has ended stays ended in its process, also after the machine was suspended', async () => {
  const source = { kind: 'pcap', path: put('a.pcap', capture(2)) };
  const first = await open(source);
  expect(counts(await readAll(first))).toEqual([2]);
  await first.adapter.close?.();
  const restarted = await open(source, {}, () => Date.now() + 3_600_000);
  expect(counts(await readAll(restarted))).toEqual([]);
  await restarted.adapter.close?.();
});

test('a packed capture that ends early keeps what came before, with a warning', async () => {
  const packed = gzipSync(capture(4_000));
  const file = put('cut.pcap.gz', packed.subarray(0, packed.length >> 1));
  const opened = await open({ kind: 'pcap', path: file });
  const total = counts(await readAll(opened)).reduce((sum, count) => sum + count, 0);
  expect(total).toBeGreaterThan(1_000);
  expect(opened.counters.packets_read).toBe(total);
  expect(opened.log.join('\n')).toContain(`${file} is truncated after packet ${total}`);
  await opened.adapter.close?.();
});

test('a plain capture cut within a record keeps what came before, with a warning', async () => {
  const whole = capture(3);
  const file = put('cut.pcap', whole.subarray(0, whole.length - 5));
  const opened = await open({ kind: 'pcap', path: file });
  expect(counts(await readAll(opened))).toEqual([2]);
  expect(opened.log.join('\n')).toContain('truncated after packet 2: the last record is cut off');
  await opened.adapter.close?.();
});

test.each([
  ['a missing file', 'nowhere.pcap', undefined, /nowhere\.pcap does not exist: give the path/],
  ['no capture', 'table.csv', 'a,b\n', /table\.csv is not a capture .*: give a pcap or pcapng/],
  ['an empty file', 'empty.pcap', '', /empty\.pcap is empty/],
])('%s is refused with its path and a remedy', async (_, name, content, message) => {
  const file = content === undefined ? path.join(folder, name) : put(name, content);
  const found = usableFiles({ kind: 'pcap', path: file });
  expect(found.ok ? '' : found.error).toMatch(message);
  await expect(open({ kind: 'pcap', path: file })).rejects.toThrow(message);
});

const TABLE = `${FEATURE_NAMES.join(',')}\n`;
const inTar = (name: string): Uint8Array => {
  const header = Buffer.alloc(1_024);
  header.write(name);
  header.write('ustar', 257);
  return header;
};

test.each([
  ['pcap', gzipSync(gzipSync(capture(3))), /is compressed twice: decompress it once/],
  ['pcap', gzipSync(inTar('x.pcap')), /is a tar archive: unpack it first/],
  ['flows', Buffer.of(0x0c, 0xa5, 2, 0), /is a flow file of nfdump/],
  ['flows', 'PAR1\x15\x04\x15', /is a Parquet file: convert it to CSV/],
  ['pcap', TABLE, /is not a capture but a table of flows: set kind of the source to flows/],
  ['flows', capture(3), /is a capture, not a table of flows: set kind of the source to pcap/],
  ['pcap', '12:00:01 IP a.1 > b.2: Flags [S]\n', /but text: .* tcpdump writes by itself with -w/],
  ['pcap', Buffer.from('\uFEFF\u00d4\u00c3', 'utf16le'), /is not a capture but text/],
  [
    'pcap',
    Buffer.from('TRSNIFF data\0\x1a'),
    /editcap -F pcap converts other formats that Wireshark opens/,
  ],
] as const)(
  'a source of %s that is something else is refused with what it is: %#',
  (kind, bytes, message) => {
    const found = usableFiles({ kind, path: put('given', bytes) });
    expect(found.ok ? '' : found.error).toMatch(message);
  },
);

const damagedGzip = (): Uint8Array => {
  const bytes = gzipSync(capture(3));
  bytes.fill(0xff, 30, 40);
  return bytes;
};

const withoutDates = (): string => {
  const zeros = FEATURE_NAMES.map(() => 0).join(',');
  const rows = Array.from({ length: 40 }, (_, i) => `${10 + i}:44.8,${zeros}`);
  return [`timestamp,${FEATURE_NAMES.join(',')}`, ...rows].join('\n');
};

test.each([
  [
    'flows',
    'shown.csv',
    withoutDates(),
    /40 of 40 rows .*: 40 because for example timestamp is "10:44.8", which has lost its date/,
  ],
  [
    'pcap',
    'text-mode.pcap',
    Buffer.from(Buffer.from(capture(3)).toString('latin1').replaceAll('\0\0', '\0\r'), 'latin1'),
    /text-mode.pcap has no valid record after packet \d+, .* a transfer in text mode causes such damage/,
  ],
  ['pcap', 'header.pcap', capture(3).subarray(0, 20), /truncated after packet 0/],
  ['pcap', 'damaged.pcap.gz', damagedGzip(), /packet 0: the gzip stream is damaged/],
  [
    'pcap',
    'wifi.pcap',
    pcap([{ timeUs: 1e15, frame: [1, 2, 3, 4] }], { link: 147 }),
    /1 of 1 packets \(100 %\) are left out: 1 of link type 147/,
  ],
  [
    'pcap',
    'arp.pcap',
    pcap([{ timeUs: 1e15, frame: [...Array(12).fill(1), 8, 6, 0, 1] }]),
    /1 without IP/,
  ],
])(
  'a source of %s that is all left out is called useless, with the reason: %s',
  async (kind, name, bytes, why) => {
    const opened = await open({ kind, path: put(name, bytes) });
    await opened.adapter.commands.begin({});
    await opened.adapter.commands.next({ epoch: 1 });
    expect(opened.messages.at(-1)).toMatchObject({
      kind: 'useless',
      text: expect.stringMatching(why),
    });
    expect(opened.log.join('\n')).toMatch(why);
    await opened.adapter.close?.();
  },
);

test('an empty folder is refused', () => {
  mkdirSync(path.join(folder, 'none'));
  const found = usableFiles({ kind: 'flows', path: path.join(folder, 'none') });
  expect(found.ok ? '' : found.error).toMatch(/holds no file/);
});

test('a table with wrong columns is refused by the names of those that are missing', () => {
  const file = put('wrong.csv', 'src_ip,dst_ip,bytes\n1,2,3\n');
  const found = usableFiles({ kind: 'flows', path: file });
  expect(found.ok ? '' : found.error).toMatch(
    /is not a table of flows: 79 of 79 columns are missing/,
  );
});

test.each([0, 1])('a table with %i SYNs is warned of only if it has none', async (syns) => {
  const row = (syn_flag_cnt: number) => {
    const cells: Record<string, number> = { protocol: 6, fin_flag_cnt: 1, syn_flag_cnt };
    return `${FEATURE_NAMES.map((name) => cells[name] ?? 0)}\n`;
  };
  const file = put('flows.csv', TABLE + row(0).repeat(20) + row(syns) + row(0));
  const opened = await open({ kind: 'flows', path: file });
  await readAll(opened);
  expect(opened.log.filter((line) => /^warn .* pyflowmeter/.test(line))).toHaveLength(1 - syns);
});

test('made-up traffic has been under way before the first batch: flows have ended in it already', async () => {
  const opened = await open({ kind: 'synthetic' });
  const meter = createMeter(featuresConfig.parse({}));
  await opened.adapter.commands.begin({});
  await opened.adapter.commands.next({ epoch: 1 });
  await opened.adapter.commands.next({ epoch: 1 });
  for (const message of opened.messages) {
    if (message.kind !== 'read' || message.batch.shape !== 'packets') continue;
    const view = recordsOf(message.batch.packets);
    for (let row = 0; row < message.batch.count; row++) meter.packet(view, row);
  }
  expect(meter.take(true).reduce((sum, { count }) => sum + count, 0)).toBeGreaterThan(0);
  await opened.adapter.close?.();
});

test('generated packets bear the time at which they are handed out', async () => {
  const opened = await open({ kind: 'synthetic', ratePps: 2_000 }, { batchDelayMs: 20 });
  await opened.adapter.commands.begin({});
  const beganMs = Date.now();
  let total = 0;
  // The first packets cover the seconds before the start, so the test reads on until it gets a later one.
  await until(async () => {
    await opened.adapter.commands.next({ epoch: 1 });
    const read = opened.messages.splice(0).findLast((one) => one.kind === 'read');
    if (read?.batch.shape !== 'packets' || read.batch.count === 0) return false;
    total += read.batch.count;
    const lastMs = PACKET.get.timeUs(recordsOf(read.batch.packets), read.batch.count - 1) / 1000;
    expect(lastMs).toBeLessThanOrEqual(Date.now());
    return lastMs > beganMs;
  });
  expect(total).toBeGreaterThan(20);
  await opened.adapter.close?.();
});

test.each([
  [128, [expect.stringMatching(/a\.pcap: 1 of 2 packets are cut off after 128 bytes.*exploits/)]],
  [1_500, []],
])('a snap length of %i bytes is named if it hides payloads', async (snap, warnings) => {
  const packets = [0, 1_460].map((bytes) => {
    const segment = [...tcp({ from: 1_000, to: 80, flags: 'A' }), ...Array(bytes).fill(65)];
    return { timeUs: 1e15 + bytes, frame: ethernet(ip4('10.0.0.1', '10.0.0.2', 6, segment)), snap };
  });
  const opened = await open({ kind: 'pcap', path: put('a.pcap', pcap(packets)) });
  await readAll(opened);
  expect(opened.log.filter((line) => line.startsWith('warn'))).toEqual(warnings);
  await opened.adapter.close?.();
});

test('a capture that finds no file descriptor is read when there is one again', async () => {
  put('in/a.pcap', capture(2));
  const second = put('in/b.pcap', capture(3));
  const opened = await open({ kind: 'pcap', path: path.join(folder, 'in') });
  const warnings = () => opened.log.filter((line) => line.startsWith('warn'));
  const { all } = await shortOfFiles(second, async () => {
    const all = readAll(opened);
    await until(() => warnings()[0]);
    return { all };
  });
  expect(counts(await all)).toEqual([2, 3]);
  expect(warnings()).toEqual([expect.stringMatching(/b\.pcap .*EMFILE.*waits/)]);
  await opened.adapter.close?.();
});

test('a source does not start without a capture that finds no file descriptor', async () => {
  put('in/a.pcap', capture(2));
  const starting = () => open({ kind: 'pcap', path: path.join(folder, 'in') });
  await expect(shortOfFiles(put('in/b.pcap', capture(3)), starting)).rejects.toThrow('EMFILE');
});
