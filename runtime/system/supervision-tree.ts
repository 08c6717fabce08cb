/** Pure functions that edit a specification and turn it into the supervisors' tree of children and restart rules. */
import type { Supervisor } from '#supervisors/tree.ts';
import type { ChildSpec, SupervisorSpec } from '../spec.ts';
import { joinPath } from './directory.ts';

export const supervisorOf = (spec: SupervisorSpec, path = ''): Supervisor => ({
  kind: 'supervisor',
  path,
  restart: spec.restart ?? 'transient',
  significant: spec.significant ?? false,
  strategy: spec.strategy,
  autoShutdown: spec.autoShutdown ?? 'any_significant',
  intensity: spec.intensity,
  ...(spec.backoff === undefined ? {} : { backoff: spec.backoff }),
  ...(spec.decider === undefined ? {} : { asks: true }),
  children: spec.children.map((child) => {
    const own = joinPath(path, child.name);
    if (child.kind === 'supervisor') return supervisorOf(child, own);
    const { restart, significant = false } = child;
    return { kind: 'actor', path: own, restart, significant };
  }),
});

/** The group at this path, '' for the root; undefined where there is none. */
export const groupAt = (root: SupervisorSpec, path: string): SupervisorSpec | undefined => {
  let group: SupervisorSpec | undefined = root;
  for (const name of path === '' ? [] : path.split('.')) {
    const next: ChildSpec | undefined = group?.children.find((child) => child.name === name);
    group = next?.kind === 'supervisor' ? next : undefined;
  }
  return group;
};

const changed = (
  group: SupervisorSpec,
  path: readonly string[],
  change: (children: readonly ChildSpec[]) => readonly ChildSpec[],
): SupervisorSpec => {
  const [next, ...below] = path;
  const children =
    next === undefined
      ? change(group.children)
      : group.children.map((child) =>
          child.name === next && child.kind === 'supervisor'
            ? changed(child, below, change)
            : child,
        );
  return { ...group, children };
};

/** Returns the tree with `child` appended to the group at `under`. */
export const withChild = (root: SupervisorSpec, under: string, child: ChildSpec): SupervisorSpec =>
  changed(root, under === '' ? [] : under.split('.'), (children) => [...children, child]);

/** Returns the tree without the child at this path. */
export const withoutChild = (root: SupervisorSpec, path: string): SupervisorSpec => {
  const names = path.split('.');
  const last = names.pop();
  return changed(root, names, (children) => children.filter(({ name }) => name !== last));
};
