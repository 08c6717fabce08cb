/** Makes the backend that a configuration names, and loads only that one. */
import type { Cidr } from '#proto/ip.ts';
import { unreachable } from '#proto/result.ts';
import type { EnforcerConfig } from '../config.ts';
import { parseFailsafe } from '../guardrails/failsafe-ports.ts';
import type { Backend } from './backend.ts';

export const backendOf = async (
  config: Pick<
    EnforcerConfig,
    'backend' | 'failsafePorts' | 'netns' | 'firewallTimeoutMs' | 'instance' | 'kubernetes'
  >,
  now: () => number,
  exempt: readonly Cidr[] = [],
): Promise<Backend> => {
  const options = {
    failsafe: config.failsafePorts.flatMap((text) => parseFailsafe(text) ?? []),
    netns: config.netns,
    timeoutMs: config.firewallTimeoutMs,
    now,
  };
  const { backend } = config;
  switch (backend) {
    case 'noop':
      return (await import('./noop.ts')).noopBackend();
    case 'nftables':
      return (await import('./nftables/backend.ts')).nftablesBackend({ ...options, exempt });
    case 'iptables':
      return (await import('./iptables/backend.ts')).iptablesBackend({ ...options, exempt });
    case 'kubernetes':
      return (await import('./kubernetes/backend.ts')).kubernetesBackend({
        ...config.kubernetes,
        ...options,
        owner: config.instance,
      });
    default:
      return unreachable(backend);
  }
};
