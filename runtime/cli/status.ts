/** `status`: shows the state of the running node. */
import type { TreeNode } from '#runtime/actor.ts';
import type { NodeStatus } from '#runtime/control/control.ts';
import type { Notice } from '#runtime/events.ts';
import {
  actorNodes,
  brakesOf,
  bystandersOf,
  disagreementsOf,
  genesisOf,
  guardedOf,
  heightsOf,
  limitationsOf,
  othersOf,
  peersOf,
  restartsOf,
  stalledOf,
  stateRootsOf,
  unenforcedOf,
} from '#runtime/metrics/snapshot.ts';
import type { Command } from './command.ts';
import { askNode, NODE_USAGE } from './running-node.ts';
import { SUMMARIES } from './summaries.ts';

const namedLines = (texts: { readonly [name: string]: string }): readonly string[] =>
  Object.entries(texts).map(([name, text]) => `  ${name}  ${text}`);

export const statusText = (
  status: NodeStatus,
  tree: TreeNode,
  notices: readonly Notice[],
): string => {
  const actors = actorNodes(tree);
  const running = actors.filter((one) => one.state === 'running' && !one.suspended).length;
  const idle = actors
    .filter((one) => one.state !== 'running' || one.suspended)
    .map((one) => `${one.path} ${one.suspended ? 'suspended' : one.state}`);
  const roots = namedLines(stateRootsOf(tree));
  const genesis = namedLines(genesisOf(tree));
  const peers = peersOf(tree);
  const heights = Object.entries(heightsOf(tree)).map(
    ([name, height]) => `  ${name}  height ${height}, ${peers[name] ?? 0} peers`,
  );
  const brakes = namedLines(brakesOf(tree));
  const limitations = namedLines(limitationsOf(tree));
  const unenforced = Object.entries(unenforcedOf(tree)).flatMap(([name, lines]) =>
    lines.map((line) => `  ${name}  ${line}`),
  );
  const guarded = guardedOf(tree).map((line) => `  ${line}`);
  const bystanders = namedLines(bystandersOf(tree));
  const stalled = namedLines(stalledOf(tree));
  const others = namedLines(othersOf(tree));
  const disagreements = Object.values(disagreementsOf(tree))
    .flat()
    .map((line) => `  ${line}`);
  const newest = notices
    .slice(-5)
    .map(({ atMs, topic, text }) => `  ${new Date(atMs).toISOString()}  ${topic}: ${text}`);
  return (
    [
      `node          ${status.node}`,
      `state         ${status.state}`,
      `process       ${status.pid}, up ${Math.round(status.uptimeS)} s`,
      `actors        ${running} of ${actors.length} running${idle.length > 0 ? ` (${idle.join(', ')})` : ''}`,
      `restarts      ${restartsOf(tree)}`,
      `dead letters  ${status.deadLetters.total}`,
      ...(others.length === 0 ? [] : ['other nodes', ...others]),
      ...(stalled.length === 0 ? [] : ['committing nothing', ...stalled]),
      ...(disagreements.length === 0 ? [] : ['nodes disagree', ...disagreements]),
      ...(brakes.length === 0 ? [] : ['enforcing nothing', ...brakes]),
      ...(limitations.length === 0 ? [] : ['limitations', ...limitations]),
      ...(unenforced.length === 0 ? [] : ['not enforced', ...unenforced]),
      ...(guarded.length === 0 ? [] : ['last stopped by a guardrail', ...guarded]),
      ...(bystanders.length === 0 ? [] : ['not voting', ...bystanders]),
      ...(genesis.length === 0 ? [] : ['genesis', ...genesis]),
      ...(heights.length === 0 ? [] : ['validators', ...heights]),
      ...(roots.length === 0 ? [] : ['state roots', ...roots]),
      ...(newest.length === 0 ? [] : ['newest', ...newest]),
    ]
      // Facts and notices may quote untrusted text, which must not be able to add lines.
      .map((line) => line.replaceAll('\n', ' '))
      .join('\n')
  );
};

/** The status for `-o json`. */
export const statusJson = (
  { deadLetters: { newest: _, ...deadLetters }, ...status }: NodeStatus,
  tree: TreeNode,
  notices: readonly Notice[],
): object => ({
  ...status,
  deadLetters,
  actors: actorNodes(tree).map(({ path, actor, state, suspended = false, restarts }) => ({
    path,
    actor,
    state,
    suspended,
    restarts,
  })),
  others: othersOf(tree),
  stalled: stalledOf(tree),
  disagreements: disagreementsOf(tree),
  brakes: brakesOf(tree),
  limitations: limitationsOf(tree),
  unenforced: unenforcedOf(tree),
  guarded: guardedOf(tree),
  bystanders: bystandersOf(tree),
  genesis: genesisOf(tree),
  heights: heightsOf(tree),
  peers: peersOf(tree),
  stateRoots: stateRootsOf(tree),
  notices,
});

export const command: Command = {
  summary: SUMMARIES.status,
  usage: `status [<topology>] [--data folder] [-o json]

${NODE_USAGE}`,
  run: (args, io) =>
    askNode(args, io, command, async (node) => {
      const [status, tree, notices] = await Promise.all([
        node.status(),
        node.tree(),
        node.notices(),
      ]);
      const shown = [status, tree, notices] as const;
      io.out(io.json ? JSON.stringify(statusJson(...shown)) : statusText(...shown));
    }),
};
