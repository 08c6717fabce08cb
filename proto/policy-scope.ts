/** Which packets of its addresses a policy applies to, as the API, the commands and the dashboard show it. */
import type { PolicyTarget } from './policy-rule.ts';

export type Scope = {
  /** Null for both. */
  readonly direction: 'ingress' | 'egress' | null;
  /** Such as 22 or 8000-8080; empty for all. */
  readonly ports: readonly string[];
  readonly protocols: readonly string[];
};

export const scopeOf = ({ direction, ports = [], protocols = [] }: PolicyTarget): Scope => ({
  direction: direction ?? null,
  ports: ports.map((one) => (typeof one === 'number' ? `${one}` : `${one.from}-${one.to}`)),
  protocols,
});

/** Such as "egress tcp ports 22,443", or '' for all packets. */
export const scopeText = ({ direction, ports, protocols }: Scope): string => {
  const noun = ports.length === 1 && !ports[0]!.includes('-') ? 'port' : 'ports';
  const where = ports.length === 0 ? '' : `${noun} ${ports.join(',')}`;
  return [direction ?? '', protocols.join(','), where].filter((word) => word !== '').join(' ');
};
