/** Validators and the state of consensus: what replicas say, and what the chain says of them. */
import { quorum } from '#proto/consensus/quorum.ts';
import { decodeState, validatorKey } from '#proto/state.ts';
import type { ApiConfig } from '../config.ts';
import type { ConsensusView, ReplicaView, ValidatorView } from '../views.ts';
import { executorOf, replicaOf } from './chain.ts';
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

const CONVICTIONS_SHOWN = 100;

type Member = ConsensusView['committee'][number];
const membersOf = (committee: string): readonly Member[] => JSON.parse(committee) as Member[];

/** The branches that are asked, the configured one first. */
export const branchesOf = ({ from, validators }: ApiConfig): readonly string[] => [
  ...new Set([from, ...validators]),
];

const heard = ({ statuses }: Answers, branches: readonly string[]) =>
  branches.flatMap((name) => {
    const answer = statuses.get(name);
    return answer?.ok ? [{ name, status: answer.value }] : [];
  });

/** undefined when no replica of this node has answered. */
export const consensusView = (have: Answers, c: Context): ConsensusView | undefined => {
  const branches = branchesOf(c.config);
  const answered = heard(have, branches);
  const first = answered[0];
  if (first === undefined) return undefined;
  const replicas = answered.map(({ name, status }): ReplicaView => {
    const { height, view, highQcView, viewChanges, peers, halted, genesis, standing } = status;
    return { name, height, view, highQcView, viewChanges, peers, halted, genesis, standing };
  });
  const committee = membersOf(first.status.committee);
  const weight = committee.reduce((sum, one) => sum + one.weight, 0);
  const { height, view, leader } = first.status;
  return {
    height,
    view,
    leader,
    committee,
    totalWeight: weight,
    quorumWeight: quorum(weight),
    replicas,
    silent: branches.filter((name) => answered.every((one) => one.name !== name)),
  };
};

export const wantStatuses = (c: Context) =>
  branchesOf(c.config).map((validator) => ({ part: 'status', validator }) as const);

export const composeConsensus = (have: Answers, c: Context): Outcome => {
  const { convictions } = have;
  if (convictions === undefined) {
    return want({ part: 'convictions', limit: CONVICTIONS_SHOWN }, ...wantStatuses(c));
  }
  const view = consensusView(have, c);
  // A list without the damaged record would make a convicted validator look innocent.
  const misbehaviour =
    convictions.ok && convictions.value.damaged === undefined
      ? jsonOf<NonNullable<ConsensusView['misbehaviour']>>(convictions.value.json)
      : null;
  if (view !== undefined) return give({ ...view, misbehaviour });
  const names = branchesOf(c.config).join(', ');
  return refuse('unavailable', `no replica of this node answers (${names})`);
};

/** Returns all validators with figures from one version of the state, or an `Outcome` if an answer is missing. */
const validatorsOf = (
  have: Answers,
  c: Context,
): Outcome | { readonly kind: 'all'; view: number; height: number; list: ValidatorView[] } => {
  const { from } = c.config;
  const { head } = have;
  const status = have.statuses.get(from);
  if (status === undefined || head === undefined) {
    return want({ part: 'status', validator: from }, { part: 'head', withValidators: true });
  }
  if (!status.ok) return silent(replicaOf(c), status.error, c);
  if (!head.ok) return silent(executorOf(c), head.error, c);
  const members = membersOf(status.value.committee);
  const { height } = head.value;
  if (members.length === 0) {
    return refuse('unavailable', `${replicaOf(c)} has not read its genesis yet`);
  }
  const keys = members.map(({ id }) => validatorKey(id));
  const listed = listedValues(keys, head.value, have, c);
  if (listed.kind !== 'values') return listed;
  const list: ValidatorView[] = [];
  for (const { id, leader, connected } of members) {
    const key = validatorKey(id);
    const value = listed.values.get(key);
    if (value === undefined) continue;
    const state = decodeState(key, value);
    const { name, publicKey, weight, reputation, proposed, committed } = state;
    const record = { weight, reputation, proposed, committed, active: weight > 0 };
    list.push({ id, name, publicKey, ...record, leader, connected });
  }
  return { kind: 'all', view: status.value.view, height, list };
};

export const composeValidators = (have: Answers, c: Context): Outcome => {
  const found = validatorsOf(have, c);
  if (found.kind !== 'all') return found;
  const { height, view, list: validators } = found;
  return give({ height, view, validators });
};

export const composeValidator = (id: string, have: Answers, c: Context): Outcome => {
  const found = validatorsOf(have, c);
  if (found.kind !== 'all') return found;
  const one = found.list.find((validator) => validator.id === id || validator.name === id);
  if (one !== undefined) return give(one);
  const names = found.list.map(({ name }) => name).join(', ');
  return refuse('not-found', `no validator is called ${id}; there are ${names}`);
};
