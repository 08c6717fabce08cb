/** Tries every kind of request that the backend will make, as a dry run. */
import { err, ok, type Result } from '#proto/result.ts';
import type { Fault } from '../backend.ts';
import type { PolicyApi } from './api.ts';
import { type ApiFault, isRefusal, takesNoMore } from './faults.ts';
import { ground, type Held, linked, objected } from './held.ts';
import { openBody, type Site } from './objects.ts';
import { groupsFor } from './wanted.ts';
import { readAll, type View } from './writing.ts';

/** Tries to write and to delete in one namespace. The value is the fault of a namespace that only takes no new objects. */
export const tryWrites = async (
  api: PolicyApi,
  site: Site,
  { own }: View,
  namespace: string,
): Promise<Result<Fault | undefined, Fault>> => {
  let full: ApiFault | undefined;
  for (const group of groupsFor([namespace])) {
    const open = openBody(site, group);
    const { name } = open.metadata;
    const over = own.get(namespace)?.find((seen) => seen.name === name);
    const tried = await api.apply(open, { dryRun: true, over });
    if (!tried.ok) {
      const remedy = `namespace ${namespace} is not there: make it, or take it out of kubernetes.namespaces`;
      if (tried.error.status === 404) return err({ code: 'rejected', reason: remedy });
      if (!takesNoMore(tried.error)) return tried;
      full ??= tried.error;
    }
    const removed = await api.remove({ name, namespace, uid: '' }, true);
    if (!removed.ok) return removed;
  }
  return ok(full);
};

/**
 * Only a running agent ends policies and protects the other namespaces. So the probe succeeds if one namespace works, even if that is full
 * or being deleted.
 */
export const probe = async (held: Held): Promise<Result<void, Fault>> => {
  const link = await linked(held);
  if (!link.ok) return link;
  const { connection, api } = link.value;
  const { options, troubles } = held;
  const view = await readAll(api, options, options.namespaces);
  if (!view.ok) return view;
  troubles.clear();
  const closed = new Map(view.value.unread);
  for (const namespace of view.value.own.keys()) {
    const tried = await tryWrites(api, options, view.value, namespace);
    if (!tried.ok && !isRefusal(tried.error)) return tried;
    if (!tried.ok) closed.set(namespace, tried.error);
    else if (tried.value !== undefined) troubles.set(namespace, tried.value);
  }
  const hasNone = (): boolean => options.namespaces.every((namespace) => closed.has(namespace));
  if (!hasNone()) {
    held.ground = undefined;
    const found = await ground(held, connection);
    if (!found.ok) return found;
    const { objection, unread } = found.value;
    if (objection !== undefined) return err(objected(objection));
    for (const [namespace, fault] of unread) closed.set(namespace, fault);
  }
  if (hasNone()) return err([...closed.values()][0]!);
  for (const [namespace, fault] of closed) troubles.set(namespace, fault);
  return ok(undefined);
};
