/** A warning for commands that act on the agents of one node. A center or a validator has no agent. */
import type { CliIo } from '#runtime/cli/command.ts';
import { actorsOf, type TopologyView } from '#runtime/topology/view.ts';

/** Prints a warning and returns true if the node has no agent. */
export const warnOfNoAgent = (io: CliIo, topology: TopologyView): boolean => {
  if (actorsOf(topology, 'enforcer').length > 0) return false;
  const { name } = topology.node;
  io.err(
    `warning: the node ${name} has no agent, and this command reaches no other node: run it where the agents are`,
  );
  return true;
};
