/** Prints the outcome of an operator's orders. */
import { lookupTable } from '#proto/lookup-table.ts';
import { type CliIo, EXIT } from '#runtime/cli/command.ts';
import { UNFINISHED } from '../protocol.ts';
import { type Holding, holdingOf } from './holding.ts';
import { type Acknowledged, type Verdict, verdictOf } from './outcome.ts';
import type { TrackedOrder } from './tracking.ts';

const LATER = 'it may yet be committed: look with `decisions list`, and at `dlq list`';
const STANDS = 'the allowance stands: this agent blocks nobody while its brake is on';

/** These refusals depend on the state or the time of the chain, so the check before signing cannot foresee them. */
const REMEDIES = lookupTable<string>({
  'guardrail-allowed':
    'an operator has allowed an address in it: find the allowance with `decisions list`, and remove it with `decisions delete`',
  'guardrail-too-many-active':
    'the chain allows no more policies in force: wait, or remove some with `decisions delete`',
  'guardrail-too-many-a-minute': 'the chain takes no more policies in this minute: wait a minute',
  timestamp: 'the clock of this machine is off, or the order has waited too long for a quorum',
});

export type Outcome = {
  readonly policyId: string;
  readonly action: 'add' | 'remove';
  /** Whether the order is an allowance. */
  readonly allows: boolean;
  /** Programs that read the command's JSON rely on this field name. */
  readonly fate: Verdict;
  /** null before the commit. */
  readonly height: number | null;
  /** The code of the first refusal; '' if there is none. */
  readonly code: string;
  readonly detail: string;
  readonly refusedBy: number;
  /** `result` is as the agent reported it, so it is also `failed` for a policy that the agent holds. */
  readonly acks: readonly (Acknowledged & Holding)[];
  /** Enforcers of the genesis that have not answered, by name. */
  readonly silent: readonly string[];
};

/** The names of enforcers, by their public key in hex. */
export type Enforcers = ReadonlyMap<string, string>;

export const outcomeOf = (
  { signed, order, state }: TrackedOrder,
  enforcers: Enforcers,
): Outcome => {
  const [first] = state.refusals;
  return {
    policyId: order.policyId,
    action: order.action,
    allows: signed.rule.action === 'allow',
    fate: verdictOf(state),
    height: state.height ?? null,
    code: first?.code ?? '',
    detail: first?.detail ?? '',
    refusedBy: state.refusals.length,
    acks: [...state.acks.values()].map((ack) => ({
      ...ack,
      ...holdingOf(ack.code, order.policyId),
    })),
    silent: [...enforcers].flatMap(([key, name]) => (state.answered.has(key) ? [] : [name])),
  };
};

/** An allowance that the brake holds counts as a success: the agent blocks nothing now, and applies the allowance afterwards. */
const passesAnyway = ({ allows }: Outcome, { heldBy }: Holding): boolean =>
  allows && heldBy === 'brake';

const isDone = (one: Outcome): boolean =>
  one.fate === 'committed' &&
  one.acks.every((ack) => ack.result === 'applied' || passesAnyway(one, ack));

/** Names the orders that are no success and may take effect nevertheless; '' if there are none. */
export const unfinishedOf = (outcomes: readonly Outcome[]): string =>
  outcomes
    .flatMap((one) =>
      one.fate === 'refused' || isDone(one) ? [] : [`${UNFINISHED[one.fate]}: ${one.policyId}`],
    )
    .join('; ');

/** The codes with which validators and agents have turned the orders down, each once. */
const codesOf = (outcomes: readonly Outcome[]): string => {
  const codes = outcomes.flatMap(({ fate, code, acks }) =>
    fate === 'refused'
      ? `refused by validators: ${code}`
      : acks.flatMap((ack) => (ack.result === 'failed' ? `${ack.agent}: ${ack.code}` : [])),
  );
  return [...new Set(codes)].join('; ');
};

const linesOf = (one: Outcome, validators: number): readonly string[] => {
  const name = `${one.action === 'add' ? 'policy' : 'removal of'} ${one.policyId}`;
  if (one.fate === 'unanswered') return [`${name}: no answer in time; ${LATER}`];
  if (one.fate === 'refused') {
    const detail = one.detail === '' ? '' : ` (${one.detail})`;
    const doubt = one.refusedBy < validators ? [`  ${LATER}`] : [];
    return [
      `${name}: refused by ${one.refusedBy} of ${validators}: ${one.code}${detail}`,
      ...doubt,
      `  ${REMEDIES[one.code] ?? 'docs/error-codes.md has the remedy'}`,
    ];
  }
  const acks = one.acks.flatMap((ack) => {
    const { agent, result, code, reason, heldBy, remedy } = ack;
    const how = [code, reason].filter((word) => word !== '').join(': ');
    const notes = passesAnyway(one, ack) ? [STANDS, remedy] : [remedy];
    if (heldBy !== null)
      return [`  ${agent}: held (${how})`, ...notes.map((note) => `    ${note}`)];
    return `  ${agent}: ${result}${how === '' ? '' : ` (${how})`}`;
  });
  const silent = one.silent.map((agent) => `  ${agent}: no acknowledgement yet`);
  return [`${name}: committed at height ${one.height}`, ...acks, ...silent];
};

/** A policy that still blocks some addresses of a removed policy, or still allows some of a removed allowance. */
export type LeftInForce = {
  readonly policyId: string;
  readonly action: string;
  readonly networks: readonly string[];
};

/** Programs take each policy in `stillInForce` for a block, so allowances have a field of their own. */
export const leftFields = (left: readonly LeftInForce[]): object =>
  Object.groupBy(left, ({ action }) => (action === 'allow' ? 'stillAllowed' : 'stillInForce'));

export const leftLine = ({ policyId, action, networks }: LeftInForce): string =>
  `still in force: ${policyId} (${action} ${networks.join(', ')})`;

/** Returns 0 if every order is committed and no agent has failed or held one. An allowance held by the brake is no failure. */
export const reportOutcomes = (
  io: CliIo,
  outcomes: readonly Outcome[],
  validators: number,
  left: readonly LeftInForce[] = [],
): number => {
  const ok = outcomes.every(isDone);
  if (!ok) io.failing?.(codesOf(outcomes));
  if (io.json) io.out(JSON.stringify({ ok, decisions: outcomes, ...leftFields(left) }));
  else {
    for (const one of outcomes) for (const line of linesOf(one, validators)) io.out(line);
    for (const one of left) io.out(leftLine(one));
  }
  return ok ? EXIT.ok : EXIT.failure;
};
