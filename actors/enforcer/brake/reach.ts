/** The brake file can be written into any folder, so `panic` reports whether a running node uses the folder that it wrote to. */
import { setTimeout as pause } from 'node:timers/promises';
import type { CliIo } from '#runtime/cli/command.ts';
import { connectNode, faultText } from '#runtime/cli/running-node.ts';
import type { ControlClient } from '#runtime/control/control.ts';
import { actorNodes } from '#runtime/metrics/snapshot.ts';
import { actorsOf, type TopologyView } from '#runtime/topology/view.ts';

/** An agent checks the brake file every second. */
const PATIENCE_MS = 5000;
const LOOK_MS = 100;

export const OTHER_FOLDER =
  'an agent that runs on another folder, as a service does, has not been reached and goes on as before: name its folder with --data <folder>';

/** Why the agents have not confirmed the brake; undefined when all have. */
const doubtOf = async (node: ControlClient, agents: readonly string[]) => {
  const untilMs = performance.now() + PATIENCE_MS;
  for (;;) {
    const braked = actorNodes(await node.tree()).filter(({ facts }) => facts?.brake);
    const missing = agents.filter((agent) => !braked.some(({ path }) => path === agent));
    if (missing.length === 0) return undefined;
    if (performance.now() > untilMs) return `${missing.join(', ')} has not seen it yet`;
    await pause(LOOK_MS);
  }
};

/**
 * Warns if no node runs on the data folder. If `isPulled` is true, it waits until the agents have seen the brake. Returns false if it
 * has warned.
 */
export const tellReach = async (
  io: CliIo,
  topology: TopologyView,
  isPulled: boolean,
): Promise<boolean> => {
  const node = await connectNode(topology.node.dataDir);
  if (!node.ok) {
    io.err(`warning: ${node.error}\n${OTHER_FOLDER}`);
    return false;
  }
  try {
    if (!isPulled) return true;
    const agents = actorsOf(topology, 'enforcer').map(({ path }) => path);
    const doubt = await doubtOf(node.value, agents).catch(faultText);
    if (doubt === undefined) io.out('the running node has seen the brake');
    else io.err(`warning: the brake is pulled, but ${doubt}; look at the firewall`);
    return doubt === undefined;
  } finally {
    node.value.close();
  }
};
