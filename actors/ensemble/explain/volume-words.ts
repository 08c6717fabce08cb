/** Texts for the reasons that `math` gives for a flood in sampled or one-way flows. */
import { lookupTable } from '#proto/lookup-table.ts';
import { figure } from './figures.ts';

const KINDS = lookupTable<string>({
  syn: 'SYNs',
  control: 'SYN-ACKs, resets, FINs or segments with invalid flags',
  ack: 'empty TCP segments',
  data: 'TCP segments with data',
  fragment: 'IP fragments',
  datagram: 'datagrams',
  reflected: 'large responses of amplifying services',
  misplaced: 'datagrams that are empty or do not fit their port',
  icmp: 'ICMP messages',
  other: 'packets of other protocols than TCP, UDP and ICMP',
});

export const volumeWords = (
  name: string,
  value: number,
  limit: number,
): { readonly text: string; readonly isLimit: boolean } => {
  if (name === 'usual')
    return { text: `the target usually gets up to ${figure(value)} a minute`, isLimit: false };
  if (name === 'sampling') {
    const sampled = `these are estimates from one packet in ${figure(value)}`;
    return { text: value > 1 ? sampled : 'the router exports one direction', isLimit: false };
  }
  const counted = `${figure(value)} ${KINDS[name] ?? name} within a minute`;
  const text = `${counted}, more than the target's other traffic accounts for (limit ${figure(limit)})`;
  return { text, isLimit: true };
};
