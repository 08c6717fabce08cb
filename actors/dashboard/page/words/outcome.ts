/** What became of an order, in words. */
import type { OrderOutcome } from '#actors/api/views.ts';
import { answerOf } from './waiting.ts';

type Decision = OrderOutcome['decisions'][number];

/** Orders that no validator has to agree on have none of these fields. */
export type Outcome = Partial<
  Pick<OrderOutcome, 'ok' | 'stillInForce' | 'stillAllowed' | 'warnings'>
> & {
  readonly decisions?: readonly Pick<Decision, 'fate' | 'code' | 'acks'>[];
};

const troubleOf = ({ decisions = [] }: Outcome): string => {
  const open = decisions.find(({ fate }) => fate !== 'committed');
  if (open?.fate === 'refused') return `The validators refused it: ${open.code}.`;
  if (open !== undefined)
    return 'The validators have not answered in time. It may still be agreed on.';
  const ack = decisions.flatMap(({ acks }) => acks).find(({ result }) => result !== 'applied');
  if (ack === undefined) return 'It was not done.';
  const { text, why } = answerOf(ack);
  return `It is agreed on, but not in force at ${ack.agent} (${text}: ${why}).`;
};

const networksOf = (policies: Outcome['stillInForce']): string =>
  [...new Set(policies?.flatMap(({ networks }) => networks))].join(', ');

export const outcomeSays = (outcome: Outcome): string => {
  const said = [outcome.ok === false ? troubleOf(outcome) : 'Done.'];
  const [blocked, allowed] = [networksOf(outcome.stillInForce), networksOf(outcome.stillAllowed)];
  if (blocked !== '') said.push(`Another policy still blocks ${blocked}.`);
  if (allowed !== '') said.push(`Another policy still lets ${allowed} through.`);
  for (const warning of outcome.warnings ?? []) said.push(`Note: ${warning}.`);
  return said.join(' ');
};
