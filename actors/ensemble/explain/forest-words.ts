/** Texts for the reasons that the isolation forest of `math` gives. */
import { figure } from './figures.ts';

/** What the forest counts for each host and minute. */
const TRAITS = new Map([
  ['flows', 'new flows'],
  ['peers', 'hosts contacted'],
  ['ports', 'ports contacted'],
  ['connections', 'completed TCP connections'],
  ['datagramFlows', 'new flows without a TCP handshake'],
  ['failures', 'failed connection attempts'],
  ['pings', 'ICMP packets sent'],
  ['questions', 'DNS queries'],
  ['steadyFlows', 'sustained new flows'],
]);

const LIMITS = new Map<string, (value: string) => string>([
  ['minutes', (n) => `for ${n} minutes the host behaved unlike any host on this network`],
  [
    'isolation',
    (n) => `its isolation forest score is ${n}, where normal behaviour scores about 0.5`,
  ],
  ['unlike', (n) => `the most similar minute in the training data differs by a factor of ${n}`],
]);

/** For a count, `limit` is the median of the network. */
export const forestWords = (
  name: string,
  value: number,
  limit: number,
): { readonly text: string; readonly isLimit: boolean } => {
  const passed = LIMITS.get(name)?.(figure(value));
  if (passed !== undefined) return { text: `${passed} (limit ${figure(limit)})`, isLimit: true };
  const what = TRAITS.get(name) ?? name;
  const text = `${figure(value)} ${what} in a minute; the median for a busy host on this network is ${figure(limit)}`;
  return { text, isLimit: false };
};
