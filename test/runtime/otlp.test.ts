import dns from 'node:dns';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { single } from '#runtime/metrics/family.ts';
import type { MetricsSnapshot } from '#runtime/metrics/numbers.ts';
import { metricsBody } from '#runtime/otlp/encode.ts';
import { type Exporter, openExporter, readHeaders } from '#runtime/otlp/exporter.ts';
import type { OtlpSettings } from '#runtime/spec.ts';
import type { Span } from '#runtime/trace/sightings.ts';
import { actor, testSystem, until } from '#test/kit/actors/system.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { type Collector, openCollector } from '#test/kit/servers/collector.ts';
import { fixture, openDriver } from './driver.ts';
import { scripted } from './fixtures/scripted.ts';
import { scriptedLine, to } from './scripts.ts';

let collector: Collector;
let exporter: Exporter | undefined;
afterEach(async () => {
  await exporter?.close();
  exporter = undefined;
  await collector.close();
});

const span = (n: number): Span => ({
  trace: n.toString(16).padStart(32, '0'),
  span: n.toString(16).padStart(16, '0'),
  parent: '',
  actor: 'echo',
  from: '',
  kind: 'note',
  cause: 'io',
  startMs: 1000,
  handledMs: 1,
});
const NOTHING: MetricsSnapshot = {
  actors: [],
  threads: [],
  deadLetters: { total: 0, byReason: {}, newest: [] },
  sparesReady: 0,
  slabsFree: 0,
  runtime: [],
};

const open = async (spans: Span[], given: Partial<OtlpSettings> = {}) => {
  collector = await openCollector();
  const said: string[] = [];
  exporter = openExporter(
    { url: collector.url, intervalMs: 20, ...given },
    {
      resource: { service: 'cybermesh', node: 'n', version: '1', pid: 2 },
      startMs: 0,
      now: () => 5000,
      spans: () => ({ spans: spans.splice(0), lost: 0 }),
      metrics: () => NOTHING,
      log: (level, text) => said.push(`${level} ${text}`),
    },
  );
  return { exporter, said };
};

test('without an interval, exports are ten seconds apart', async () => {
  const timers = vi.spyOn(globalThis, 'setTimeout');
  onTestFinished(() => timers.mockRestore());
  await open([], { intervalMs: undefined });
  expect(timers.mock.lastCall?.[1]).toBe(10_000);
});

/** A span on the wire. */
type Sent = { readonly name: string; readonly traceId: string; readonly spanId: string };
const sent = (): Sent[] =>
  collector.received
    .filter((one) => one.path === '/v1/traces')
    .flatMap(({ body }) => body.resourceSpans[0].scopeSpans[0].spans);

test('a node tells its recorded steps and all its numbers as OTLP, under its name', async () => {
  collector = await openCollector();
  const driver = openDriver();
  const system = await testSystem([actor('echo', fixture('echo')), driver.spec], {
    trace: { carried: true, ratio: 1 },
    otlp: { url: `${collector.url}/`, intervalMs: 100 },
  });
  await driver.heard('up');
  driver.run({ do: 'ask', to: '', message: { kind: 'say', text: 'x' }, tag: 'said' });
  await driver.heard('said');
  const spans = await until(() => sent().some(({ name }) => name === 'driver came') && sent());
  const say = spans.find((one) => one.name === 'echo say');
  const asked = spans.find((one) => one.name === 'driver orders')!;
  expect(say).toMatchObject({
    traceId: asked.traceId,
    parentSpanId: asked.spanId,
    kind: 5,
    startTimeUnixNano: expect.stringMatching(/^\d{19}$/),
    endTimeUnixNano: expect.stringMatching(/^\d{19}$/),
  });
  const metrics = await until(() =>
    collector.received.findLast(
      (one) => one.path === '/v1/metrics' && JSON.stringify(one.body).includes('handling_seconds'),
    ),
  );
  const { resource, scopeMetrics } = metrics.body.resourceMetrics[0];
  expect(resource.attributes).toContainEqual({
    key: 'service.name',
    value: { stringValue: 'cybermesh' },
  });
  expect(resource.attributes).toContainEqual({
    key: 'service.instance.id',
    value: { stringValue: 'test' },
  });
  const named = new Map(
    scopeMetrics[0].metrics.map((one: { name: string }) => [one.name, one] as const),
  ) as Map<string, Record<string, { dataPoints: Record<string, unknown>[] }>>;
  expect(named.get('cybermesh.actor.messages')).toMatchObject({
    sum: { isMonotonic: true, aggregationTemporality: 2 },
  });
  const [point] = named.get('cybermesh.actor.handling_seconds')!.histogram!.dataPoints;
  expect((point!.bucketCounts as string[]).length).toBe(
    (point!.explicitBounds as number[]).length + 1,
  );
  const total = (point!.bucketCounts as string[]).reduce((sum, n) => sum + Number(n), 0);
  expect(String(total)).toBe(point!.count);
  await system.until(() => /cybermesh_otlp_spans_exported_total [1-9]/.test(system.metricsText()));
  driver.close();
  await system.end();
});

