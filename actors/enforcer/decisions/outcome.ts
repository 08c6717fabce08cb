/**
 * Follows what became of an operator's order, using only messages on the bus: the unsigned dead letters of validators that
 * refused it, the proof of its commit, and the agents' acknowledgements. Pure.
 */
import { isOfBadCopy } from '#proto/ack-codes.ts';
import { hex } from '#proto/bytes.ts';
import { verifyCommitProof } from '#proto/commit-proof.ts';
import type { Trust } from '#proto/consensus/certificate.ts';
import { type RoleBook, rolesBy } from '#proto/roles.ts';
import { verifyControl } from '#proto/wire/control.ts';
import { DLQ_HEADERS, TOPICS } from '#proto/wire/topics.ts';
import type { BusRecord } from '#runtime/bus/record.ts';

/** A signed PolicyEvent that was published on the bus. */
export type Order = {
  readonly policyId: string;
  readonly action: 'add' | 'remove';
  /** The hash of the event's params, in hex. */
  readonly ruleHash: string;
  readonly partition: number;
  readonly offset: number;
};

export type Acknowledged = {
  readonly agent: string;
  readonly result: 'applied' | 'failed';
  readonly code: string;
  readonly reason: string;
};

export type OrderState = {
  /** The height of the block that contains the order; undefined until its commit is proven. */
  height: number | undefined;
  /** The dead letters of the record, oldest first, and no more than there are validators. */
  readonly refusals: { readonly code: string; readonly detail: string }[];
  /** The latest acknowledgement of each agent, by the agent's key and name. */
  readonly acks: Map<string, Acknowledged>;
  /** The keys of the enforcers that have sent an acknowledgement. */
  readonly answered: Set<string>;
};

export type ChainTrust = { readonly trust: Trust; readonly roles: RoleBook };

export const newOrderState = (): OrderState => ({
  height: undefined,
  refusals: [],
  acks: new Map(),
  answered: new Set(),
});

export const OUTCOME_TOPICS = [TOPICS.dlq, TOPICS.policyUpdates, TOPICS.policyAcks] as const;

/** Records a refusal under its most specific code. For the code `guardrail`, that is the guardrail's name in the detail. */
const refused = (
  state: OrderState,
  order: Order,
  { headers }: BusRecord,
  validators: number,
): void => {
  const isOurs =
    headers[DLQ_HEADERS.topic] === TOPICS.policy &&
    Number(headers[DLQ_HEADERS.partition]) === order.partition &&
    Number(headers[DLQ_HEADERS.offset]) === order.offset;
  if (!isOurs || state.refusals.length >= validators) return;
  const [code = 'unknown', detail = ''] = [headers[DLQ_HEADERS.code], headers[DLQ_HEADERS.detail]];
  state.refusals.push(code === 'guardrail' ? { code: detail, detail: '' } : { code, detail });
};

const committed = (
  state: OrderState,
  order: Order,
  record: BusRecord,
  chainTrust: ChainTrust,
): void => {
  const { trust, roles } = chainTrust;
  const context = { crypto: trust.crypto, roleOf: rolesBy(roles) };
  const event = verifyControl('policy-update', record.value, context);
  if (!event.ok) return;
  const { policyId, action, ruleData, ruleHash, commitProof, effectiveHeight } = event.value;
  if (policyId !== order.policyId || action !== order.action) return;
  if (hex(ruleHash) !== order.ruleHash) return;
  const proof = verifyCommitProof(commitProof, trust, { policyId, action, ruleData });
  if (proof.ok) state.height ??= effectiveHeight;
};

const acknowledged = (
  state: OrderState,
  order: Order,
  record: BusRecord,
  chainTrust: ChainTrust,
): void => {
  const { trust, roles } = chainTrust;
  const context = { crypto: trust.crypto, roleOf: rolesBy(roles) };
  const event = verifyControl('policy-ack', record.value, context);
  if (!event.ok) return;
  const { policyId, ruleHash, result, reason, errorCode, controllerInstance } = event.value;
  if (policyId !== order.policyId || hex(ruleHash) !== order.ruleHash) return;
  const key = hex(event.value.producerId);
  state.answered.add(key);
  const place = `${key} ${controllerInstance}`;
  if (state.acks.has(place) && isOfBadCopy(errorCode, reason)) return;
  state.acks.set(place, {
    agent: controllerInstance,
    result,
    code: errorCode,
    reason,
  });
};

/** Updates the state from a record of one of OUTCOME_TOPICS. Unrelated records and forged updates or acknowledgements are ignored. */
export const recordMessage = (
  state: OrderState,
  order: Order,
  topic: string,
  record: BusRecord,
  chainTrust: ChainTrust,
): void => {
  if (topic === TOPICS.dlq) refused(state, order, record, chainTrust.roles.validators);
  else if (topic === TOPICS.policyUpdates) committed(state, order, record, chainTrust);
  else if (topic === TOPICS.policyAcks) acknowledged(state, order, record, chainTrust);
};

export type Verdict = 'committed' | 'refused' | 'unanswered';

/** A proof outweighs any dead letter: one validator may refuse what the others commit. */
export const verdictOf = ({ height, refusals }: OrderState): Verdict => {
  if (height !== undefined) return 'committed';
  return refusals.length > 0 ? 'refused' : 'unanswered';
};

/**
 * True if the order is committed and every enforcer of the genesis has answered. Dead letters settle nothing: they are unsigned and
 * may be repeated, so their number does not show that every validator has refused. Neither does the refusal of a bad copy, because
 * the other validators then send a good one.
 */
export const isSettled = (state: OrderState, enforcers: number): boolean =>
  state.height !== undefined &&
  state.answered.size >= enforcers &&
  !state.acks.values().some(({ code, reason }) => isOfBadCopy(code, reason));
