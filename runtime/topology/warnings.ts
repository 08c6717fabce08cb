/**
 * Warns about things that a topology allows and that are probably not intended. `check` prints
 * them, and nothing is refused.
 */
import { readGenesis } from '#native/genesis-file.ts';
import { supervisorOf } from '#runtime/system/supervision-tree.ts';
import { restartsInLoop } from '#supervisors/crash-loop.ts';
import type { Supervisor } from '#supervisors/tree.ts';
import { get, nearest } from './document.ts';
import type { Problem } from './problem.ts';
import { supervisorOf as specOf } from './system-spec.ts';
import type { CheckedLine, Topology } from './topology.ts';

type Group = CheckedLine & { readonly kind: 'group' };

/** If one actor can be restarted more often than this before the node stops, there is a warning. */
const RESTARTS_MAX = 120;
/** The crash simulation stops after this many restarts. */
const TRIED_MAX = 5000;

const nameOf = ({ line }: CheckedLine): string => (line.path === '' ? 'supervise' : line.path);

/** The place in the file where the intensity of each supervisor is set; for a pool, its own. */
const placesOf = (checked: CheckedLine): (readonly [string, Omit<Problem, 'message'>])[] => {
  const { path, settings, at } = checked.line;
  if (checked.kind === 'actor') {
    return [[path, { at: get(settings, 'pool')?.at ?? at, path: `${path}.pool` }]];
  }
  const restarts = get(get(settings, 'intensity'), 'restarts')?.at ?? at;
  const own = [path, { at: restarts, path: `${path}.intensity.restarts` }] as const;
  return [own, ...checked.children.flatMap(placesOf)];
};

/**
 * Finds out how often an actor that always crashes would be restarted below these supervisors.
 * Returns a warning, or undefined when the number is reasonable.
 */
const loopBelow = (levels: readonly Supervisor[]): string | undefined => {
  const child = levels
    .at(-1)!
    .children.find((c) => c.kind === 'actor' && c.restart !== 'temporary');
  if (levels.length < 2 || child === undefined) return undefined;
  const restarts = restartsInLoop(levels[0]!, child.path, TRIED_MAX);
  if (restarts !== undefined && restarts <= RESTARTS_MAX) return undefined;
  const factors = levels.map(({ intensity }) => intensity.restarts + 1).join(' x ');
  const names = levels.map(({ path }) => path || 'supervise').join(', ');
  const often =
    restarts === undefined
      ? `more than ${TRIED_MAX} times before the node stops, if it ever does`
      : `${restarts} times before the node stops`;
  return (
    `intensities multiply: an actor of it that always crashes may be restarted ${often} ` +
    `(${factors} crashes over ${names}); lower restarts of the inner groups`
  );
};

/**
 * A supervisor gives up at one crash more than it tolerates, and its own supervisor tolerates that
 * several times, too. So the limits multiply.
 */
const multiplied = (root: Group): Problem[] => {
  const places = new Map(placesOf(root));
  const look = (levels: readonly Supervisor[]): Problem[] => {
    const group = levels.at(-1)!;
    const message = loopBelow(levels);
    const own = message === undefined ? [] : [{ ...places.get(group.path)!, message }];
    const groups = group.children.filter((c) => c.kind === 'supervisor');
    return [...own, ...groups.flatMap((inner) => look([...levels, inner]))];
  };
  return look([supervisorOf(specOf(root))]);
};

/** `significant` has no effect when the supervisor never shuts down because of a child. */
const ignored = (group: Group): Problem[] =>
  group.children.flatMap((child) => {
    const inner = child.kind === 'group' ? ignored(child) : [];
    if (!child.settings.significant || group.settings.autoShutdown !== 'never') return inner;
    const at = get(child.line.settings, 'significant')?.at ?? child.line.at;
    const message = `has no effect: ${nameOf(group)} has autoShutdown: never`;
    return [{ at, path: `${child.line.path}.significant`, message }, ...inner];
  });

/** This is no error, because a topology is also checked on machines that do not run it, and before the genesis is copied. */
export const genesisWarnings = ({ view, document }: Topology): readonly Problem[] => {
  if (view.genesis.create) return [];
  try {
    readGenesis(view.genesis);
    return [];
  } catch (fault) {
    const message = `${(fault as Error).message}; correct genesis.file or genesis.sha256 before the start`;
    return [{ at: nearest(document, ['genesis']).at, path: 'genesis', message }];
  }
};

export const warningsOf = (root: Group): readonly Problem[] => [
  ...multiplied(root),
  ...ignored(root),
];