test('what the collector cannot take now is sent again until it is taken, and said once', async () => {
  const spans = [span(1)];
  const { said } = await open(spans);
  collector.answer(503);
  await until(() => collector.received.filter(({ path: p }) => p === '/v1/traces').length >= 3);
  spans.push(span(2));
  const before = collector.received.length;
  collector.answer(200);
  await until(() => exporter!.counts().exported === 2);
  const after = collector.received.slice(before).filter(({ path: p }) => p === '/v1/traces');
  const ids = after.flatMap(
    ({ body }) => body.resourceSpans[0].scopeSpans[0].spans as { spanId: string }[],
  );
  expect(new Set(ids.map(({ spanId }) => Number(spanId)))).toEqual(new Set([1, 2]));
  expect(exporter!.counts()).toMatchObject({ exported: 2, dropped: 0 });
  await until(() => said.length > 1);
  expect(said).toEqual([
    expect.stringMatching(/^warn no telemetry to the collector .*: it answered 503$/),
    expect.stringMatching(/^info the collector .* takes telemetry again$/),
  ]);
});

test('what it refuses is dropped and counted', async () => {
  const spans = Array.from({ length: 600 }, (_, k) => span(k + 1));
  await open(spans);
  collector.answer(400);
  await until(() => exporter!.counts().dropped === 600);
  expect(exporter!.counts().exported).toBe(0);
});

test('what it takes only in part is counted by what it says it rejected', async () => {
  const spans = [span(1), span(2), span(3)];
  const { said } = await open(spans);
  const part = '{"partialSuccess":{"rejectedSpans":"2","errorMessage":"too old"}}';
  collector.answer(200, part, '/v1/traces');
  await until(() => exporter!.counts().dropped === 2);
  expect(exporter!.counts().exported).toBe(1);
  spans.push(span(4), span(5), span(6));
  await until(() => exporter!.counts().dropped === 4);
  // There is only one warning, although the collector accepted metrics in between.
  expect(said).toEqual([
    expect.stringMatching(/^warn no telemetry .*\/v1\/traces: it rejected 2 spans: too old$/),
  ]);
});

test('numbers that it refuses are reported, and no span counts as dropped for them', async () => {
  const spans = [span(1)];
  const { said } = await open(spans);
  const part = '{"partialSuccess":{"rejectedDataPoints":"7","errorMessage":"too many series"}}';
  collector.answer(200, part, '/v1/metrics');
  await until(() => said.length > 0);
  expect(said).toEqual([
    expect.stringMatching(
      /^warn no telemetry .*\/v1\/metrics: it rejected 7 data points: too many series$/,
    ),
  ]);
  expect(exporter!.counts()).toMatchObject({ exported: 1, dropped: 0 });
});

test('an answer that is no answer of this protocol, or without end, is success by its status', async () => {
  const spans = [span(1)];
  await open(spans);
  // The rejection would count if the whole answer were read.
  collector.answer(200, '{"partialSuccess":{"rejectedSpans":1}}'.padStart(1_000_000));
  await until(() => exporter!.counts().exported === 1);
  spans.push(span(2));
  collector.answer(200, 'null');
  await until(() => exporter!.counts().exported === 2);
  expect(exporter!.counts()).toMatchObject({ dropped: 0 });
});

