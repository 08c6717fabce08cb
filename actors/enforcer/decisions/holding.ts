/** Explains why an agent holds a policy, and how an operator can bring it into force. */
import { type Holder, holderOf } from '#proto/ack-codes.ts';
import { NO_TOPOLOGY } from '#proto/expected.ts';

export type Holding = {
  /** null if the policy is not held, because it was applied or has failed. */
  readonly heldBy: Holder | null;
  /** A sentence that says how to end the hold; '' if the policy is not held. */
  readonly remedy: string;
};

/** The agent may run on another node than the command, so its topology is not known here. */
const remedyOf = (holder: Holder, code: string, policyId: string): string => {
  if (holder === 'approval') {
    const approve = `node runtime decisions approve ${NO_TOPOLOGY} ${policyId}`;
    return `it waits for approval on the agent's node: ${approve}`;
  }
  if (holder === 'host') {
    return 'the agent judges it as soon as it can see its host: install iproute2 there';
  }
  if (code === 'kill-switch') {
    return 'it comes into force when the agent is started without enforcer.killSwitch';
  }
  const end = `node runtime panic ${NO_TOPOLOGY} --end`;
  return `it comes into force when the emergency brake ends; to end that now, on the agent's node: ${end}`;
};

export const holdingOf = (code: string, policyId: string): Holding => {
  const heldBy = holderOf(code) ?? null;
  return { heldBy, remedy: heldBy === null ? '' : remedyOf(heldBy, code, policyId) };
};
