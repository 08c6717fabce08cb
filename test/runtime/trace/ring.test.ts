import { Worker } from 'node:worker_threads';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { ActorPlace } from '#runtime/system/directory.ts';
import {
  type RawSpan,
  readSpans,
  ringBytes,
  SPANS_MAX,
  SpanWriter,
  unshownIn,
  writtenIn,
} from '#runtime/trace/ring.ts';
import { Sightings } from '#runtime/trace/sightings.ts';
import { textOf } from '#runtime/trace/tap.ts';

const memory = (): SharedArrayBuffer => new SharedArrayBuffer(ringBytes());

/** Writes a span whose fields are all `n`. */
const write = (writer: SpanWriter, n: number, kind = `kind${n % 7}`): void =>
  writer.write(
    { trace0: n, trace1: n, trace2: n, trace3: n, span0: n, span1: n, parent0: n, parent1: n },
    n & 0xff,
    -1,
    kind,
    1,
    n,
    n + 1,
  );

test('what is written is read, names and causes included, by a later writer continued', () => {
  const ring = memory();
  write(new SpanWriter(ring), 1, 'first');
  write(new SpanWriter(ring), 2, 'second');
  expect(readSpans(ring).spans).toEqual([
    {
      trace: [1, 1, 1, 1],
      span: [1, 1],
      parent: [1, 1],
      actor: 1,
      from: -1,
      kind: 'first',
      cause: 'answer',
      startMs: 1,
      endMs: 2,
    },
    expect.objectContaining({ kind: 'second', startMs: 2 }),
  ]);
});

test('the newest spans are kept; whoever reads on is told how many were lost', () => {
  const ring = memory();
  const writer = new SpanWriter(ring);
  for (let n = 1; n <= 10; n++) write(writer, n);
  const first = readSpans(ring, 0);
  expect(first).toMatchObject({ written: 10, lost: 0 });
  for (let n = 11; n <= 10 + SPANS_MAX + 50; n++) write(writer, n);
  const second = readSpans(ring, first.written);
  // The reader skips the slot that the writer may be overwriting.
  expect(second.lost).toBe(51);
  expect(second.spans.map((span) => span.startMs)).toEqual(
    Array.from({ length: SPANS_MAX - 1 }, (_, k) => 62 + k),
  );
  expect(readSpans(ring, second.written)).toMatchObject({ spans: [], lost: 0 });
  expect(writtenIn(ring)).toBe(10 + SPANS_MAX + 50);
});

test('only traces of a range are read where one is given', () => {
  const ring = memory();
  const writer = new SpanWriter(ring);
  for (const n of [5, -1, 0x70000000]) write(writer, n);
  const first = (spans: readonly RawSpan[]) => spans.map((span) => span.trace[0]);
  expect(first(readSpans(ring, 0, { least: 5, most: 5 }).spans)).toEqual([5]);
  expect(first(readSpans(ring, 0, { least: 0x80000000, most: 0xffffffff }).spans)).toEqual([-1]);
});

test('more kinds than names have room are shown as ?, long ones cut', () => {
  const ring = memory();
  const writer = new SpanWriter(ring);
  for (let n = 0; n < 520; n++) write(writer, n + 1, `kind number ${n}`);
  write(writer, 1000, 'x'.repeat(60));
  const kinds = readSpans(ring).spans.map((span) => span.kind);
  expect(kinds.slice(510, 514)).toEqual(['kind number 510', 'kind number 511', '?', '?']);
  expect(kinds.at(-1)).toBe('?');
  const other = memory();
  write(new SpanWriter(other), 1, 'x'.repeat(60));
  expect(readSpans(other).spans[0]!.kind).toBe('x'.repeat(40));
  writer.unshown(7);
  expect(unshownIn(ring, 7)).toBe(1);
});

test('no span is torn while another thread writes as fast as it can', async () => {
  const ring = memory();
  const worker = new Worker(new URL('./fixtures/writing.ts', import.meta.url), {
    workerData: { ring },
  });
  await new Promise((started) => worker.once('message', started));
  let after = writtenIn(ring);
  let seen = 0;
  let overtaken = 0;
  let torn = 0;
  while (seen < 200_000 || overtaken === 0) {
    const { spans, written, lost } = readSpans(ring, after);
    after = written;
    overtaken += lost;
    seen += spans.length;
    for (const { trace, span, parent, startMs, endMs } of spans) {
      const [n] = trace;
      const words = [...trace, ...span, ...parent, startMs, endMs - 1];
      if (words.some((one) => one !== n)) torn++;
    }
  }
  await worker.terminate();
  expect(torn).toBe(0);
});

