/** Checks a source before the start: its files exist, and are of the configured kind. */
import { tableFault, urlWarnings } from '#runtime/topology/urls.ts';
import { actorsOf, type TopologyCheck, type TopologyWarn } from '#runtime/topology/view.ts';
import { config, type SourceConfig } from './config.ts';
import { usableFiles } from './inspect.ts';
import { logFault } from './logs/rotation.ts';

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

export const warn: TopologyWarn = (topology) =>
  urlWarnings(topology, 'telemetry', { 'source.url': tableFault });