test('while no collector is there the queue keeps the newest 8,192 spans', async () => {
  const spans = Array.from({ length: 10_000 }, (_, k) => span(k + 1));
  const { said } = await open(spans, { url: `http://127.0.0.1:${await freePort()}` });
  await until(() => exporter!.counts().failures > 1);
  expect(exporter!.counts()).toMatchObject({ dropped: 10_000 - 8192, exported: 0 });
  expect(said).toHaveLength(1);
});

test('at the end a collector that never answers gets one request, and no time for another', async () => {
  await open([span(1)]);
  collector.answer('never');
  await until(() => collector.received.length > 0);
  await exporter!.close();
  exporter = undefined;
  // Metrics are sent after the traces.
  expect(collector.received.map(({ path: at }) => at)).not.toContain('/v1/metrics');
});

test('what is left is sent at the end', async () => {
  const spans = [span(1)];
  await open(spans, { intervalMs: 3_600_000 });
  await exporter!.close();
  expect(sent()).toHaveLength(1);
  exporter = undefined;
});

test('headers come from a file, and a line that is none is named', async () => {
  collector = await openCollector();
  const folder = mkdtempSync(path.join(tmpdir(), 'cybermesh-otlp-'));
  const file = path.join(folder, 'headers');
  writeFileSync(file, 'authorization: Bearer abc\n\nx-scope: mesh\n');
  expect(readHeaders(file)).toEqual({ authorization: 'Bearer abc', 'x-scope': 'mesh' });
  await collector.close();
  const spans = [span(1)];
  await open(spans, { headersFile: file });
  await until(() => collector.received.length > 0);
  expect(collector.received[0]!.headers.authorization).toBe('Bearer abc');
  writeFileSync(file, 'no header\n');
  expect(() => readHeaders(file)).toThrow(`${file}:1: expected name: value`);
  expect(() => readHeaders(`${file}.none`)).toThrow(
    `node.otlp.headersFile ${file}.none cannot be read (ENOENT)`,
  );
  rmSync(folder, { recursive: true });
});

test('a query in the URL is not logged, because it may hold a key', async () => {
  const { said } = await open([], { url: `http://127.0.0.1:${await freePort()}/?key=hunter2` });
  await until(() => said.length > 0);
  expect(said[0]).toMatch(/collector at http:\S+\/v1\/metrics\?\*\*\*: /);
});

test('full rings of 64 threads are no more than a queue that overflows', async () => {
  const spans = new Array<Span>(64 * 4096).fill(span(1));
  await open(spans, { intervalMs: 3_600_000 });
  collector.answer(503);
  await exporter!.close();
  expect(exporter!.counts().dropped).toBe(64 * 4096 - 8192);
  exporter = undefined;
});

const headersFile = (content: string | Buffer): string => {
  const made = temporaryFolder();
  onTestFinished(made.remove);
  const file = path.join(made.path, 'headers');
  writeFileSync(file, content);
  return file;
};

test('a new token in the file of headers is sent without a restart', async () => {
  const file = headersFile('authorization: Bearer old\n');
  await open([], { headersFile: file, intervalMs: 3_600_000 });
  writeFileSync(file, Buffer.from('\uFEFFauthorization: Bearer new\r\n', 'utf16le'));
  await exporter!.close();
  expect(collector.received.map(({ headers }) => headers.authorization)).toEqual(['Bearer new']);
  exporter = undefined;
});

test('a value that no header can have is refused by its line, and never quoted', async () => {
  await open([]);
  for (const value of ['hunter2\0x', 'hunter2\u200Bx']) {
    const file = headersFile(`authorization: Bearer ${value}\n`);
    expect(() => readHeaders(file)).toThrow(new Error(`${file}:1: expected name: value`));
  }
});

