/** Describes what the agents did with a policy. */

import { holderOf, missesRemoval } from '#proto/ack-codes.ts';
import type { AnomalyPayload } from '#proto/anomaly-payload.ts';
import { lookupTable } from '#proto/lookup-table.ts';
import { figure, moment } from './figures.ts';
import type { Known, KnownPolicy } from './known.ts';

const STATUS = lookupTable<string>({
  pending: 'is about to enforce the policy',
  applied: 'has been enforcing the policy',
  failed: 'could not enforce the policy',
  held: 'holds the policy until an operator approves it',
  expired: 'enforced the policy until it expired',
  removed: 'has removed the policy',
});

const REASONS = lookupTable<string>({
  noop: 'the noop backend changes no firewall',
  dry_run: 'dry run: packets are counted, not stopped',
});

const reasonOf = (reason: string): string =>
  reason === '' ? '' : ` (${REASONS[reason] ?? reason})`;

const ownAgent = (policy: KnownPolicy): readonly string[] => {
  const { enforcement } = policy;
  if (enforcement === null) return [];
  const { status, reason, appliedAtMs, knownPackets } = enforcement;
  const isObserved = status === 'applied' && Object.hasOwn(REASONS, reason);
  // An agent also lists as removed what it has never enforced, to protect its host or for an allowance.
  const isRefused = status === 'removed' && appliedAtMs === 0 && policy.status !== 'removed';
  const usual = isRefused ? 'has refused the policy' : STATUS[status];
  const does = isObserved
    ? 'has only been simulating the policy'
    : (usual ?? `reports the status ${status}`);
  const since = status === 'applied' && appliedAtMs > 0 ? ` since ${moment(appliedAtMs)}` : '';
  const cost =
    knownPackets === 0
      ? 'The policy stopped no packets from clients that were known before the attack.'
      : `The policy stopped ${figure(knownPackets)} packets from clients that were known before the attack.`;
  return [
    `The agent of this node ${does}${since}${reasonOf(reason)}.`,
    ...(appliedAtMs > 0 && reason !== 'noop' ? [cost] : []),
  ];
};

const acknowledgements = ({ acks, enforcement, status }: KnownPolicy): readonly string[] => {
  if (acks?.length === 0 && enforcement === null) return ['No agent has answered yet.'];
  return (acks ?? []).map(({ agent, result, code, reason, atMs }) => {
    const words = [code, REASONS[reason] ?? reason].filter((word) => word !== '').join(': ');
    const late = missesRemoval(status, { result, reason })
      ? ' It has not confirmed the removal.'
      : '';
    return `${agent} answered at ${moment(atMs)}: ${holderOf(code) === undefined ? result : 'held'}${words === '' ? '' : ` (${words})`}.${late}`;
  });
};

/** The agent counts stopped packets only for all policies together. */
const stoppedOf = ({ enforcement }: Known): readonly string[] => {
  if (enforcement === undefined || enforcement.backend === 'noop') return [];
  const { drop = 0, reject = 0, rate_limit = 0 } = enforcement.packets;
  const all = figure(drop + reject + rate_limit);
  return [`Together, all policies on this node have stopped ${all} packets.`];
};

const brakeOf = ({ enforcement }: Known): readonly string[] => {
  const brake = enforcement?.brake;
  if (!brake) return [];
  const until = typeof brake.untilMs === 'number' ? ` until ${moment(brake.untilMs)}` : '';
  const by = brake.by ? ` by ${brake.by}` : '';
  return [`The emergency brake is engaged${by}${until}: this node enforces nothing.`];
};

/** The target's address does not tell whether it is the agent's host, because it may be translated on the way. */
const stayingOpen = (
  { enforcement, policy }: Known,
  payload: AnomalyPayload | undefined,
): readonly string[] => {
  if (payload === undefined || enforcement === undefined) return [];
  const { backend, failsafePorts = [] } = enforcement;
  if (backend === 'noop' || !policy?.enforcement?.appliedAtMs) return [];
  const open = failsafePorts
    .filter(({ protocol }) => payload.protocol === '' || payload.protocol === protocol)
    .flatMap(({ protocol, from, to }) =>
      payload.dst_ports
        .filter((port) => from <= port && port <= to)
        .map((port) => `${protocol}/${port}`),
    );
  if (open.length === 0) return [];
  const where = backend === 'kubernetes' ? 'its pods' : 'its own host';
  return [
    `The agent keeps ${[...new Set(open)].join(', ')} open on ${where} (failsafePorts): the policy stops no attack there.`,
  ];
};

export const agentsOf = (known: Known, payload: AnomalyPayload | undefined): readonly string[] => {
  const { policy } = known;
  if (policy === undefined) return brakeOf(known);
  return [
    ...brakeOf(known),
    ...ownAgent(policy),
    ...stayingOpen(known, payload),
    ...acknowledgements(policy),
    ...stoppedOf(known),
  ];
};
