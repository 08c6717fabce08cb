/** Warns of pools of this package's actors. They are not refused, because topologies that have one must still start. */
import { ACTORS_ROOT } from './actors.ts';
import { get } from './document.ts';
import type { Problem } from './problem.ts';
import type { CheckedLine } from './topology.ts';

/** The actors of this package that need all their messages, or have a store or a port of their own. `ml` judges each batch by itself. */
const SINGLE: ReadonlySet<string> = new Set([
  ...['telemetry', 'features', 'rules', 'math', 'ensemble', 'signer'],
  ...['bus', 'ingest', 'replica', 'executor', 'dispatch', 'enforcer'],
  ...['feedback', 'persistence', 'audit', 'notify', 'api', 'dashboard'],
]);

export const poolWarnings = (checked: CheckedLine): readonly Problem[] => {
  if (checked.kind === 'group') return checked.children.flatMap(poolWarnings);
  const { line, settings, module } = checked;
  const { actor, pool } = settings;
  const isOurs = module.href.startsWith(ACTORS_ROOT.href);
  if (!isOurs || !SINGLE.has(actor) || (pool?.size ?? 1) === 1) return [];
  const at = get(line.settings, 'pool')?.at ?? line.at;
  const message = `${actor} is not made to run as a pool: its members would not share what they know, so work can stall or be repeated; leave pool out`;
  return [{ at, path: `${line.path}.pool`, message }];
};
