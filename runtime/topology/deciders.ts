/** The modules that a topology names for decisions about restarts. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { ChildSpec, SupervisorSpec } from '#runtime/spec.ts';
import { deciderIn } from '#runtime/system/deciders.ts';
import { get, type Located } from './document.ts';
import type { Problem } from './problem.ts';
import type { CheckedLine } from './topology.ts';

/** `file`: the absolute path of the topology. */
const urlOf = (decider: string, file: string): string =>
  pathToFileURL(path.resolve(path.dirname(file), decider)).href;

/** Returns the tree with each decider's path resolved to a URL that threads and supervisors can import. */
export const withDeciders = (spec: SupervisorSpec, file: string): SupervisorSpec => ({
  ...spec,
  ...(spec.decider === undefined ? {} : { decider: urlOf(spec.decider, file) }),
  children: spec.children.map(
    (child): ChildSpec => (child.kind === 'actor' ? child : withDeciders(child, file)),
  ),
});

type Named = { readonly decider: string; readonly node: Located; readonly path: string };

const decidersIn = (checked: CheckedLine): readonly Named[] => {
  const { line } = checked;
  const isActor = checked.kind === 'actor';
  const decider = isActor ? checked.settings.pool?.decider : checked.settings.decider;
  const own = isActor ? get(line.settings, 'pool') : line.settings;
  const at = isActor ? `${line.path}.pool` : line.path || 'supervise';
  const node = get(own, 'decider');
  return [
    ...(decider && node ? [{ decider, node, path: `${at}.decider` }] : []),
    ...(isActor ? [] : checked.children.flatMap(decidersIn)),
  ];
};

const faultOf = async (decider: string, file: string): Promise<string | undefined> => {
  const url = urlOf(decider, file);
  const own = fileURLToPath(url);
  if (!existsSync(own)) return `there is no file ${own}; a relative path counts from the topology`;
  return await deciderIn(url).then(
    () => undefined,
    (fault: Error) => `cannot be used: ${fault.message}`,
  );
};

/** Checks the deciders by loading them, as startup would. */
export const checkDeciders = async (root: CheckedLine, file: string): Promise<Problem[]> => {
  const problems: Problem[] = [];
  for (const { decider, node, path: where } of decidersIn(root)) {
    const message = await faultOf(decider, file);
    if (message !== undefined) problems.push({ at: node.at, path: where, message });
  }
  return problems;
};
