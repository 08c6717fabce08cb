/** Makes the backend that a configuration names, and loads only that one. */
import type { Cidr } from '#proto/ip.ts';
import { unreachable } from '#proto/result.ts';
import type { EnforcerConfig } from '../config.ts';
import { parseFailsafe } from '../guardrails/failsafe-ports.ts';
import type { Backend } from './backend.ts';
import { type ClientMemory, NO_MEMORY } from './policy-effects.ts';

/** A week. The timeouts of programs that run in turn are added up, and a timer of more than 24.8 days fires at once. */
const TIMEOUT_MS_MAX = 7 * 86_400_000;

export const backendOf = async (
  config: Pick<
    EnforcerConfig,
    'backend' | 'failsafePorts' | 'netns' | 'firewallTimeoutMs' | 'instance' | 'kubernetes'
  >,
  now: () => number,
  exempt: readonly Cidr[] = [],
  memory: ClientMemory = NO_MEMORY,
): Promise<Backend> => {
  const options = {
    failsafe: config.failsafePorts.flatMap((text) => parseFailsafe(text) ?? []),
    netns: config.netns,
    timeoutMs: Math.min(config.firewallTimeoutMs, TIMEOUT_MS_MAX),
    now,
  };
  const firewall = { ...options, exempt, memory };
  const { backend } = config;
  switch (backend) {
    case 'noop':
      return (await import('./noop.ts')).noopBackend();
    case 'nftables':
      return (await import('./nftables/backend.ts')).nftablesBackend(firewall);
    case 'iptables':
      return (await import('./iptables/backend.ts')).iptablesBackend(firewall);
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
