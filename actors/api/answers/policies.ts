/**
 * Policies as the chain's state has them under one root, so only what the chain calls active is shown as active. The status from
 * this node's agent is added to that.
 */
import type { PolicyRule } from '#proto/policy.ts';
import { scopeOf } from '#proto/policy-scope.ts';
import {
  decodeState,
  type PolicyState,
  policyKey,
  type StateKey,
  TOTALS_KEY,
} from '#proto/state.ts';
import type { RequestOf } from '../requests/request.ts';
import type { AgentPolicyView, AgentWordView, PolicyView } from '../views.ts';
import { executorOf } from './chain.ts';
import {
  type Answers,
  type Context,
  give,
  jsonOf,
  type Outcome,
  refuse,
  silent,
  want,
} from './composer.ts';
import { listedValues } from './listed-values.ts';
import { provenIn } from './proven-state.ts';

const MS_PER_S = 1000;

const fieldsOf = (rule: string): Pick<PolicyView, 'type' | 'direction' | 'ports' | 'protocols'> => {
  const { rule_type: type = '', target } = JSON.parse(rule) as Partial<PolicyRule>;
  return { type, ...scopeOf(target ?? {}) };
};

const viewOf = (
  id: string,
  state: PolicyState,
  enforcement: AgentPolicyView | undefined,
  { atMs }: Context,
): PolicyView => ({
  id,
  ...fieldsOf(state.rule),
  action: state.action,
  targets: state.targets,
  ttlS: Math.round((state.expiresMs - state.committedMs) / MS_PER_S),
  active: state.status === 'active' && state.expiresMs > atMs,
  status: state.status,
  offence: state.offence,
  anomaly: state.anomaly,
  height: state.height,
  committedMs: state.committedMs,
  expiresMs: state.expiresMs,
  // The agent's entry may belong to an earlier policy with the same id.
  enforcement: enforcement && enforcement.expiresMs > state.committedMs ? enforcement : null,
});

/** By id; empty on a node without an agent. */
const agentsWord = ({ policies }: Answers): ReadonlyMap<string, AgentPolicyView> => {
  const listed = policies?.ok ? jsonOf<AgentPolicyView[]>(policies.value.policies) : [];
  return new Map(listed.map((one) => [one.id, one]));
};

const nextPage = (
  { active, limit, search = '' }: RequestOf<'policies'>,
  { height, id }: PolicyView,
): string => {
  const words = search === '' ? '' : `search=${encodeURIComponent(search)}&`;
  const filter = words + (active === undefined ? '' : `active=${active}&`);
  return `/api/v1/policies?${filter}limit=${limit}&before=${height}.${encodeURIComponent(id)}`;
};

export const composePolicies = (
  request: RequestOf<'policies'>,
  have: Answers,
  c: Context,
): Outcome => {
  const { committed } = have;
  if (committed === undefined) {
    const { kind: _, ...page } = request;
    return want({ part: 'committed', page, atMs: c.atMs });
  }
  if (!committed.ok) return silent(executorOf(c), committed.error, c);
  const { ids, height } = committed.value;
  const listed = listedValues([TOTALS_KEY, ...ids.map(policyKey)], committed.value, have, c);
  if (listed.kind !== 'values') return listed;
  if (have.policies === undefined) return want({ part: 'policies', limit: ids.length, ids });
  const standing = <T>(key: StateKey<T>): T => {
    const value = listed.values.get(key);
    if (value === undefined) throw new Error(`no answer for ${key}`);
    return decodeState(key, value);
  };
  const agents = agentsWord(have);
  const policies = ids.map((id) => viewOf(id, standing(policyKey(id)), agents.get(id), c));
  const last = policies.at(-1);
  const isFull = ids.length >= request.limit && last !== undefined;
  return give({
    ...{ height, policies, activeInState: standing(TOTALS_KEY).active },
    next: isFull ? nextPage(request, last) : null,
  });
};

/** What agents have answered, also of a policy that the state has forgotten. */
export const composeAcks = (policy: string, { acks }: Answers, c: Context): Outcome => {
  if (acks === undefined) return want({ part: 'acks', policy });
  if (!acks.ok) return silent('feedback', acks.error, c);
  return give({ policy, acks: jsonOf<AgentWordView[]>(acks.value.acks) });
};

/** The policy under the root of the newest certified block, with all that proves it. */
export const composePolicy = (id: string, have: Answers, c: Context): Outcome => {
  const { head, policies: list, acks } = have;
  if (head === undefined || list === undefined || acks === undefined) {
    const agent = { part: 'policies', limit: 1, ids: [id] } as const;
    return want({ part: 'head' }, agent, { part: 'acks', policy: id });
  }
  if (!head.ok) return silent(executorOf(c), head.error, c);
  const proven = provenIn(policyKey(id), have, c);
  if (proven === undefined) {
    return refuse('not-found', `the state has no policy ${id}; see /api/v1/policies`);
  }
  if (!('proof' in proven)) return proven;
  const { state, proof } = proven;
  return give({
    ...viewOf(id, state, agentsWord(have).get(id), c),
    acks: acks.ok ? jsonOf<AgentWordView[]>(acks.value.acks) : null,
    rule: state.rule,
    proof,
  });
};
