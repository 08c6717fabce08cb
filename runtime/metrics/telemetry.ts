/** Exports the metrics of the runtime for Prometheus, and spans and metrics to a collector. */
import type { Observable } from 'rxjs';
import { unixMs } from '#native/clock.ts';
import { memoryUsage } from '#native/memory-usage.ts';
import type { RuntimeEvent } from '../events.ts';
import type { Witness } from '../flight/witness.ts';
import { type Exporter, openExporter } from '../otlp/exporter.ts';
import { packageVersion } from '../package-version.ts';
import type { SystemSpec } from '../spec.ts';
import type { Sightings } from '../trace/sightings.ts';
import { type Family, single } from './family.ts';
import type { MetricsSnapshot } from './numbers.ts';

export type Telemetry = {
  readonly numbers: () => readonly Family[];
  /**
   * Starts to send to the collector, if one is configured. Throws when its file of headers cannot
   * be read.
   */
  start(metrics: () => MetricsSnapshot, log: (level: 'info' | 'warn', text: string) => void): void;
  close(): Promise<void>;
};

/** Metrics that every process has, under the names that Prometheus uses. */
const ofProcess = (): Family[] => {
  const { user, system } = process.cpuUsage();
  const of = (kind: 'counter' | 'gauge', name: string, help: string, value: number): Family => ({
    ...single(kind, name, help, value),
    name: ['process', name],
  });
  return [
    of('counter', 'cpu_seconds', 'Processor time of all threads.', (user + system) / 1e6),
    of('gauge', 'resident_memory_bytes', 'Memory that it occupies.', memoryUsage().rss),
    of('gauge', 'start_time_seconds', 'Unix time of its start.', performance.timeOrigin / 1000),
  ];
};

/** Counts events that should never happen. */
const countTroubles = (events: Observable<RuntimeEvent>): (() => Family[]) => {
  const counts = { escalated: 0, deadlock: 0, stuck: 0 };
  events.subscribe(({ kind }) => {
    if (kind === 'escalated' || kind === 'deadlock' || kind === 'stuck') counts[kind]++;
  });
  return () => [
    single('counter', 'escalations', 'Supervisors that gave up.', counts.escalated),
    single('counter', 'deadlocks', 'Circles of full mailboxes that were broken.', counts.deadlock),
    single('counter', 'threads_stuck', 'Threads that a native call keeps alive.', counts.stuck),
  ];
};

export const openTelemetry = (
  { node, otlp }: SystemSpec,
  sightings: Sightings,
  witness: Witness,
  events: Observable<RuntimeEvent>,
): Telemetry => {
  const troubles = countTroubles(events);
  let exporter: Exporter | undefined;
  const ofExport = (): Family[] => {
    if (exporter === undefined) return [];
    const { exported, dropped, failures } = exporter.counts();
    return [
      single('counter', 'otlp_spans_exported', 'Spans that the collector took.', exported),
      single('counter', 'otlp_spans_dropped', 'Spans that it never got or refused.', dropped),
      single('counter', 'otlp_failures', 'Exports that failed.', failures),
    ];
  };
  return {
    numbers: () => [
      ...ofProcess(),
      ...troubles(),
      single(
        'gauge',
        'trace_recorded_ratio',
        'Share of traces whose steps are recorded.',
        sightings.recording(),
      ),
      {
        name: ['cybermesh', 'trace_spans'],
        kind: 'counter',
        help: 'Steps that a thread has recorded.',
        points: sightings
          .written()
          .map((value, thread) => ({ labels: { thread: String(thread) }, value })),
      },
      single('counter', 'crash_reports', 'Crash reports written.', witness.written()),
      single('counter', 'crash_reports_missed', 'Crashes without one.', witness.missed()),
      ...ofExport(),
    ],
    start: (metrics, log) => {
      if (otlp === undefined) return;
      const marks = [...sightings.written()];
      const { pid } = process;
      const resource = { service: 'cybermesh', node: node.name, version: packageVersion(), pid };
      const spans = () => sightings.spansSince(marks);
      exporter = openExporter(otlp, {
        resource,
        startMs: unixMs(),
        now: unixMs,
        spans,
        metrics,
        log,
      });
    },
    close: async () => exporter?.close(),
  };
};
