/** What the reader makes of the bytes of batches that other producers have written. */
import { gzipSync, zstdCompressSync } from 'node:zlib';
import type { Broker } from 'kafkajs/src/broker/index.js';
import { expect, test } from 'vitest';
import { CHECKED_FETCH } from '#runtime/bus/kafka/batches.ts';
import { openHealth } from '#runtime/bus/kafka/health.ts';
import { openReader } from '#runtime/bus/kafka/reader.ts';
import { recordAt } from '#runtime/bus/kafka/record-at.ts';
import type { KafkaSettings } from '#runtime/bus/kafka/settings.ts';
import { int, record, sealed, sized } from '#test/kit/kafka/batch-bytes.ts';
import { openPartitions } from '#test/kit/kafka/partitions.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';

const [NONE, GZIP, LZ4, ZSTD] = [0, 1, 3, 4];
const MIB = 1 << 20;

type Batch = { readonly end: number; readonly bytes: Buffer };

const batch = (offset: number, count: number, codec: number, body: Buffer): Batch => {
  const span = Math.max(1, count);
  const front = [int(4, 0), int(1, 2), int(4, 0), int(2, codec), int(4, span - 1)];
  const rest = sized(...front, Buffer.alloc(30), int(4, count), body);
  return { end: offset + span, bytes: sealed(Buffer.concat([int(8, offset), rest])) };
};
const plain = (offset: number, text: string): Batch => batch(offset, 1, NONE, record(text));

/** A broker with these partitions, which cuts each off at its size limit unless that is within its first batch. */
const open = (partitions: readonly (readonly Batch[])[], version = 11, aborted = int(4, 0)) => {
  const since = (first: number, bytes: number) => Buffer.alloc(version >= first ? bytes : 0);
  const fetch: Broker['fetch'] = (request) => {
    const parts = request.topics[0]!.partitions.map(({ partition, fetchOffset, maxBytes }) => {
      const all = partitions[partition]!;
      const wanted = all.filter(({ end }) => end > Number(fetchOffset)).map(({ bytes }) => bytes);
      const bytes = Buffer.concat(wanted).subarray(0, Math.max(maxBytes, wanted[0]?.length ?? 0));
      const end = int(8, all.at(-1)!.end);
      const offsets = [end, end, since(5, 8), aborted, since(11, 4)];
      return Buffer.concat([int(4, partition), int(2, 0), ...offsets, sized(bytes)]);
    });
    const topic = [int(4, 1), int(2, 1), Buffer.from('t'), int(4, parts.length)];
    const { response } = CHECKED_FETCH.protocol({ version })(request);
    return response.decode(Buffer.concat([int(4, 0), since(7, 6), ...topic, ...parts])) as never;
  };
  const link = {
    ...openPartitions(partitions.map(() => 1)).link,
    node: async () => ({ fetch }) as Broker,
  };
  const [said, skipped]: [unknown[], number[]] = [[], []];
  const clock = { ms: 0 };
  const settings: Partial<KafkaSettings> = {
    ...{ now: () => clock.ms, ends: () => {} },
    say: (_level, text, fields) => void said.push({ text, ...fields }),
    skipped: (records) => void skipped.push(records),
  };
  const health = openHealth(settings.say!, () => 0);
  const reader = openReader(link, settings as KafkaSettings, health);
  const from = async (...at: readonly number[]) => {
    const { records, positions } = await reader.fetch('t', 'g', at, 1e6, PATIENCE_MS);
    return { texts: records.map(({ value }) => String(value.subarray(0, 9))), positions };
  };
  return { from, said, skipped, fetch, link, settings, clock };
};

const FIRST = { partition: 0, fetchOffset: '0', maxBytes: MIB } as const;
const REQUEST = {
  isolationLevel: 1,
  ...{ maxWaitTime: 0, minBytes: 1, maxBytes: MIB },
  topics: [{ topic: 't', partitions: [FIRST] }],
} as const;

test.for([4, 5, 7, 10, 11])('version %i of the response is understood', async (version) => {
  const packed = batch(1, 2, GZIP, gzipSync(Buffer.concat([record('b'), record('c', 1)])));
  const { from } = open([[plain(0, 'a'), packed], [plain(5, 'd')]], version);
  expect(await from(0, 5)).toEqual({ texts: ['a', 'b', 'c', 'd'], positions: [3, 6] });
});

test('the flags, the producer and the times in the header of a batch are understood', async () => {
  const [APPEND_TIME, TRANSACTION, MARKER] = [8, 16, 48];
  const of = (offset: number, flags: number, producer: number): Batch => {
    const made = batch(offset, 1, flags, record(String(offset)));
    Buffer.concat([int(8, 100), int(8, 200), int(8, producer)]).copy(made.bytes, 27);
    sealed(made.bytes);
    return made;
  };
  const log = [
    of(0, TRANSACTION, 7),
    of(1, TRANSACTION, 8),
    of(2, MARKER, 7),
    of(3, APPEND_TIME, 7),
  ];
  const { from, fetch } = open([log], 11, Buffer.concat([int(4, 1), int(8, 7), int(8, 0)]));
  expect((await from(0)).texts).toEqual(['1', '3']);
  const { messages } = (await fetch(REQUEST)).responses[0]!.partitions[0]!;
  expect(messages.map(({ timestamp }) => timestamp)).toEqual(['100', '100', '100', '200']);
});

