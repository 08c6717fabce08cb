/** Plain labels for technical names. A name that is not listed is shown unchanged. */
import { NOT_REMOVED } from '#proto/ack-codes.ts';
import { lookupTable } from '#proto/lookup-table.ts';
import { type Attack, isDry } from './attacks.ts';

const THREATS = lookupTable<string>({
  ddos: 'Flood from many sources',
  dos: 'Flood',
  port_scan: 'Port scan',
  brute_force: 'Password guessing',
  malware_c2: 'Intrusion, or command and control',
  data_exfil: 'Data exfiltration',
  anomaly: 'Unusual behaviour',
});
export const threat = (type: string): string => THREATS[type] ?? type;

/** As in "Drop 203.0.113.9". */
const ACTIONS = lookupTable<string>({
  drop: 'Drop',
  reject: 'Reject',
  rate_limit: 'Limit',
  allow: 'Let through',
  syn_proxy: 'SYN proxy for',
});
export const action = (name: string): string => ACTIONS[name] ?? name;

export type Tone = 'good' | 'warn' | 'bad' | '';
export type Standing = { readonly text: string; readonly tone: Tone };

export const ATTACK_STATES: { readonly [S in Attack['state']]: Standing } = {
  enforced: { text: 'answered', tone: 'good' },
  watched: { text: 'only watched', tone: 'warn' },
  held: { text: 'waits for approval', tone: 'warn' },
  agreed: { text: 'agreed, not in force yet', tone: 'warn' },
  elsewhere: { text: 'agreed', tone: '' },
  narrow: { text: 'policy for some traffic only', tone: 'warn' },
  open: { text: 'no policy in force', tone: '' },
  unknown: { text: 'not known', tone: '' },
};

const POLICY_STATES = lookupTable<Standing>({
  pending: { text: 'on its way into force', tone: '' },
  applied: { text: 'in force', tone: 'good' },
  failed: { text: 'failed', tone: 'bad' },
  held: { text: 'waits for approval', tone: 'warn' },
  expired: { text: 'over', tone: '' },
  removed: { text: 'taken back', tone: '' },
});

/** A status in the summary of an agent. */
export const policyStatus = (status: string, backend: string): string => {
  if (status === 'applied' && backend === 'noop') return 'only watched';
  if (status === 'held') return 'waiting for approval';
  if (status === 'removed') return 'taken back or refused';
  return POLICY_STATES[status]?.text ?? status;
};

type AgentsWord = {
  readonly status: string;
  readonly reason: string;
  readonly appliedAtMs?: number;
};

/** The committee has taken the policy back, but the firewall still has it. */
export const isStuck = (enforcement: AgentsWord | null): boolean =>
  enforcement?.reason.startsWith(NOT_REMOVED) === true;

/** The displayed status of a policy. For an active policy it is the agent's status if there is one, and otherwise the chain's. */
export const policyState = (policy: {
  readonly active: boolean;
  readonly status: string;
  readonly enforcement: AgentsWord | null;
}): Standing => {
  const { active, status, enforcement } = policy;
  if (isStuck(enforcement)) return { text: 'removal failed', tone: 'bad' };
  if (!active) return POLICY_STATES[status === 'removed' ? 'removed' : 'expired']!;
  if (enforcement === null) return { text: 'agreed', tone: '' };
  const isWatched = enforcement.status === 'applied' && isDry(enforcement.reason);
  if (isWatched) return { text: 'only watched', tone: 'warn' };
  // An agent also lists as removed what it has never enforced, to protect its host or for an allowance.
  const isRefused = enforcement.status === 'removed' && enforcement.appliedAtMs === 0;
  if (isRefused) return { text: 'refused here', tone: 'warn' };
  return POLICY_STATES[enforcement.status] ?? { text: enforcement.status, tone: '' };
};
