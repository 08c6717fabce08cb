/** The items that need an operator's attention, most harmful first. */

import { holderOf, missesRemoval } from '#proto/ack-codes.ts';
import { lookupTable } from '#proto/lookup-table.ts';
import { count } from './format.ts';
import { type Committee, type Enforcement, heardWeight } from './now.ts';

export type Waiting = {
  readonly key: string;
  readonly title: string;
  readonly text: string;
  readonly to: string;
  readonly link: string;
  /** How many items this entry stands for; 1 by default. */
  readonly things?: number;
};

type Agent = Enforcement & { readonly limitations: readonly string[] };

/** Explanations for the agent's codes whose reason is not a sentence. docs/error-codes.md lists all codes. */
const MEANINGS = lookupTable<string>({
  'too-many-active': 'as many are in force as it allows',
  'too-many-a-minute': 'as many came within a minute as it allows',
  'too-many-in-window': 'its own rule allows no more of them so soon',
});

/** Turns an agent's reason, such as `too-many-active: 5 of at most 5`, into a clause that can follow "because". */
export const reasonOf = (said: string): string => {
  const [, code = '', reason = said] = /^([a-z-]+): (.*)$/s.exec(said) ?? [];
  const words = MEANINGS[code];
  return words === undefined ? reason : `${words} (${reason})`;
};

/** Describes an agent's acknowledgement. A held policy is shown as held, not as failed. */
export const answerOf = (
  ack: {
    readonly result: string;
    readonly code: string;
    readonly reason: string;
  },
  status = 'active',
): { readonly text: string; readonly why: string } => {
  const { result, code, reason } = ack;
  if (missesRemoval(status, ack)) return { text: result, why: 'has not confirmed the removal' };
  if (holderOf(code) !== undefined)
    return { text: 'held back', why: reasonOf(`${code}: ${reason}`) };
  return { text: result, why: reason === 'noop' ? 'touches no firewall' : reason };
};

const ofAgent = (agent: Agent): readonly Waiting[] => {
  const { brake, byStatus, fault, limitations } = agent;
  const to = '/enforcement';
  const found: Waiting[] = [];
  if (brake !== null) {
    const why = brake.said === '' ? '' : `: ${brake.said}`;
    const effect =
      fault === null
        ? 'Nothing that was agreed on is enforced'
        : 'Nothing should be enforced, but rules may remain';
    const text = `${effect}${why}`;
    found.push({
      key: 'brake',
      title: 'The emergency brake is on.',
      text,
      to,
      link: 'See the brake',
    });
  }
  if (fault !== null) {
    const text = typeof fault === 'string' ? fault : JSON.stringify(fault);
    found.push({
      key: 'fault',
      title: 'The firewall cannot be changed.',
      text,
      to,
      link: 'See the agent',
    });
  }
  const { held = 0, failed = 0 } = byStatus;
  if (held > 0) {
    const title = `${count(held, 'policy waits', 'policies wait')} for your approval.`;
    const text = 'The committee agreed; this agent’s own limits hold them back.';
    const link = 'See all of them';
    found.push({ key: 'held', title, text, to: `${to}?state=held`, link, things: held });
  }
  if (failed > 0) {
    const title = `${count(failed, 'policy', 'policies')} could not be put into force.`;
    const text = 'The agent tries again by itself; the reason stands beside each.';
    found.push({ key: 'failed', title, text, to: `${to}?state=failed`, link: 'See why' });
  }
  for (const text of limitations) {
    found.push({
      key: text,
      title: 'This machine limits the agent.',
      text,
      to,
      link: 'See the agent',
    });
  }
  return found;
};

const ofCommittee = (consensus: Committee): readonly Waiting[] => {
  const { committee, quorumWeight, silent, replicas } = consensus;
  const out = committee.filter(
    ({ name, connected }) =>
      !connected ||
      silent.includes(name) ||
      replicas.some((one) => one.name === name && one.halted),
  );
  if (out.length === 0) return [];
  const names = out.map(({ name }) => name).join(', ');
  const isLost = heardWeight(consensus) < quorumWeight;
  const title = `${out.length === 1 ? 'A validator is' : 'Validators are'} silent: ${names}.`;
  const text = isLost
    ? 'Without them no new policy can be agreed on. What is in force stays.'
    : 'The others go on deciding. Bring it back before one more fails.';
  return [{ key: 'silent', title, text, to: '/committee', link: 'See the committee' }];
};

const STALLED = {
  replicas: {
    title: 'No validator of this node answers.',
    text: 'Whether new policies can be agreed on is not known.',
  },
  enforcement: {
    title: 'The firewall agent does not answer.',
    text: 'What is agreed on may not come into force.',
  },
};

export const waitingOf = (facts: {
  readonly consensus: Committee | null;
  readonly enforcement: Agent | null;
  /** Parts that run on this node and have not answered. */
  readonly stalled?: readonly string[] | undefined;
}): readonly Waiting[] => {
  const { consensus, enforcement, stalled = [] } = facts;
  const ofStalled = (key: keyof typeof STALLED): readonly Waiting[] =>
    stalled.includes(key) ? [{ key, ...STALLED[key], to: '/actors', link: 'See the actors' }] : [];
  return [
    ...(consensus === null ? ofStalled('replicas') : ofCommittee(consensus)),
    ...(enforcement === null ? ofStalled('enforcement') : ofAgent(enforcement)),
  ];
};

/** Counts the waiting items, with each held policy as one. */
export const thingsIn = (waiting: readonly Waiting[]): number =>
  waiting.reduce((sum, { things = 1 }) => sum + things, 0);
