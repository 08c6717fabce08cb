/** What the agents have made of a policy, in words. */

import { holderOf } from '#proto/ack-codes.ts';
import { figure, moment } from './figures.ts';
import type { Known, KnownPolicy } from './known.ts';

const STATUS: { readonly [status: string]: string } = {
  pending: 'is about to enforce it',
  applied: 'enforces it',
  failed: 'could not enforce it',
  held: 'holds it back until a person approves it',
  expired: 'enforced it until its time was over',
  removed: 'has taken it back',
};

const REASONS: { readonly [reason: string]: string } = {
  noop: 'the backend noop touches no firewall',
  dry_run: 'packets are counted and pass',
};

const reasonOf = (reason: string): string =>
  reason === '' ? '' : ` (${REASONS[reason] ?? reason})`;

const ownAgent = (policy: KnownPolicy): readonly string[] => {
  const { enforcement } = policy;
  if (enforcement === null) return [];
  const { status, reason, appliedAtMs, knownPackets } = enforcement;
  const isObserved = status === 'applied' && Object.hasOwn(REASONS, reason);
  const does = isObserved ? 'only shows what it would do' : (STATUS[status] ?? `says ${status}`);
  const since = status === 'applied' && appliedAtMs > 0 ? ` since ${moment(appliedAtMs)}` : '';
  const cost =
    knownPackets === 0
      ? 'It stopped no packet of clients that were there before the attack.'
      : `It stopped ${figure(knownPackets)} packets of clients that were there before the attack.`;
  return [
    `The agent of this node ${does}${since}${reasonOf(reason)}.`,
    ...(appliedAtMs > 0 && reason !== 'noop' ? [cost] : []),
  ];
};

const acknowledgements = ({ acks, enforcement }: KnownPolicy): readonly string[] => {
  if (acks?.length === 0 && enforcement === null) return ['No agent has answered yet.'];
  return (acks ?? []).map(({ agent, result, code, reason, atMs }) => {
    const words = [code, REASONS[reason] ?? reason].filter((word) => word !== '').join(': ');
    return `${agent} answered at ${moment(atMs)}: ${holderOf(code) === undefined ? result : 'held'}${words === '' ? '' : ` (${words})`}.`;
  });
};

/** Counted for all policies together. */
const stoppedOf = ({ enforcement }: Known): readonly string[] => {
  if (enforcement === undefined || enforcement.backend === 'noop') return [];
  const { drop = 0, reject = 0, rate_limit = 0 } = enforcement.packets;
  const all = figure(drop + reject + rate_limit);
  return [`All policies of this node's agent together have stopped ${all} packets.`];
};

const brakeOf = ({ enforcement }: Known): readonly string[] => {
  const brake = enforcement?.brake;
  if (!brake) return [];
  const until = typeof brake.untilMs === 'number' ? ` until ${moment(brake.untilMs)}` : '';
  const by = brake.by ? ` by ${brake.by}` : '';
  return [`The emergency brake is engaged${by}${until}: this node enforces nothing.`];
};

export const agentsOf = (known: Known): readonly string[] => {
  const { policy } = known;
  if (policy === undefined) return brakeOf(known);
  return [...brakeOf(known), ...ownAgent(policy), ...acknowledgements(policy), ...stoppedOf(known)];
};
