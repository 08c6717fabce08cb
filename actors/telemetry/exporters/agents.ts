/**
 * The switches that send sFlow. Each numbers its own datagrams, and behind a relay they all have one sender. They are no domains of
 * their own, because a large network has more of them than there is room for, and they would evict the templates of routers.
 */
import type { Domain } from './domain.ts';
import { newSequence } from './sequence.ts';
import { agentAddress } from './sflow.ts';

export type Agent = Pick<Domain, 'name' | 'sequence'>;

/** At this number all are forgotten, which costs each of them one check for losses. */
const AGENTS_MAX = 16_384;

/** Returns the agent that has sent a datagram. `id` is the datagram's `agent`. */
export type Agents = (domain: Domain, id: number, datagram: DataView) => Agent;

export const agents = (): Agents => {
  let known = new WeakMap<Domain, Map<number, Agent>>();
  let count = 0;
  return (domain, id, datagram) => {
    const found = known.get(domain)?.get(id);
    if (found !== undefined) return found;
    if (++count > AGENTS_MAX) [known, count] = [new WeakMap(), 1];
    const name = `${domain.name} agent ${agentAddress(datagram)}`;
    const agent = { name, sequence: newSequence() };
    known.set(domain, (known.get(domain) ?? new Map<number, Agent>()).set(id, agent));
    return agent;
  };
};
