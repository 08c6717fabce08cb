/** The headline of the start page. It summarises the current state, and each part links to its details. */
import { type Attack, isUnderWay } from './attacks.ts';
import { inWords } from './format.ts';
import type { Tone } from './terms.ts';

export type Committee = {
  readonly committee: readonly {
    readonly name: string;
    readonly weight: number;
    readonly connected: boolean;
  }[];
  readonly quorumWeight: number;
  readonly replicas: readonly { readonly name: string; readonly halted: boolean }[];
  readonly silent: readonly string[];
};

export type Brake = {
  /** panic: by hand; kill-switch: in the topology. */
  readonly code: string;
  /** The reason that the operator gave for engaging the brake. */
  readonly said: string;
  readonly by: string;
  readonly sinceMs: number | null;
  readonly untilMs: number | null;
};

/** Who engaged the brake and from where, without the request id, which is meant for the audit log. */
export const pullerOf = ({ by }: Brake): string => by.replace(/, request \S+$/, '');

/** Said instead of "nothing is enforced" while the agent cannot change its firewall. */
export const RULES_MAY_REMAIN = 'The brake is on, but rules may still be in force.';

export type Enforcement = {
  readonly backend: string;
  /** The share of committed policies that are in force, 0..1. */
  readonly coverage: number;
  readonly byStatus: { readonly [status: string]: number };
  readonly brake: Brake | null;
  readonly fault: unknown;
};

export type Facts = {
  readonly nowMs: number;
  /** undefined if the attacks are not loaded yet, or this node does not track them. */
  readonly attacks: readonly Attack[] | undefined;
  readonly consensus: Committee | null;
  readonly enforcement: Enforcement | null;
};

export type Part = { readonly text: string; readonly to?: string; readonly tone?: Tone };

/** The total weight of the validators that can currently vote. */
export const heardWeight = ({ committee, replicas, silent }: Committee): number => {
  const out = new Set([...silent, ...replicas.flatMap((one) => (one.halted ? one.name : []))]);
  return committee.reduce(
    (sum, { name, weight, connected }) => sum + (connected && !out.has(name) ? weight : 0),
    0,
  );
};

const committeeSays = (consensus: Committee | null): readonly Part[] => {
  if (consensus === null || heardWeight(consensus) >= consensus.quorumWeight) return [];
  const { committee, replicas, silent } = consensus;
  const halted = replicas.flatMap((one) => (one.halted ? one.name : []));
  const out = committee.filter(
    ({ name, connected }) => !connected || silent.includes(name) || halted.includes(name),
  ).length;
  const who = `${inWords(out)} of ${inWords(committee.length).toLowerCase()} validators`;
  const verb = out === 1 ? 'is' : 'are';
  return [
    { text: `${who} ${verb} silent: nothing new can be decided.`, to: '/committee', tone: 'bad' },
  ];
};

const allOf = (n: number): string => (n === 1 ? 'It' : n === 2 ? 'Both' : 'All');

/** Describes the current attacks whose policies wait for approval. */
const heldOf = (current: readonly Attack[]): readonly Part[] => {
  const held = current.filter(({ state }) => state === 'held').length;
  if (held === 0) return [];
  const who = held < current.length ? inWords(held) : allOf(held);
  const text = `${who} ${held === 1 ? 'waits' : 'wait'} for your approval.`;
  return [{ text, to: '/enforcement?state=held', tone: 'warn' }];
};

/** What was done about the attacks that are under way. */
const answersTo = (current: readonly Attack[], agent: Enforcement | null): readonly Part[] => {
  const to = '/enforcement';
  const isOne = current.length === 1;
  const answered = current.filter(({ state }) => state === 'enforced').length;
  const isUnknown = agent === null || current.some(({ state }) => state === 'unknown');
  if (isUnknown) return [{ text: 'Whether it is blocked is not known to this node.', to }];
  if (agent.brake !== null) {
    const text = agent.fault === null ? 'Nothing is blocked: the brake is on.' : RULES_MAY_REMAIN;
    return [{ text, to, tone: 'bad' }];
  }
  if (agent.backend === 'noop') {
    const text = 'Nothing is blocked: the firewall agent of this node only watches.';
    return [{ text, to, tone: 'warn' }];
  }
  const held = heldOf(current);
  if (answered === 0) {
    if (current.every(({ state }) => state === 'held')) return held;
    if (current.every(({ state }) => state === 'narrow')) {
      return [{ text: 'Only some ports or protocols have a policy.', to, tone: 'warn' }];
    }
    const text = isOne ? 'It is not answered yet.' : 'None of them is answered yet.';
    return [{ text, to, tone: 'bad' }, ...held];
  }
  const verb = answered === 1 ? 'is' : 'are';
  const some = answered === current.length ? allOf(answered) : `${inWords(answered)} of them`;
  const tone = answered === current.length ? 'good' : 'warn';
  return [{ text: `${some} ${verb} answered in the firewall.`, to, tone }, ...held];
};

export const headline = ({ nowMs, attacks, consensus, enforcement }: Facts): readonly Part[] => {
  const stands = committeeSays(consensus);
  if (attacks === undefined) {
    return [
      ...stands,
      { text: 'Whether anything is under attack is not known to this node.', tone: 'warn' },
    ];
  }
  const current = attacks.filter((one) => isUnderWay(one, nowMs));
  if (current.length === 0) {
    const brake: readonly Part[] = enforcement?.brake
      ? [
          {
            text: 'The brake is on, so nothing would be blocked.',
            to: '/enforcement',
            tone: 'warn',
          },
        ]
      : [];
    return [...stands, { text: 'Nothing is under attack.', to: '/incidents' }, ...brake];
  }
  const what =
    current.length === 1
      ? 'One attack is under way.'
      : `${inWords(current.length)} attacks are under way.`;
  const to = current.length === 1 ? `/incidents/${current[0]!.id}` : '/incidents';
  return [...stands, { text: what, to }, ...answersTo(current, enforcement)];
};
