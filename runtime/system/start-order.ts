/** What each actor waits for at the first start of a system. Pure. */
import type { ChildSpec, SupervisorSpec } from '../spec.ts';
import { joinPath } from './directory.ts';

export type Turn = {
  /** Paths of the actors that must be running before this one starts. */
  readonly after: readonly string[];
  /** If true, only later background actors wait for this one. */
  readonly inBackground: boolean;
};

type Line = {
  readonly child: ChildSpec;
  readonly path: string;
  readonly after: readonly string[];
  readonly inBackground: boolean;
};

const linesOf = (spec: SupervisorSpec, above: Omit<Line, 'child'>): readonly Line[] => {
  const before: string[] = [...above.after];
  // If children depend on their earlier siblings, each waits for them regardless of its `start` setting.
  const inOrder = spec.strategy !== 'one_for_one';
  let behind = above.inBackground;
  return spec.children.flatMap((child): readonly Line[] => {
    const start = child.start ?? 'in-order';
    const inBackground = above.inBackground || start === 'background' || (inOrder && behind);
    const after = inOrder || start !== 'at-once' ? [...before] : above.after;
    const line = { child, path: joinPath(above.path, child.name), after, inBackground };
    const leaves = child.kind === 'actor' ? [line] : linesOf(child, line);
    // A group in the foreground may have actors in the background. Those wait for all others, so the others must not wait for them.
    behind ||= inBackground || leaves.some((leaf) => leaf.inBackground);
    before.push(...leaves.flatMap((leaf) => (leaf.inBackground ? [] : leaf.path)));
    return leaves;
  });
};

const ROOT = { path: '', after: [], inBackground: false } as const;

/** The modules that a spare thread preloads. A background actor can afford to wait for its module after a crash, too. */
export const urgentModules = (root: SupervisorSpec): readonly string[] => {
  const urgent = linesOf(root, ROOT).filter((line) => !line.inBackground);
  return [...new Set(urgent.flatMap(({ child }) => (child.kind === 'actor' ? child.module : [])))];
};

/** Returns each actor's turn, by path. Background actors start one after the other, once all other actors are running. */
export const turnsOf = (root: SupervisorSpec): ReadonlyMap<string, Turn> => {
  const lines = linesOf(root, ROOT);
  const before = lines.filter((line) => !line.inBackground).map((line) => line.path);
  const turns = new Map<string, Turn>();
  for (const { path, after, inBackground } of lines) {
    turns.set(path, { after: inBackground ? [...before] : after, inBackground });
    if (inBackground) before.push(path);
  }
  return turns;
};
