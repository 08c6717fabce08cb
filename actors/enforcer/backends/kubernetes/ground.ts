/** Finds out whether this cluster enforces NetworkPolicies at all, and for the protected pods. */
import { type Cidr, contains, parseIp } from '#proto/ip.ts';
import { err, ok, type Result } from '#proto/result.ts';
import type { Connection } from './connection.ts';
import { type ApiFault, isForbidden, type Troubles } from './faults.ts';
import type { Labels } from './objects.ts';
import {
  CILIUM,
  CILIUM_CONFIG,
  ciliumObjection,
  type DaemonSet,
  enforcingPlugin,
  OTHER_KINDS,
} from './plugins.ts';
import { canMeet } from './selectors.ts';

export type GroundOptions = {
  readonly namespaces: readonly string[];
  readonly podLabels: Labels;
  readonly clusterNetworks: readonly Cidr[];
  /** The operator states that the network plugin enforces policies, so it is not looked for. */
  readonly cniEnforces: boolean;
  /** The operator states that pods see the addresses of clients, so Services are not looked at. */
  readonly sourcesPreserved: boolean;
};

/** Says why nothing can be enforced here. It is undefined if policies can be enforced. */
export type Objection = string | undefined;
export type Ground = {
  readonly objection: Objection;
  /** Namespaces whose pods do not see the addresses of their clients, each with the reason. */
  readonly hidden: ReadonlyMap<string, string>;
  /** Namespaces that may not be inspected. Nothing is known about them. */
  readonly unread: Troubles;
};
type Finding = Promise<Result<Objection, ApiFault>>;

const PAGE = 500;
const NOT_FOUND = 404;

type Page<T> = {
  readonly items: readonly T[];
  readonly metadata?: { readonly _continue?: string };
};

/** Reads all pages of a list in order, and passes the items of each page to `look`. */
const eachPage = async <T>(
  ask: (next: { readonly _continue?: string }) => Promise<Result<Page<T>, ApiFault>>,
  look: (items: readonly T[]) => void,
): Promise<Result<void, ApiFault>> => {
  let next: string | undefined;
  do {
    const listed = await ask(next === undefined ? {} : { _continue: next });
    if (!listed.ok) return listed;
    look(listed.value.items);
    next = listed.value.metadata?._continue;
  } while (next !== undefined && next !== '');
  return ok(undefined);
};

const daemonSets = async ({
  call,
}: Connection): Promise<Result<readonly DaemonSet[], ApiFault>> => {
  const found: DaemonSet[] = [];
  const read = await eachPage(
    (next) =>
      call('list daemonsets of all namespaces', ({ apps }) =>
        apps.listDaemonSetForAllNamespaces({ limit: PAGE, ...next }),
      ),
    (items) => {
      for (const { metadata, status, spec } of items) {
        const containers = (spec?.template.spec?.containers ?? []).map(
          ({ name, command = [], args = [] }) => ({ name, words: [...command, ...args] }),
        );
        const { name = '', namespace = '' } = metadata ?? {};
        found.push({ name, namespace, ready: status?.numberReady ?? 0, containers });
      }
    },
  );
  return read.ok ? ok(found) : read;
};

const plugin = async (connection: Connection): Finding => {
  const sets = await daemonSets(connection);
  if (!sets.ok) return sets;
  const enforcing = enforcingPlugin(sets.value);
  if ('reason' in enforcing) return ok(enforcing.reason);
  const { name, namespace } = enforcing.plugin;
  if (name !== CILIUM) return ok(undefined);
  const read = await connection.call(
    `get configmaps ${CILIUM_CONFIG} in ${namespace}`,
    ({ core }) => core.readNamespacedConfigMap({ name: CILIUM_CONFIG, namespace }),
  );
  if (!read.ok) return read;
  const objection = ciliumObjection(read.value.data ?? {});
  const remedy = 'or set kubernetes.cniEnforces: true if that does not hold';
  return ok(objection === undefined ? undefined : `${objection}, ${remedy}`);
};

/** Says whether an object of this kind exists. The API server may not know the kind; then there is none. */
const isThere = async (
  { call }: Connection,
  { group, version, plural }: (typeof OTHER_KINDS)[number],
  namespace: string | undefined,
): Promise<Result<boolean, ApiFault>> => {
  const kind = { group, version, plural, limit: 1 };
  const where = namespace === undefined ? 'the cluster' : namespace;
  const listed = await call(`list ${plural}.${group} in ${where}`, ({ custom }) =>
    namespace === undefined
      ? custom.listClusterCustomObject(kind)
      : custom.listNamespacedCustomObject({ ...kind, namespace }),
  );
  if (!listed.ok) return listed.error.status === NOT_FOUND ? ok(false) : listed;
  const { items } = listed.value as { readonly items?: readonly unknown[] };
  return ok((items ?? []).length > 0);
};

/** Takes a look at one namespace, unless that has been forbidden before. A namespace that is forbidden has no objection. */
type Within = (namespace: string, look: () => Finding) => Finding;

