/** What the isolation forest of `math` says, in words. */
import { figure } from './figures.ts';

/** What a host began within a minute. */
const TRAITS = new Map([
  ['flows', 'flows begun'],
  ['peers', 'hosts called'],
  ['ports', 'ports called'],
  ['connections', 'TCP connections completed'],
  ['datagramFlows', 'flows begun without a TCP handshake'],
  ['failures', 'attempts that failed'],
  ['pings', 'ICMP packets sent'],
  ['questions', 'questions for names'],
  ['steadyFlows', 'flows sustained'],
]);

const LIMITS = new Map<string, (value: string) => string>([
  ['minutes', (n) => `for ${n} minutes it behaved as no host of this network does`],
  ['isolation', (n) => `the isolation forest scores it ${n}, and common behaviour about 0.5`],
  ['unlike', (n) => `the most similar minute that is known here differs by a factor of ${n}`],
]);

/** Of a trait, `limit` is the median of the network. */
export const forestWords = (
  name: string,
  value: number,
  limit: number,
): { readonly text: string; readonly isLimit: boolean } => {
  const passed = LIMITS.get(name)?.(figure(value));
  if (passed !== undefined) return { text: `${passed} (limit ${figure(limit)})`, isLimit: true };
  const what = TRAITS.get(name) ?? name;
  const text = `${figure(value)} ${what} in a minute; ${figure(limit)} are usual for a busy host here`;
  return { text, isLimit: false };
};
