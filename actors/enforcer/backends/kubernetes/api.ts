/** Reads and writes NetworkPolicies through the Kubernetes API. */
import type { V1NetworkPolicy, V1NetworkPolicyPeer } from '@kubernetes/client-node';
import { err, ok, type Result } from '#proto/result.ts';
import type { Connection } from './connection.ts';
import type { ApiFault } from './faults.ts';
import {
  type Body,
  fieldManager,
  type Peer,
  type PortRule,
  type Rule,
  type Spec,
} from './objects.ts';
import type { Selector } from './selectors.ts';
import type { Seen } from './steps.ts';

const PAGE = 500;
const GONE = 410;
const NOT_FOUND = 404;

const peerOf = ({ ipBlock, namespaceSelector, podSelector }: V1NetworkPolicyPeer): Peer => ({
  ...(ipBlock !== undefined && {
    ipBlock: {
      cidr: ipBlock.cidr,
      ...((ipBlock.except ?? []).length > 0 && { except: ipBlock.except! }),
    },
  }),
  ...(namespaceSelector !== undefined && { namespaceSelector: selectorOf(namespaceSelector) }),
  ...(podSelector !== undefined && { podSelector: selectorOf(podSelector) }),
});

const selectorOf = (selector: Selector | undefined): Selector => ({
  ...(Object.keys(selector?.matchLabels ?? {}).length > 0 && {
    matchLabels: selector!.matchLabels!,
  }),
  ...((selector?.matchExpressions ?? []).length > 0 && {
    matchExpressions: selector!.matchExpressions!.map(({ key, operator, values }) => ({
      key,
      operator,
      ...(values !== undefined && { values }),
    })),
  }),
});

const portsOf = (ports: readonly PortRule[] | undefined): Pick<Rule, 'ports'> =>
  (ports ?? []).length === 0
    ? {}
    : {
        ports: ports!.map(({ protocol, port, endPort }) => ({
          ...(protocol !== undefined && { protocol }),
          ...(port !== undefined && { port }),
          ...(endPort !== undefined && { endPort }),
        })),
      };

/** The specification without empty fields, which the API server leaves out as well. */
const specOf = ({ spec }: V1NetworkPolicy): Spec => {
  const { podSelector, policyTypes, ingress = [], egress = [] } = spec ?? {};
  const peers = (list: readonly V1NetworkPolicyPeer[] | undefined, key: 'from' | 'to'): Rule =>
    (list ?? []).length === 0 ? {} : { [key]: list!.map(peerOf) };
  return {
    podSelector: selectorOf(podSelector),
    ...(policyTypes !== undefined && { policyTypes }),
    ...(ingress.length > 0 && {
      ingress: ingress.map(({ _from, ports }) => ({ ...peers(_from, 'from'), ...portsOf(ports) })),
    }),
    ...(egress.length > 0 && {
      egress: egress.map(({ to, ports }) => ({ ...peers(to, 'to'), ...portsOf(ports) })),
    }),
  };
};

const seenOf = (policy: V1NetworkPolicy): Seen => {
  const { metadata } = policy;
  return {
    name: metadata?.name ?? '',
    namespace: metadata?.namespace ?? '',
    uid: metadata?.uid ?? '',
    resourceVersion: metadata?.resourceVersion ?? '',
    labels: metadata?.labels ?? {},
    annotations: metadata?.annotations ?? {},
    spec: specOf(policy),
    managers: (metadata?.managedFields ?? []).flatMap(({ manager }) => manager ?? []),
    finalizers: metadata?.finalizers ?? [],
  };
};

/** Reads all policies of a namespace. If the list expires between two pages, it is read once more from its beginning. */
const list = async (
  connection: Connection,
  namespace: string,
  isAgain = false,
): Promise<Result<readonly Seen[], ApiFault>> => {
  const found: Seen[] = [];
  let next: string | undefined;
  do {
    const page = { namespace, limit: PAGE, ...(next !== undefined && { _continue: next }) };
    const listed = await connection.call(`list networkpolicies in ${namespace}`, ({ networking }) =>
      networking.listNamespacedNetworkPolicy(page),
    );
    if (!listed.ok) {
      return listed.error.status === GONE && !isAgain ? list(connection, namespace, true) : listed;
    }
    found.push(...listed.value.items.map(seenOf));
    next = listed.value.metadata?._continue;
  } while (next !== undefined && next !== '');
  return ok(found);
};

export type Writing = {
  /** The server checks the request and answers it, but keeps nothing. */
  readonly dryRun: boolean;
  /** Our existing object of this name, if any. Fields that other managers have changed in it are overwritten. */
  readonly over: Seen | undefined;
};

/** An apply keeps the fields of other managers that it does not mention, so rules that are not wanted must be emptied by name. */
const replacing = (body: Body, over: Seen | undefined): Body => ({
  ...body,
  spec: {
    ...(over?.spec.ingress && { ingress: [] }),
    ...(over?.spec.egress && { egress: [] }),
    ...body.spec,
  },
});

export const policyApi = (connection: Connection, owner: string) => {
  const { call } = connection;
  const patch = (body: Body, dryRun: boolean, forced: Seen | undefined) => {
    const { name, namespace } = body.metadata;
    const { uid, resourceVersion } = forced ?? {};
    const exactly = { ...body.metadata, ...(forced !== undefined && { uid, resourceVersion }) };
    return call(`patch networkpolicies ${name} in ${namespace}`, ({ networking }) =>
      networking.patchNamespacedNetworkPolicy({
        name,
        namespace,
        body: { ...body, metadata: exactly },
        fieldManager: fieldManager(owner),
        force: forced !== undefined,
        fieldValidation: 'Strict',
        ...(dryRun && { dryRun: 'All' }),
      }),
    );
  };
  return {
    list: (namespace: string) => list(connection, namespace),
    /**
     * Applies an object. Fields that another manager owns are taken over by force only if `over` is given, and only while the object
     * still has the uid and resource version of `over`. Returns the specification as the server stores it.
     */
    apply: async (wanted: Body, { dryRun, over }: Writing): Promise<Result<Spec, ApiFault>> => {
      const body = replacing(wanted, over);
      const done = await patch(body, dryRun, undefined);
      if (done.ok) return ok(specOf(done.value));
      if (!done.error.isOwned || over === undefined) return done;
      const forced = await patch(body, dryRun, over);
      return forced.ok ? ok(specOf(forced.value)) : forced;
    },
    /**
     * Deletes an object. With a `uid` it deletes that object and no other of the same name. An object that is not there
     * any more is no fault.
     */
    remove: async (
      { name, namespace, uid }: Pick<Seen, 'name' | 'namespace' | 'uid'>,
      dryRun = false,
    ): Promise<Result<void, ApiFault>> => {
      // All options go into the body, because the API server ignores the query options of a request that has a body.
      const options = {
        ...(dryRun && { dryRun: ['All'] }),
        ...(uid !== '' && { preconditions: { uid } }),
      };
      const done = await call(`delete networkpolicies ${name} in ${namespace}`, ({ networking }) =>
        networking.deleteNamespacedNetworkPolicy({ name, namespace, body: options }),
      );
      if (done.ok || done.error.status === NOT_FOUND) return ok(undefined);
      return err(done.error);
    },
  };
};

export type PolicyApi = ReturnType<typeof policyApi>;
