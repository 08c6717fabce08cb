/** Reports the size of the quorum before the start. */
import { readFileSync } from 'node:fs';
import { quorum } from '#proto/consensus/quorum.ts';
import { parseGenesis } from '#proto/genesis.ts';
import { actorsOf, type TopologyNote, type TopologyView } from '#runtime/topology/view.ts';

/** Returns the total voting power, or undefined if it is unknown because the genesis file is missing or invalid. */
const votesOf = (topology: TopologyView): number | undefined => {
  const { create, file } = topology.genesis;
  try {
    const genesis = parseGenesis(readFileSync(file));
    if (!genesis.ok) return undefined; // `start` reports the error.
    return genesis.value.validators.reduce((sum, { weight }) => sum + weight, 0);
  } catch {
    // With `create`, the first start writes a genesis that gives each validator of the topology one vote.
    return create ? actorsOf(topology, 'replica').length : undefined;
  }
};

export const note: TopologyNote = (topology) => {
  const votes = votesOf(topology);
  return votes === undefined ? undefined : `quorum ${quorum(votes)} of ${votes} votes`;
};