test('the first spans of a thread that began after the exporter are exported too', () => {
  const sightings = new Sightings([], { carried: true, ratio: 1 }, () => {});
  const marks = [...sightings.written()];
  write(new SpanWriter(sightings.memoryOf(0).ring), 1);
  expect(sightings.spansSince(marks).spans).toHaveLength(1);
  expect(sightings.spansSince(marks).spans).toHaveLength(0);
});

test('a live trace counts what it leaves out beyond the 32 bits in which a thread does', () => {
  const sightings = new Sightings([], { carried: true, ratio: 0 }, () => {});
  const unshown = new Int32Array(sightings.memoryOf(0).ring, 8, 1);
  unshown[0] = 2 ** 32 - 1;
  const tap = sightings.openTap({ perSecondMax: 1 });
  const counts = [1, 2, 3].map(() => {
    Atomics.add(unshown, 0, 2e9);
    return sightings.readTap(tap).leftOut;
  });
  sightings.closeTap(tap);
  expect(counts).toEqual([2e9, 4e9, 6e9]);
});

test('a step has the same time whenever it is read, until the clock is set', () => {
  let nowMs = Math.ceil(performance.now());
  let originMs = performance.timeOrigin;
  vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  vi.spyOn(Date, 'now').mockImplementation(() => Math.floor(originMs + nowMs));
  onTestFinished(() => void vi.restoreAllMocks());
  const sightings = new Sightings([], { carried: true, ratio: 1 }, () => {});
  write(new SpanWriter(sightings.memoryOf(0).ring), 1);
  const timeOf = (): number => sightings.spansOf('')[0]!.startMs;
  const first = timeOf();
  for (let k = 0; k < 10; k++) {
    nowMs += 0.3;
    expect(timeOf()).toBeCloseTo(first, 2);
  }
  for (const stepMs of [60_000, -120_000]) {
    const before = timeOf();
    originMs += stepMs;
    expect(Math.abs(timeOf() - before - stepMs)).toBeLessThan(2);
  }
});

test('a live trace finds a branch, such as a pool, by the end of its path', () => {
  const paths = [
    'main.engines.rules',
    'main.engines.math',
    'main.more-engines.ml',
    'main.signer',
    'nodes.b.ann@5f0c',
  ];
  const places = paths.map((path, index) => ({ path, index, actor: 'any' }) as ActorPlace);
  const sightings = new Sightings(places, { carried: true, ratio: 0 }, () => {});
  onTestFinished(() => sightings.close());
  sightings.openTap({ actor: 'engines', perSecondMax: 1 });
  expect(sightings.specs()).toMatchObject([{ actors: [0, 1] }]);
  sightings.openTap({ from: 'ann', to: 'ann@5f0c', perSecondMax: 1 });
  expect(sightings.specs()[1]).toMatchObject({ from: [4], to: [4] });
  expect(() => sightings.openTap({ to: 'engins', perSecondMax: 1 })).toThrow('mean engines?');
});

test('a long kind does not mix up the names after restarts of the thread', () => {
  const ring = memory();
  const long = 'x'.repeat(50);
  for (const kind of [long, long, 'first', 'second']) write(new SpanWriter(ring), 1, kind);
  const cut = long.slice(0, 40);
  expect(readSpans(ring).spans.map(({ kind }) => kind)).toEqual([cut, cut, 'first', 'second']);
});

test('a kind may be in any script', () => {
  const ring = memory();
  write(new SpanWriter(ring), 1, '注文'.repeat(10));
  expect(readSpans(ring).spans[0]!.kind).toBe('注文'.repeat(10).slice(0, 13));
});

test('a live trace does not show the bytes of a message that another node has encoded', () => {
  const item = { body: Buffer.from('hunter2') };
  const [arrived, ordinary] = ['\0say', 'order'].map((kind) => ({ kind, item }));
  expect(textOf(arrived!)).not.toContain(item.body.toString('hex'));
  expect(textOf(ordinary!)).toContain(item.body.toString('hex'));
});
