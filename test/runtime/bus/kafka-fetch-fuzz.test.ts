/** Generated fetch responses: what the driver decodes is compared with kafkajs and with the log that they come from. */
import { createRequire } from 'node:module';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import fc from 'fast-check';
import type { Broker } from 'kafkajs/src/broker/index.js';
import { expect, test } from 'vitest';
import { CHECKED_FETCH } from '#runtime/bus/kafka/batches.ts';
import { checkedBatches } from '#runtime/bus/kafka/checksums.ts';
import { openLz4, openSnappy } from '#runtime/bus/kafka/codecs.ts';
import { openReader, recordOf } from '#runtime/bus/kafka/reader.ts';
import type { KafkaSettings } from '#runtime/bus/kafka/settings.ts';
import { int, record, sealed, sized } from '#test/kit/kafka/batch-bytes.ts';
import { openPartitions } from '#test/kit/kafka/partitions.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';

type Answer = Awaited<ReturnType<Broker['fetch']>> & { readonly clientSideThrottleTime?: number };
type Response = {
  readonly decode: (bytes: Buffer) => Promise<Answer>;
  readonly parse: (answer: Answer) => Promise<Answer>;
};
const RUNS = { seed: 2242, numRuns: 100 };
const [TRANSACTION, MARKER] = [16, 48];
const PACKERS = { 0: (bytes: Buffer) => bytes, 1: gzipSync, 4: zstdCompressSync } as const;

/** `kept` says for each offset of a batch whether compaction has left its record. */
const step = fc.record({
  kind: fc.constantFrom('old', 'plain', 'transaction', 'transaction', 'commit', 'abort'),
  producer: fc.integer({ min: 1, max: 2 }),
  codec: fc.constantFrom(0, 0, 1, 4),
  isAppendTime: fc.boolean(),
  kept: fc.array(fc.boolean(), { minLength: 1, maxLength: 3 }),
});
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;
const steps = fc.array(step, { maxLength: 10 });
const version = fc.integer({ min: 4, max: 11 });

const bytesOf = ({ kind, producer, codec, isAppendTime }: Step, at: number, kept: boolean[]) => {
  if (kind === 'old') {
    const value = sized(Buffer.from(String(at)));
    return Buffer.concat([int(8, at), sized(int(4, 0), int(2, 256), int(8, at), sized(), value)]);
  }
  const records = kept.flatMap((isKept, k) => (isKept ? [record(String(at + k), k)] : []));
  const role = { plain: 0, transaction: TRANSACTION, commit: MARKER, abort: MARKER }[kind];
  const flags = int(2, codec | role | (isAppendTime ? 8 : 0));
  const front = [int(4, 0), int(1, 2), int(4, 0), flags, int(4, kept.length - 1)];
  const middle = [int(8, at), int(8, at + 50), int(8, producer), int(6, 0), int(4, records.length)];
  const body = PACKERS[codec](Buffer.concat(records));
  return Buffer.concat([int(8, at), sized(...front, ...middle, body)]);
};

/** A partition in which every transaction has ended. `visible` are the offsets that a consumer must get. */
const logOf = (given: readonly Step[]) => {
  const closing = [1, 2].map((producer): Step => {
    return { kind: 'commit', producer, codec: 0, isAppendTime: false, kept: [] };
  });
  const batches: { end: number; bytes: Buffer }[] = [];
  const aborted: { producer: number; first: number; last: number }[] = [];
  const open = new Map<number, { first: number; offsets: number[] }>();
  const visible: number[] = [];
  let at = 0;
  for (const one of [...given, ...closing]) {
    const { kind, producer } = one;
    const kept = kind === 'plain' || kind === 'transaction' ? one.kept : [true];
    const offsets = kept.flatMap((isKept, k) => (isKept ? [at + k] : []));
    const { first = at, offsets: earlier = [] } = open.get(producer) ?? {};
    if (kind === 'old' || kind === 'plain') visible.push(...offsets);
    else if (kind === 'transaction')
      open.set(producer, { first, offsets: [...earlier, ...offsets] });
    else if (open.delete(producer) && kind === 'abort') aborted.push({ producer, first, last: at });
    else visible.push(...earlier);
    batches.push({ end: at + kept.length, bytes: sealed(bytesOf(one, at, kept)) });
    at += kept.length;
  }
  return { batches, aborted, end: at, visible: visible.sort((a, b) => a - b) };
};

type Asked = { readonly log: ReturnType<typeof logOf>; partition: number; from: number };
type Manner = { version: number; cutAt: number; errorCode?: number; throttleMs?: number };