/** One literal, repeated to more than 256 MiB. */
const lz4Flood = (): Buffer => {
  const block = Buffer.concat([Buffer.of(0x1f, 0, 1, 0), Buffer.alloc(1_060_000, 255), int(1, 0)]);
  const size = int(4, block.length).reverse();
  return Buffer.concat([Buffer.from('04224d18604082', 'hex'), size, block, int(4, 0)]);
};

/** Blocks that each repeat one byte 128 Ki times. */
const zstdFlood = (): Buffer =>
  Buffer.from(`28b52ffd0038${'02001000'.repeat(2048)}03001000`, 'hex');

test.for([
  ['gzip', 257, GZIP, () => Buffer.concat(Array(257).fill(gzipSync(record('x'.repeat(MIB)))))],
  ['lz4', 3, LZ4, lz4Flood],
  ['zstd', 3, ZSTD, zstdFlood],
  ['too many records', 500_001, NONE, () => record('x')],
] as const)(
  'a batch that is too large is skipped, counted and logged: %s',
  async ([, records, codec, body]) => {
    const { from, said, skipped } = open([[batch(0, records, codec, body()), plain(records, 'a')]]);
    expect(await from(0)).toEqual({ texts: [], positions: [records] });
    expect((await from(records)).texts).toEqual(['a']);
    expect(said).toMatchObject([
      { text: expect.stringContaining('too large'), partition: 0, offset: 0, records },
    ]);
    expect(skipped).toEqual([records]);
  },
);

test('the records beside a skipped batch are read, and it counts once if they are fetched again', async () => {
  const first = [plain(0, 'a'), batch(1, 600_000, NONE, record('x'))];
  const { from, skipped } = open([first, [plain(0, 'b')]]);
  const page = { texts: ['a', 'b'], positions: [600_001, 1] };
  expect([await from(0, 0), await from(0, 0), skipped]).toEqual([page, page, [600_000]]);
});

/** Three batches of two records. One byte of the second is changed. */
const damagedAt = (at: number, value: number): Batch[] => {
  const log = ['ab', 'cd', 'ef'].map(([one, other], k) =>
    batch(2 * k, 2, NONE, Buffer.concat([record(one!), record(other!, 1)])),
  );
  log[1]!.bytes[at] = value;
  return log;
};
const VALUE_AT = 67;

test.for([
  ['a value', VALUE_AT, 0x58],
  ['the length of a record', 61, 1],
  ['the codec', 22, GZIP],
  ['the number of records', 60, 1],
  ['the last offset', 24, 1],
  ['the first offset, which no checksum covers', 5, 1],
  ['the sign of the first offset', 0, 0x80],
  ['the format, to an old one', 16, 0],
  ['the format, to an unknown one', 16, 3],
] as const)(
  "a batch that is damaged on the broker's disk is skipped, counted and logged: %s",
  async ([, at, value]) => {
    const { from, said, skipped } = open([damagedAt(at, value)]);
    expect(await from(0)).toEqual({ texts: ['a', 'b'], positions: [2] });
    const page = { texts: [], positions: [4] };
    expect([await from(2), await from(2), skipped]).toEqual([page, page, [2]]);
    expect(await from(4)).toEqual({ texts: ['e', 'f'], positions: [6] });
    expect(said).toMatchObject([
      { text: expect.stringContaining('damaged'), partition: 0, offset: 2, records: 2 },
    ]);
  },
);

test('a damaged last batch is skipped as far as its header is credible, and else by one offset', async () => {
  const after = async (at: number) =>
    (await open([damagedAt(at, 1).slice(0, 2)]).from(2)).positions;
  expect([await after(VALUE_AT), await after(24), await after(5)]).toEqual([[4], [3], [3]]);
});

test('batches that are newer than the end which the broker reports are not taken for damage', async () => {
  const log = [plain(0, 'a'), plain(1, 'b'), plain(2, 'c'), { end: 1, bytes: Buffer.alloc(0) }];
  const { from, said } = open([log]);
  const texts = [(await from(0)).texts, (await from(1)).texts, (await from(2)).texts];
  expect([texts.flat(), said]).toEqual([['a', 'b', 'c'], []]);
});

test('a partition of which the broker sends nothing for a minute is named, and others are read', async () => {
  // A broker does so if the length of a batch is damaged and leads beyond its file.
  const log: Batch[] = [{ end: 4, bytes: Buffer.alloc(0) }];
  const { from, said, clock } = open([log, [plain(0, 'z')]]);
  expect(await from(2, 0)).toEqual({ texts: ['z'], positions: [2, 1] });
  clock.ms = 59_000;
  expect([await from(2, 1), said]).toEqual([{ texts: [], positions: [2, 1] }, []]);
  clock.ms = 60_000;
  await from(2, 1);
  log.splice(0, 1, ...damagedAt(0, 0));
  expect((await from(2, 1)).texts).toEqual(['c', 'd', 'e', 'f']);
  expect(said).toMatchObject([
    { text: expect.stringMatching(/partition 0 of t for g: .* nothing from offset 2/) },
    { text: expect.stringContaining('works again') },
  ]);
});

