/**
 * Messages about the brake in the agent's core. The brake can be engaged by the command `panic`, by the API and in the
 * topology.
 */
import type { Fx, Self, State } from '../state.ts';

type Of<K extends Self['kind']> = Extract<Self, { kind: K }>;

const MS_PER_S = 1000;

export const RULES_MAY_REMAIN = 'the brake is engaged, but rules may still be in force';

/** Handles a request to suspend enforcement. The API is responsible for checking that the requester is authorized. */
export const engageBrake = (message: Of<'brake'>, fx: Fx): void => {
  const { lastsS, by, reason, replyTo } = message;
  fx.io('engageBrake', { lastsMs: lastsS * MS_PER_S, by, reason, replyTo });
};

export const releaseBrake = (message: Of<'release'>, fx: Fx): void => {
  const { by, replyTo } = message;
  fx.io('releaseBrake', { by, replyTo });
};

export const brakeAnswered = (message: Of<'brakeAnswered'>, fx: Fx): void => {
  const { replyTo, outcome, text } = message;
  fx.reply(replyTo, { outcome, text });
};

export const brakeChanged = (state: State, { why }: Of<'brakeChanged'>, fx: Fx): void => {
  state.brake = why;
  fx.gauge('braked', why === undefined ? 0 : 1);
  fx.signal({ kind: 'fact', name: 'brake', value: why?.reason ?? '' });
  // A fault that is already known is not logged again when clearing meets it too.
  const effect = state.fault === undefined ? 'nothing is enforced' : RULES_MAY_REMAIN;
  const text = why === undefined ? 'enforcing again' : `${effect}: ${why.reason}`;
  fx.log('warn', text);
  fx.signal({ kind: 'notice', topic: 'policy', text });
};
