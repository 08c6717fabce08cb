/** Where the lines of a topology run, and which of its nodes this process is. */
import path from 'node:path';
import { misplaced, SPEAKING } from '#runtime/remote/spread.ts';
import { nodeAt } from './checks.ts';
import { get, type Located, plain } from './document.ts';
import { didYouMean } from './nearest.ts';
import type { Problem } from './problem.ts';
import { supervisorOf } from './system-spec.ts';
import type { CheckedLine, Sections } from './topology.ts';
import { type Line, linesOf } from './tree.ts';
import type { TopologyView } from './view.ts';

/** Reports uses of `at` and of the network thread in a topology that has no nodes. */
const placedAlone = (tree: Line): Problem[] =>
  linesOf(tree).flatMap((line) => {
    const remedy = 'name the machines in the section nodes';
    const [at, thread] = [get(line.settings, 'at'), get(line.settings, 'thread')];
    const of = line.path || 'supervise';
    const problems: Problem[] = [];
    if (at !== undefined) {
      const message = `there is no node ${plain(at)}: ${remedy}`;
      problems.push({ at: at.at, path: `${of}.at`, message });
    }
    if (thread !== undefined && plain(thread) === SPEAKING) {
      const message = `there are no other nodes to speak with: ${remedy}`;
      problems.push({ at: thread.at, path: `${of}.thread`, message });
    }
    return problems;
  });

/** What keeps the tree from being spread over its nodes. */
export const checkPlaces = (
  root: CheckedLine & { readonly kind: 'group' },
  document: Located,
  { nodes, genesis }: Sections,
): Problem[] => {
  const names = Object.keys(nodes);
  if (names.length === 0) return placedAlone(root.line);
  const problems = misplaced(supervisorOf(root), names).map(
    ({ path: line, setting, message }): Problem => {
      const own = line === '' ? setting : `${line}.${setting}`;
      const shown = line === '' ? `supervise.${setting}` : own;
      return { at: nodeAt(root.line, document, own).at, path: shown, message };
    },
  );
  if (!genesis.create) return problems;
  const message =
    'makes the keys of one process; with nodes give file and sha256 (node runtime genesis)';
  const at = get(get(document, 'genesis'), 'create')?.at ?? root.line.at;
  return [...problems, { at, path: 'genesis.create', message }];
};

/** Reports an error if the topology lists nodes and `node.name` is not one of them. */
export const checkName = (document: Located, { node, nodes }: Sections): Problem[] => {
  const names = Object.keys(nodes);
  if (names.length === 0 || names.includes(node.name)) return [];
  const given = get(get(document, 'node'), 'name');
  const message =
    given === undefined
      ? `which of the nodes is this? Say it with --node: ${names.join(', ')}`
      : `no node is called ${node.name}${didYouMean(node.name, names)}`;
  return [{ at: given?.at ?? get(document, 'nodes')!.at, path: 'node.name', message }];
};

/** Where all nodes may be meant, a name that is none of them is no error, but probably a typing mistake. */
export const nameWarnings = (document: Located, sections: Sections): Problem[] => {
  if (get(get(document, 'node'), 'name') === undefined) return [];
  return checkName(document, sections).map((one) => ({
    ...one,
    message: `all nodes are checked, because ${one.message}`,
  }));
};

/** One node's view of the topology: its own actors, and its own subfolder of the data folder. */
const partOf = (whole: TopologyView, name: string): TopologyView => ({
  ...whole,
  node: { name, dataDir: path.join(whole.node.dataDir, name) },
  actors: whole.actors.filter(({ at }) => at === name),
});

/** Returns this node's view, or the views of all nodes if none was selected. */
export const viewsOfNodes = (whole: TopologyView, { nodes }: Sections): readonly TopologyView[] => {
  const names = Object.keys(nodes);
  if (names.length === 0) return [whole];
  const { name } = whole.node;
  return (names.includes(name) ? [name] : names).map((one) => partOf(whole, one));
};
