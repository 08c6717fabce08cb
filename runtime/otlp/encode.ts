/**
 * Encodes spans and metrics as OTLP/HTTP with JSON (opentelemetry-proto 1.x): the bodies of the two
 * requests. Pure.
 */
import { boundsOf } from '../metrics/bounds.ts';
import { familiesOf } from '../metrics/families.ts';
import type { Family, Point } from '../metrics/family.ts';
import type { MetricsSnapshot } from '../metrics/numbers.ts';
import type { Span } from '../trace/sightings.ts';

/** Identifies the process that sends the data. */
export type Resource = {
  readonly service: string;
  readonly node: string;
  readonly version: string;
  readonly pid: number;
};

type Attribute = {
  readonly key: string;
  readonly value: { readonly stringValue: string } | { readonly intValue: string };
};

const text = (key: string, value: string): Attribute => ({ key, value: { stringValue: value } });

const resourceOf = ({ service, node, version, pid }: Resource) => ({
  attributes: [
    text('service.name', service),
    text('service.instance.id', node),
    text('service.version', version),
    { key: 'process.pid', value: { intValue: String(pid) } },
  ],
});

const scopeOf = ({ version }: Resource) => ({ name: 'cybermesh.runtime', version });

/** Nanoseconds as decimal text, because JSON has no 64-bit integers. */
const nanos = (unixMs: number): string => String(BigInt(Math.round(unixMs * 1000)) * 1000n);

const INTERNAL = 1;
const CONSUMER = 5;

const spanOf = (span: Span) => ({
  traceId: span.trace,
  spanId: span.span,
  ...(span.parent === '' ? {} : { parentSpanId: span.parent }),
  name: `${span.actor} ${span.kind}`,
  kind: span.from === '' ? INTERNAL : CONSUMER,
  startTimeUnixNano: nanos(span.startMs),
  endTimeUnixNano: nanos(span.startMs + span.handledMs),
  attributes: [
    text('cybermesh.actor', span.actor),
    text('cybermesh.kind', span.kind),
    text('cybermesh.cause', span.cause),
    ...(span.from === '' ? [] : [text('cybermesh.from', span.from)]),
  ],
});

/** Body of POST /v1/traces. */
export const tracesBody = (resource: Resource, spans: readonly Span[]): object => ({
  resourceSpans: [
    {
      resource: resourceOf(resource),
      scopeSpans: [{ scope: scopeOf(resource), spans: spans.map(spanOf) }],
    },
  ],
});

const CUMULATIVE = 2;

type Times = { readonly startMs: number; readonly atMs: number };
/** When each actor began to count, by its path. A new start time tells a collector that a child of the same name began at 0. */
type Since = ReadonlyMap<string | undefined, number | undefined>;

/** JSON would write NaN and the infinities as null. The JSON form of Protobuf has their names as text. */
const double = (value: number): number | string => (Number.isFinite(value) ? value : String(value));

const pointOf = (name: string, { labels, value }: Point): object => {
  const attributes = Object.entries(labels).map(([key, label]) => text(key, label));
  if (typeof value === 'number') return { attributes, asDouble: double(value) };
  const bounds = boundsOf(name);
  const atMost = bounds.map((bound) => value.atMost(bound));
  const counts = [...atMost, value.count].map((n, k) => String(n - (k === 0 ? 0 : atMost[k - 1]!)));
  return {
    attributes,
    count: String(value.count),
    sum: double(value.sum),
    bucketCounts: counts,
    explicitBounds: bounds,
  };
};

const metricOf = (
  { name: parts, kind, help, points }: Family,
  { startMs, atMs }: Times,
  since: Since,
) => {
  const name = parts.join('.');
  const startOf = ({ labels }: Point): object =>
    kind === 'gauge' ? {} : { startTimeUnixNano: nanos(since.get(labels.actor) ?? startMs) };
  const timeUnixNano = nanos(atMs);
  const dataPoints = points.map((one) => ({
    ...pointOf(name, one),
    ...startOf(one),
    timeUnixNano,
  }));
  const about = { name, description: help };
  const cumulative = { aggregationTemporality: CUMULATIVE };
  if (kind === 'gauge') return { ...about, gauge: { dataPoints } };
  if (kind === 'histogram') return { ...about, histogram: { dataPoints, ...cumulative } };
  return { ...about, sum: { dataPoints, ...cumulative, isMonotonic: true } };
};

/** Body of POST /v1/metrics. */
export const metricsBody = (
  resource: Resource,
  snapshot: MetricsSnapshot,
  times: Times,
): object => {
  const since: Since = new Map(snapshot.actors.map(({ path, sinceMs }) => [path, sinceMs]));
  const metrics = familiesOf(snapshot).map((family) => metricOf(family, times, since));
  const scopeMetrics = [{ scope: scopeOf(resource), metrics }];
  return { resourceMetrics: [{ resource: resourceOf(resource), scopeMetrics }] };
};