/** As from a broker, only the first batch of the response is whole whatever its size. */
const responseOf = (asked: readonly Asked[], manner: Manner): Buffer => {
  const { cutAt, errorCode = 0, throttleMs = 0 } = manner;
  const since = (first: number, bytes: number) => Buffer.alloc(manner.version >= first ? bytes : 0);
  let isFirst = true;
  const parts = asked.flatMap(({ log, partition, from }) => {
    const wanted = log.batches.filter(({ end }) => end > from).map(({ bytes }) => bytes);
    const size = Math.max(cutAt, isFirst ? (wanted[0]?.length ?? 0) : 0);
    isFirst &&= wanted.length === 0;
    const aborted = log.aborted.filter(({ last }) => last >= from);
    return [
      ...[int(4, partition), int(2, errorCode), int(8, log.end), int(8, log.end), since(5, 8)],
      int(4, aborted.length),
      ...aborted.flatMap(({ producer, first }) => [int(8, producer), int(8, first)]),
      ...[since(11, 4), sized(Buffer.concat(wanted).subarray(0, size))],
    ];
  });
  const topic = [int(4, 1), int(2, 1), Buffer.from('t'), int(4, asked.length)];
  return Buffer.concat([int(4, throttleMs), since(7, 6), ...topic, ...parts]);
};

const OURS = {
  topics: [{ partitions: [{ partition: 0, fetchOffset: '0' }] }],
} as const;
const ours = (version: number) => CHECKED_FETCH.protocol({ version })(OURS).response as Response;
const theirs = (version: number): Response =>
  createRequire(import.meta.url)(`kafkajs/src/protocol/requests/fetch/v${version}/response.js`);

/** The parts of a response that the driver and its connection use. */
const meaningOf = async ({ decode, parse }: Response, bytes: Buffer) => {
  const answer = await decode(bytes);
  const partitions = answer.responses[0]!.partitions.map((one) => ({
    ends: [one.highWatermark, one.lastStableOffset, one.abortedTransactions],
    records: one.messages.map((message) => {
      const { isControlRecord, batchContext: batch } = message;
      const role = [isControlRecord, batch?.producerId, batch?.inTransaction];
      return [recordOf(one.partition, message), role];
    }),
  }));
  const refusal = await parse(answer).then(() => '', String);
  return { partitions, refusal, throttleMs: answer.clientSideThrottleTime ?? 0 };
};

test('a response means what it means to kafkajs, in every version and wherever it is cut off', async () => {
  const manner = fc.record({
    version,
    // kafkajs fails on a partition that is cut off before it names its format.
    cutAt: fc.integer({ min: 17, max: 600 }),
    errorCode: fc.constantFrom(0, 0, 1, 6),
    throttleMs: fc.nat(1000),
  });
  const property = fc.asyncProperty(steps, steps, manner, async (first, second, how) => {
    // kafkajs fails on the old format after the new one.
    const logs = [first, second].map((given) =>
      logOf(given.toSorted((a, b) => Number(b.kind === 'old') - Number(a.kind === 'old'))),
    );
    const bytes = responseOf(
      logs.map((log, partition) => ({ log, partition, from: 0 })),
      how,
    );
    const expected = await meaningOf(theirs(how.version), bytes);
    expect(await meaningOf(ours(how.version), bytes)).toEqual(expected);
  });
  await fc.assert(property, RUNS);
});

/** Reads each log from `start` to its end, and returns the offsets that the values of its records name. Every fetch must move on. */
const consumed = async (all: readonly Asked['log'][], how: Manner, start: number) => {
  const fetch: Broker['fetch'] = ({ topics }) => {
    const asked = topics[0]!.partitions.map(({ partition, fetchOffset }) => {
      return { log: all[partition]!, partition, from: Number(fetchOffset) };
    });
    return ours(how.version).decode(responseOf(asked, how));
  };
  const { link } = openPartitions(all.map(() => 1));
  const settings: Partial<KafkaSettings> = { now: () => 0, ends: () => {}, say: () => {} };
  const reader = openReader(
    { ...link, node: async () => ({ fetch }) as Broker },
    settings as KafkaSettings,
    { failed: () => {}, worked: () => {} },
  );
  const got = all.map((): number[] => []);
  let at: readonly number[] = all.map(({ end }) => Math.min(start, end));
  while (all.some(({ end }, k) => at[k] !== end)) {
    const { records, positions } = await reader.fetch('t', 'g', at, 3, PATIENCE_MS);
    for (const { partition, value } of records) got[partition]!.push(Number(String(value)));
    expect(positions).not.toEqual(at);
    expect(positions.filter((one, k) => one < at[k]! || one > all[k]!.end)).toEqual([]);
    at = positions;
  }
  return got;
};