test('spans that were refused long ago do not keep later outages out of the log', async () => {
  const { said } = await open([span(1)]);
  const rounds = async (): Promise<void> => {
    const before = collector.received.length;
    await until(() => collector.received.length > before + 3);
  };
  for (const status of [401, 200, 401, 200]) {
    collector.answer(status);
    await rounds();
  }
  expect(said.map((line) => line.split(' ')[0])).toEqual(['warn', 'info', 'warn', 'info']);
});

test('an outage is logged although the collector never takes spans', async () => {
  const spans = [span(1)];
  const { said } = await open(spans);
  collector.answer(404, '', '/v1/traces');
  await until(() => exporter!.counts().dropped === 1);
  collector.answer(503, '', '/v1/metrics');
  await until(() => exporter!.counts().failures > 2);
  expect(said.at(-1)).toMatch(/^warn .*\/v1\/metrics: it answered 503$/);
});

test('the reason is logged when every address of the collector refuses, as both of localhost do', async () => {
  const addresses = ['127.0.0.1', '127.0.0.2'].map((address) => ({ address, family: 4 }));
  const lookup = vi.spyOn(dns, 'lookup').mockImplementation(((...given: unknown[]) => {
    const done = given.at(-1) as (fault: null, found: typeof addresses) => void;
    process.nextTick(done, null, addresses);
  }) as never);
  onTestFinished(() => lookup.mockRestore());
  const { said } = await open([], { url: `http://localhost:${await freePort()}` });
  await until(() => said.length > 0);
  expect(said[0]).toMatch(/v1\/metrics: connect ECONNREFUSED 127\.0\.0\.1/);
});

test('a value that JSON has no number for is sent as the text that OTLP has for it', async () => {
  collector = await openCollector();
  const runtime = [Number.NaN, Number.POSITIVE_INFINITY].map((value, k) =>
    single('gauge', `odd${k}`, '', value),
  );
  const resource = { service: 'cybermesh', node: 'n', version: '1', pid: 2 };
  const body = metricsBody(resource, { ...NOTHING, runtime }, { startMs: 0, atMs: 0 });
  expect(JSON.stringify(body)).toMatch(/"asDouble":"NaN".*"asDouble":"Infinity"/);
});

test('the counters of a child that is started again under its name have a new start time', async () => {
  collector = await openCollector();
  const system = await testSystem([actor('host', fixture('scripted'), { actor: 'scripted' })]);
  const resource = { service: 'cybermesh', node: 'n', version: '1', pid: 2 };
  const startTimes = async (): Promise<bigint[]> => {
    await system.start(scripted, scriptedLine('job', { thread: '.host' }));
    const body = JSON.stringify(metricsBody(resource, system.metrics(), { startMs: 1, atMs: 2 }));
    await system.stop(to('job'));
    const { metrics } = JSON.parse(body).resourceMetrics[0].scopeMetrics[0];
    const { sum } = metrics.find(({ name }: { name: string }) => name.endsWith('actor.messages'));
    return sum.dataPoints.map((one: { startTimeUnixNano: string }) =>
      BigInt(one.startTimeUnixNano),
    );
  };
  const [first, second] = [await startTimes(), await startTimes()];
  await system.end();
  expect([first[0], second[0]]).toEqual([1_000_000n, 1_000_000n]);
  expect(second[1]).toBeGreaterThan(first[1]!);
});

test('the path of a signal goes before the query of the URL', async () => {
  const other = await openCollector();
  onTestFinished(() => other.close());
  await open([span(1)], { url: `${other.url}/otlp/?key=a/`, intervalMs: 3_600_000 });
  await exporter!.close();
  exporter = undefined;
  expect(other.received.map((one) => one.path)).toEqual([
    '/otlp/v1/traces?key=a/',
    '/otlp/v1/metrics?key=a/',
  ]);
});

test('a Content-Type in the file of headers is not sent twice', async () => {
  const file = headersFile('Content-Type: application/json\n');
  const { exporter } = await open([], { headersFile: file, intervalMs: 3_600_000 });
  await exporter.close();
  expect(collector.received[0]!.headers['content-type']).toBe('application/json');
});
