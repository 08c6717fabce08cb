/** What a node still waits for, as lines of text: the actors that have not started, and those that wait for something. Pure. */
import type { TreeNode } from '#runtime/actor.ts';
import { actorNodes } from '#runtime/metrics/snapshot.ts';

/** The fact in which a running actor reports what it is waiting for, e.g. a database. The value is '' once the wait is over. */
export const WAITS_FOR = 'waits_for';
const LINES_MAX = 5;
const INDENT = '  ';

/** Groups actor names by their top-level branch, e.g. `v1 (replica, executor)`. */
const namesOf = (paths: readonly string[]): readonly string[] => {
  const branches = Map.groupBy(paths, (path) => path.split('.')[0]!);
  return [...branches].map(([branch, inside]) => {
    const names = inside.flatMap((path) => path.split('.').slice(1).at(-1) ?? []);
    return names.length === 0 ? branch : `${branch} (${names.join(', ')})`;
  });
};

const wrapped = (words: readonly string[], width: number): readonly string[] => {
  const lines: string[] = [];
  for (const word of words) {
    const last = lines.at(-1);
    if (last === undefined || last.length + 1 + word.length > width) lines.push(INDENT + word);
    else lines[lines.length - 1] = `${last} ${word}`;
  }
  return lines.length <= LINES_MAX ? lines : [...lines.slice(0, LINES_MAX - 1), `${INDENT}…`];
};

/** Returns no lines once every actor has started and none is waiting. */
export const startLines = (tree: TreeNode, width: number): readonly string[] => {
  const actors = actorNodes(tree);
  const missing = actors.filter(({ state, restarts }) => state === 'starting' && restarts === 0);
  const waiting = actors.flatMap(({ path, state, facts }) => {
    const what = state === 'running' ? facts?.[WAITS_FOR] : undefined;
    return what ? [`${path} waits for ${what}`] : [];
  });
  if (missing.length === 0) return waiting;
  const names = namesOf(missing.map(({ path }) => path)).join(', ');
  const up = actors.length - missing.length;
  return [
    `starting: ${up} of ${actors.length} actors run; not yet`,
    ...wrapped(names.split(' '), width),
    ...waiting,
  ];
};
