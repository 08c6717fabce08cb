/**
 * An acknowledgement knows only `applied` and `failed`. Its code tells a policy that waits from one that an agent
 * refuses or cannot write.
 */
import { NO_TOPOLOGY } from '#proto/expected.ts';
import { HELD } from '#proto/wire/ack.ts';
import { HOST_UNSEEN } from '../guardrails/protected-addresses.ts';

export type Holding = {
  /** null where the policy is applied, or has really failed. */
  readonly heldBy: 'approval' | 'host' | 'brake' | null;
  /** What ends the waiting, as a sentence; '' where nothing waits. */
  readonly remedy: string;
};

/** The agent may run on another node than the command, so its topology is not known here. */
export const holdingOf = (code: string, policyId: string): Holding => {
  if (code === 'panic') {
    const end = `node runtime panic ${NO_TOPOLOGY} --end`;
    const remedy = `it comes into force when the emergency brake ends; to end that now, on the agent's node: ${end}`;
    return { heldBy: 'brake', remedy };
  }
  if (code === 'kill-switch') {
    const remedy = 'it comes into force when the agent is started without enforcer.killSwitch';
    return { heldBy: 'brake', remedy };
  }
  if (code === HOST_UNSEEN) {
    const remedy = 'the agent judges it as soon as it can see its host: install iproute2 there';
    return { heldBy: 'host', remedy };
  }
  if (!HELD.has(code)) return { heldBy: null, remedy: '' };
  const approve = `node runtime decisions approve ${NO_TOPOLOGY} ${policyId}`;
  return { heldBy: 'approval', remedy: `it waits for approval on the agent's node: ${approve}` };
};
