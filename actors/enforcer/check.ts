/** Checks that no policy can cut off the routers whose flows the same node reads. */
import { actorsOf, type TopologyCheck, type TopologyView } from '#runtime/topology/view.ts';
import type { EnforcerConfig } from './config.ts';
import { parseFailsafe } from './guardrails/failsafe-ports.ts';

type Source = { readonly kind: string; readonly port?: number };

/** UDP ports on which telemetry listens. Port 0 is skipped, because it picks a free port that is not known in advance. */
const portsOfRouters = (topology: TopologyView): readonly number[] =>
  actorsOf(topology, 'telemetry').flatMap(({ config }) => {
    const { kind, port } = (config as { readonly source: Source }).source;
    return kind === 'netflow' && port ? [port] : [];
  });

/** Backends that filter what this host itself receives. */
const ON_THIS_HOST: readonly EnforcerConfig['backend'][] = ['nftables', 'iptables'];

export const check: TopologyCheck = (topology) => {
  const ports = portsOfRouters(topology);
  return actorsOf(topology, 'enforcer').flatMap(({ path, config }) => {
    const { backend, failsafePorts } = config as EnforcerConfig;
    if (!ON_THIS_HOST.includes(backend)) return [];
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
