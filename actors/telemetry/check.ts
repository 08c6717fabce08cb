/** Checks a source before the start: its files exist, and are of the configured kind. */
import { fileWarnings } from '#runtime/topology/files.ts';
import { tableFault, urlWarnings } from '#runtime/topology/urls.ts';
import {
  actorsOf,
  type CheckMessage,
  type TopologyCheck,
  type TopologyView,
  type TopologyWarn,
} from '#runtime/topology/view.ts';
import { config, type SourceConfig, type TelemetryConfig } from './config.ts';
import { usableFiles } from './inspect.ts';
import { logFault } from './logs/rotation.ts';
import { isRecording } from './recording.ts';

const faultOf = (source: SourceConfig): string | undefined => {
  if ('follow' in source) return logFault(source);
  if (source.kind !== 'pcap' && source.kind !== 'flows') return undefined;
  const usable = usableFiles(source);
  return usable.ok ? undefined : usable.error;
};

export const check: TopologyCheck = (topology) =>
  actorsOf(topology, 'telemetry').flatMap((actor) => {
    const { source } = config.parse(actor.config);
    const message = faultOf(source);
    return message === undefined ? [] : [{ path: `${actor.path}.config.source.path`, message }];
  });

/** Beyond these settings, their actors give up scores instead of making the source wait. */
const BATCH_LIMITS = { ensemble: 'pendingMax', ml: 'inFlightMax' } as const;

const limitsIn = (topology: TopologyView): readonly { name: string; batches: number }[] =>
  Object.entries(BATCH_LIMITS).flatMap(([kind, setting]) =>
    actorsOf(topology, kind).map((actor) => ({
      name: `${actor.path}.config.${setting}`,
      batches: (actor.config as Record<typeof setting, number>)[setting],
    })),
  );

const batchWarnings = (topology: TopologyView): readonly CheckMessage[] =>
  actorsOf(topology, 'telemetry').flatMap((actor) => {
    const { source, batchesInFlightMax } = actor.config as TelemetryConfig;
    if (isRecording(source, [])) return [];
    return limitsIn(topology)
      .filter(({ batches }) => batches < batchesInFlightMax)
      .map(({ name, batches }) => ({
        path: `${actor.path}.config.batchesInFlightMax`,
        message: `only ${batches} batches can wait for their scores, so attacks may be missed in a burst or a backlog: lower it, or raise ${name}`,
      }));
  });

export const warn: TopologyWarn = (topology) => [
  ...urlWarnings(topology, 'telemetry', { 'source.url': tableFault }),
  ...fileWarnings(topology, 'telemetry', ['source.tls.ca']),
  ...batchWarnings(topology),
];
