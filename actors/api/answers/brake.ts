/** Answers about the agent and its brake: whether it is engaged, and whether engaging or releasing it succeeded. */

import type { RequestOf } from '../requests/request.ts';
import type { EnforcementView } from '../views.ts';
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

export const composeEnforcement = ({ enforcement }: Answers, c: Context): Outcome => {
  if (enforcement === undefined) return want({ part: 'enforcement' });
  if (!enforcement.ok) return silent('the enforcer', enforcement.error, c);
  return give(jsonOf<EnforcementView>(enforcement.value.json));
};

export const composeBrake = ({ enforcement }: Answers, c: Context): Outcome => {
  if (enforcement === undefined) return want({ part: 'enforcement' });
  if (!enforcement.ok) return silent('the enforcer', enforcement.error, c);
  const { backend, coverage, brake } = jsonOf<EnforcementView>(enforcement.value.json);
  return give({
    engaged: brake !== null,
    code: brake?.code ?? null,
    reason: brake?.reason ?? null,
    by: brake?.by ?? null,
    sinceMs: brake?.sinceMs ?? null,
    untilMs: brake?.untilMs ?? null,
    backend,
    coverage,
  });
};

/** Returns the brake's state after the change, or the reason why the agent could not make the change. */
export const composeBrakeChange = (
  request: RequestOf<'brake'> | RequestOf<'release'>,
  have: Answers,
  c: Context,
): Outcome => {
  const hand = request.kind === 'brake' ? have.brake : have.release;
  if (hand === undefined) {
    const { kind: part, ...rest } = request;
    return want({ part, ...rest } as Parameters<typeof want>[0]);
  }
  if (!hand.ok) return silent('the enforcer', hand.error, c);
  const { outcome, text } = hand.value;
  if (outcome === 'in-topology') {
    return refuse('conflict', `${text}: remove it there and restart the node`);
  }
  if (outcome === 'failed') return refuse('internal-error', text);
  return composeBrake(have, c);
};
