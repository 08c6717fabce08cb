/** What is blocked now, and until when. */
import { count } from './format.ts';
import { type Enforcement, RULES_MAY_REMAIN } from './now.ts';

/** `agreed` is the number of active policies on the chain. `agent` is null if this node has none. */
export const inForceSays = (agreed: number, agent: Enforcement | null): string => {
  const policies = count(agreed, 'policy is', 'policies are');
  if (agent === null) return `${policies} agreed on.`;
  if (agent.brake !== null) {
    return agent.fault === null ? 'Nothing is blocked: the brake is on.' : RULES_MAY_REMAIN;
  }
  const { applied = 0, held = 0 } = agent.byStatus;
  const waiting = held === 0 ? '' : `, ${count(held, 'waits', 'wait')} for you`;
  if (agent.backend === 'noop') return `Nothing is blocked: the agent only watches${waiting}.`;
  return `${count(applied, 'policy is', 'policies are')} in force${waiting}.`;
};

/** When a policy ends or has ended. The chain replaces the `committedMs` of a removed policy with the time of its removal. */
export const endOf = (policy: {
  readonly status: string;
  readonly committedMs: number;
  readonly expiresMs: number;
}): number => (policy.status === 'removed' ? policy.committedMs : policy.expiresMs);