test('a damaged batch that the broker sends again from before the position costs no more records', async () => {
  const [, broken, last] = damagedAt(24, 1);
  const { from, said } = open([[{ ...broken!, end: 6 }, last!]]);
  expect([await from(4), said]).toEqual([{ texts: ['e', 'f'], positions: [6] }, []]);
});

test.for([1, 2, 3])('a batch that is damaged in transit %i times loses nothing', async (times) => {
  const [log, sent] = [damagedAt(0, 0), { count: 0 }];
  const flaky = {
    end: 4,
    get bytes() {
      return (sent.count++ < times ? damagedAt(VALUE_AT, sent.count) : log)[1]!.bytes;
    },
  };
  const { from, said } = open([[flaky, log[2]!]]);
  let page = await from(2);
  if (page.texts.length === 0) page = await from(...page.positions);
  expect([page.texts, said]).toEqual([['c', 'd', 'e', 'f'], []]);
});

test('a consumer that must lose nothing waits at the damage and says so, while other partitions are read', async () => {
  const log = damagedAt(VALUE_AT, 0x58);
  const { from, said, skipped, settings } = open([log, [plain(0, 'z')]]);
  Object.assign(settings, { waitsAtDamage: true });
  expect(await from(2, 0)).toEqual({ texts: ['z'], positions: [2, 1] });
  expect(await from(2, 1)).toEqual({ texts: [], positions: [2, 1] });
  log[1] = damagedAt(0, 0)[1]!;
  expect([(await from(2, 1)).texts, skipped]).toEqual([['c', 'd', 'e', 'f'], []]);
  expect(said).toMatchObject([
    {
      text: expect.stringContaining('offset 2 of partition 0 is damaged'),
      remedy: expect.stringContaining('before offset 4'),
    },
    { text: expect.stringContaining('works again') },
  ]);
});

test('a damaged record counts as gone, so that its topic is not taken for a recreated one', async () => {
  const { link } = open([damagedAt(VALUE_AT, 0x58)]);
  expect(await recordAt(link, 't', { partition: 0, offset: 2 })).toEqual({ outcome: 'dropped' });
});

test('an intact batch that cannot be decompressed is not skipped', async () => {
  const { from } = open([[batch(0, 1, GZIP, Buffer.from('no gzip'))]]);
  await expect(from(0)).rejects.toThrow('header');
});

test('a batch with more records than fit on the stack is read', async () => {
  const count = 130_000;
  const { fetch } = open([[batch(0, count, NONE, Buffer.alloc(8 * count, record('x')))]]);
  expect((await fetch(REQUEST)).responses[0]!.partitions[0]!.messages.length).toBe(count);
});

test('of many batches that are small only while compressed, a response opens 64 MiB', async () => {
  const body = zstdCompressSync(record('x'.repeat(16 * MIB)));
  const { fetch } = open([Array.from({ length: 8 }, (_, k) => batch(k, 1, ZSTD, body))]);
  const { messages, next } = (await fetch(REQUEST)).responses[0]!.partitions[0]!;
  expect([messages.length, next]).toEqual([4, 4]);
});

test('a batch that compaction has emptied is passed, although the next does not fit into the response', async () => {
  const { from } = open([[batch(0, 0, NONE, Buffer.alloc(0)), plain(1, 'x'.repeat(MIB))]]);
  expect(await from(0)).toEqual({ texts: [], positions: [1] });
  expect((await from(1)).positions).toEqual([2]);
});

test('the message format before Kafka 0.11 is read', async () => {
  const message = sized(
    int(4, 0),
    int(1, 1),
    int(1, 0),
    int(8, 0),
    sized(),
    sized(Buffer.from('a')),
  );
  const { from } = open([
    [{ end: 1, bytes: sealed(Buffer.concat([int(8, 0), message])) }, plain(1, 'b')],
  ]);
  expect(await from(0)).toEqual({ texts: ['a'], positions: [1] });
});

test('a compressed message of an old format is read whole after a damaged one', async () => {
  const old = (offset: number, codec: number, value: Buffer): Batch => {
    const message = sized(int(4, 0), int(1, 0), int(1, codec), sized(), sized(value));
    return { end: offset + 1, bytes: sealed(Buffer.concat([int(8, offset), message])) };
  };
  const [broken, ...inner] = ['a', 'b', 'c'].map((text, k) => old(k, NONE, Buffer.from(text)));
  broken!.bytes[26] = 0;
  const packed = old(2, GZIP, gzipSync(Buffer.concat(inner.map(({ bytes }) => bytes))));
  const { from, skipped } = open([[broken!, packed]]);
  const { positions } = await from(0);
  expect([await from(...positions), skipped]).toEqual([{ texts: ['b', 'c'], positions: [3] }, [1]]);
});
