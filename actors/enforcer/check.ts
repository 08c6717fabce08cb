/** Checks a real firewall against the sources of the same node, and the networks that it never blocks. */
import { exemptionWarnings } from '#runtime/topology/exemptions.ts';
import {
  actorsOf,
  type CheckMessage,
  type TopologyCheck,
  type TopologyView,
  type TopologyWarn,
} from '#runtime/topology/view.ts';
import { filtersHost } from './backends/backend.ts';
import type { EnforcerConfig } from './config.ts';
import { parseFailsafe } from './guardrails/failsafe-ports.ts';

type Source = { readonly kind: string; readonly port?: number };

const sourcesOf = (topology: TopologyView): readonly Source[] =>
  actorsOf(topology, 'telemetry').map(
    ({ config }) => (config as { readonly source: Source }).source,
  );

/** UDP ports on which telemetry listens. Port 0 is skipped, because it picks a free port that is not known in advance. */
const portsOfRouters = (topology: TopologyView): readonly number[] =>
  sourcesOf(topology).flatMap(({ kind, port }) => (kind === 'netflow' && port ? [port] : []));

/** No policy may cut off the routers whose flows the node reads. */
export const check: TopologyCheck = (topology) => {
  const ports = portsOfRouters(topology);
  return actorsOf(topology, 'enforcer').flatMap(({ path, config }) => {
    const { backend, failsafePorts } = config as EnforcerConfig;
    if (!filtersHost(backend)) return [];
    const open = failsafePorts.flatMap((text) => parseFailsafe(text) ?? []);
    const isOpen = (port: number): boolean =>
      open.some(({ protocol, from, to }) => protocol === 'udp' && from <= port && port <= to);
    return ports
      .filter((port) => !isOpen(port))
      .map((port) => ({
        path: `${path}.config.failsafePorts`,
        message: `add udp/${port}, where telemetry receives the flows of routers: a policy could cut them off`,
      }));
  });
};

/** The default source is made-up traffic, whose private addresses may belong to real hosts. */
const syntheticWarnings = (topology: TopologyView): readonly CheckMessage[] => {
  if (!sourcesOf(topology).some(({ kind }) => kind === 'synthetic')) return [];
  return actorsOf(topology, 'enforcer').flatMap(({ path, config }) => {
    const { backend } = config as EnforcerConfig;
    if (backend === 'noop') return [];
    const message = `${backend} enforces policies that come from made-up traffic: name a real source with --source`;
    return [{ path: `${path}.config.backend`, message }];
  });
};

export const warn: TopologyWarn = (topology) => [
  ...syntheticWarnings(topology),
  ...exemptionWarnings(topology, 'enforcer', 'neverBlock'),
];