const within =
  (unread: Map<string, ApiFault>, count: number): Within =>
  async (namespace, look) => {
    if (unread.has(namespace)) return ok(undefined);
    const found = await look();
    if (found.ok || !isForbidden(found.error)) return found;
    unread.set(namespace, found.error);
    return unread.size < count ? ok(undefined) : err([...unread.values()][0]!);
  };

const otherKinds = async (
  connection: Connection,
  namespaces: readonly string[],
  inside: Within,
): Finding => {
  const listed = await connection.call('list API groups', ({ groups }) => groups.getAPIVersions());
  if (!listed.ok) return listed;
  const served = new Set(listed.value.groups.map(({ name }) => name));
  for (const kind of OTHER_KINDS.filter(({ group }) => served.has(group))) {
    for (const namespace of kind.isNamespaced ? namespaces : [undefined]) {
      const look = async (): Finding => {
        const found = await isThere(connection, kind, namespace);
        if (!found.ok) return found;
        const where = namespace === undefined ? '' : ` in ${namespace}`;
        const objection = `there are ${kind.plural}.${kind.group}${where}, which are judged beside NetworkPolicies: a policy of ours could open what they close; remove them or choose other namespaces`;
        return ok(found.value ? objection : undefined);
      };
      const found = await (namespace === undefined ? look() : inside(namespace, look));
      if (!found.ok || found.value !== undefined) return found;
    }
  }
  return ok(undefined);
};

const podsOf = async (
  { call }: Connection,
  namespace: string,
  { podLabels, clusterNetworks }: GroundOptions,
): Finding => {
  const labelSelector = Object.entries(podLabels)
    .map(([key, value]) => `${key}=${value}`)
    .join(',');
  const selected = { namespace, limit: PAGE, ...(labelSelector !== '' && { labelSelector }) };
  let objection: Objection;
  const read = await eachPage(
    (next) =>
      call(`list pods in ${namespace}`, ({ core }) =>
        core.listNamespacedPod({ ...selected, ...next }),
      ),
    (items) => {
      for (const { metadata, spec, status } of items) {
        // A pod that has ended stays listed until somebody deletes it, but has no traffic.
        if (status?.phase === 'Succeeded' || status?.phase === 'Failed') continue;
        const name = `${namespace}/${metadata?.name}`;
        if (spec?.hostNetwork === true) {
          objection ??= `pod ${name} is on the network of its node, where no NetworkPolicy reaches it; narrow kubernetes.podLabels`;
        }
        for (const { ip = '' } of status?.podIPs ?? []) {
          const address = parseIp(ip);
          if (address === undefined || clusterNetworks.some((one) => contains(one, address)))
            continue;
          objection ??= `pod ${name} has the address ${ip}, which lies in none of kubernetes.clusterNetworks: name the networks of pods, services and nodes there`;
        }
      }
    },
  );
  return read.ok ? ok(objection) : read;
};

/** Finds namespaces with a Service that hides its clients: their pods see the address of a node instead. */
const hiddenIn = async (
  { call }: Connection,
  namespace: string,
  { podLabels }: GroundOptions,
): Finding => {
  let objection: Objection;
  const read = await eachPage(
    (next) =>
      call(`list services in ${namespace}`, ({ core }) =>
        core.listNamespacedService({ namespace, limit: PAGE, ...next }),
      ),
    (items) => {
      for (const { metadata, spec } of items) {
        const isOutward =
          spec?.type === 'LoadBalancer' ||
          spec?.type === 'NodePort' ||
          (spec?.externalIPs ?? []).length > 0;
        if (!isOutward || spec?.externalTrafficPolicy === 'Local') continue;
        if (!canMeet({ matchLabels: spec?.selector ?? {} }, { matchLabels: podLabels })) continue;
        objection ??= `Service ${namespace}/${metadata?.name} hides its clients from the pods (externalTrafficPolicy: Cluster): set Local, or kubernetes.sourcesPreserved: true if your network preserves them`;
      }
    },
  );
  return read.ok ? ok(objection) : read;
};

/**
 * Checks all preconditions of our policies, in the order in which an operator would fix them, and returns the first objection. It fails
 * if no namespace may be inspected.
 */
export const surveyGround = async (
  connection: Connection,
  options: GroundOptions,
): Promise<Result<Ground, ApiFault>> => {
  const { namespaces, cniEnforces, sourcesPreserved } = options;
  const unread = new Map<string, ApiFault>();
  const inside = within(unread, new Set(namespaces).size);
  const looks: (() => Finding)[] = [
    ...(cniEnforces ? [] : [() => plugin(connection)]),
    () => otherKinds(connection, namespaces, inside),
    ...namespaces.map(
      (namespace) => () => inside(namespace, () => podsOf(connection, namespace, options)),
    ),
  ];
  const hidden = new Map<string, string>();
  for (const look of looks) {
    const found = await look();
    if (!found.ok) return found;
    if (found.value !== undefined) return ok({ objection: found.value, hidden, unread });
  }
  for (const namespace of sourcesPreserved ? [] : namespaces) {
    const found = await inside(namespace, () => hiddenIn(connection, namespace, options));
    if (!found.ok) return found;
    if (found.value !== undefined) hidden.set(namespace, found.value);
  }
  return ok({ objection: undefined, hidden, unread });
};