test('a consumer gets each committed record once and in order, and every fetch moves it on', async () => {
  const manner = fc.record({ version, cutAt: fc.nat(400) });
  const logs = fc.array(steps.map(logOf), { minLength: 1, maxLength: 3 });
  const property = fc.asyncProperty(logs, manner, fc.nat(4), async (all, how, start) => {
    expect(await consumed(all, how, start)).toEqual(
      all.map(({ visible }) => visible.filter((offset) => offset >= start)),
    );
  });
  await fc.assert(property, RUNS);
});

/** The offset, the length and the leader's epoch come before, and no checksum covers them. */
const CHECKED_FROM = 16;

test('a changed byte costs the records of its batch and no others', async () => {
  const manner = fc.record({ version, cutAt: fc.nat(1000) });
  const change = fc.tuple(fc.nat(), fc.nat(), fc.integer({ min: 1, max: 255 }));
  const property = fc.asyncProperty(steps, manner, change, async (given, how, [k, at, bits]) => {
    const log = logOf(given);
    const { bytes, end } = log.batches[k % log.batches.length]!;
    const first = Number(bytes.readBigInt64BE(0));
    bytes[CHECKED_FROM + (at % (bytes.length - CHECKED_FROM))]! ^= bits;
    const others = log.visible.filter((offset) => offset < first || offset >= end);
    expect(await consumed([log], how, 0)).toEqual([others]);
  });
  // The marker of an aborted transaction is damaged, and its producer commits the next one.
  const aborting = (['transaction', 'abort', 'transaction'] as const).map((kind): Step => {
    return { kind, producer: 1, codec: 0, isAppendTime: false, kept: [true] };
  });
  const how = { version: 11, cutAt: 1000 };
  await fc.assert(property, { ...RUNS, examples: [[aborting, how, [1, 50, 1]]] });
});

test('a batch that is shorter than any header is damaged, whatever its format', () => {
  for (const kind of ['old', 'plain'] as const) {
    const one: Step = { kind, producer: 1, codec: 0, isAppendTime: false, kept: [true] };
    const bytes = sealed(bytesOf(one, 0, one.kept));
    for (let length = 0; length <= 16; length++) {
      bytes.writeUInt32BE(length, 8);
      for (const sent of [bytes, bytes.subarray(0, 12 + length)]) {
        expect(checkedBatches(sent, Infinity)).toMatchObject({
          batches: [],
          damaged: { end: undefined },
        });
      }
    }
  }
});

const damage = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 3 });

const damaged = (bytes: Buffer, changes: readonly (readonly [number, number])[]): Buffer => {
  const copy = Buffer.from(bytes);
  for (const [at, value] of changes) copy[at % copy.length] = value;
  return copy;
};

test('a damaged response is decoded or refused with an error', async () => {
  const property = fc.asyncProperty(steps, version, damage, async (given, version, changes) => {
    const answer = (log: Asked['log']) =>
      responseOf([{ log, partition: 0, from: 0 }], { version, cutAt: 1000 });
    const log = logOf(given);
    // Only damage that was there before the checksum was made reaches the decoders of records.
    const batches = log.batches.map((one) => ({
      ...one,
      bytes: sealed(damaged(one.bytes, changes)),
    }));
    for (const bytes of [damaged(answer(log), changes), answer({ ...log, batches })]) {
      await ours(version)
        .decode(bytes)
        .catch((error: unknown) => expect(error).toBeInstanceOf(Error));
    }
  });
  await fc.assert(property, RUNS);
});

/** Both hold the literal `abcd`, a copy of eight bytes from four back, and the literal `e`. */
const SNAPPY = '0d0c6162636411040065';
const LZ4 = '04224d18604082090000004461626364040010650000000000';

test.for([
  ['snappy', openSnappy, SNAPPY],
  ['snappy from Java', openSnappy, `82534e415050590000000001000000010000000a${SNAPPY}`],
  ['lz4', openLz4, LZ4],
] as const)('damaged data is refused, or gives no byte that it lacks: %s', ([, open, hex]) => {
  const whole = Buffer.from(hex, 'hex');
  expect(String(open(whole))).toBe('abcdabcdabcde');
  const property = fc.property(damage, (changes) => {
    const bytes = damaged(whole, changes);
    try {
      return open(bytes).every((byte) => bytes.includes(byte));
    } catch (error) {
      return error instanceof Error;
    }
  });
  fc.assert(property, RUNS);
});
