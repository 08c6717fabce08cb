/** The timeline of an incident, from its first packet to the end of its policy. Pure. */
import { confirmsRemoval } from '#proto/ack-codes.ts';
import type { AnomalyDetail, IncidentView, PolicyDetail } from '../views.ts';

type Event = IncidentView['timeline'][number];

const STATES: { readonly [state in AnomalyDetail['state']]: Omit<Event, 'atMs' | 'by'> } = {
  DETECTED: { event: 'detected', text: 'detected as an attack' },
  PUBLISHED: { event: 'published', text: 'sent to the validators' },
  ADMITTED: { event: 'admitted', text: 'accepted by the validators' },
  COMMITTED: { event: 'committed', text: 'committed by the validators' },
  REJECTED: { event: 'rejected', text: 'rejected by the validators' },
  TIMEOUT: { event: 'unanswered', text: 'no validator responded in time' },
  EXPIRED: { event: 'unanswered', text: 'expired without being committed or rejected' },
};

const TRAFFIC = 'traffic';
const NODE = 'node';
const CHAIN = 'chain';

/** Packet times that are further than this from the detection come from a replayed capture, and are left out. */
const LIVE_WITHIN_MS = 3_600_000;

const seenOf = ({ detectedAtMs, chain }: AnomalyDetail): readonly Event[] => {
  const { first_seen_ms: first, last_seen_ms: last } = chain?.payload ?? {};
  if (typeof first !== 'number' || typeof last !== 'number') return [];
  if (Math.abs(detectedAtMs - last) > LIVE_WITHIN_MS) return [];
  return [
    { event: 'first-packet', atMs: first, by: TRAFFIC, text: 'first packet' },
    { event: 'last-packet-seen', atMs: last, by: TRAFFIC, text: 'last packet before the report' },
  ];
};

/**
 * A transition has the time at which this node heard of it, which may be after the firewall has acted, or after an outage. The commit
 * therefore takes the time of its block, and what came between the publication and the commit cannot be later than that.
 */
const detectionOf = ({ transitions, chain }: AnomalyDetail): readonly Event[] => {
  const blockMs = chain?.committedMs ?? undefined;
  return transitions.map(({ state, atMs }) => {
    const isHeard = state !== 'DETECTED' && state !== 'PUBLISHED';
    const isByBlock = blockMs !== undefined && isHeard && (state === 'COMMITTED' || atMs > blockMs);
    return { ...STATES[state], ...(isByBlock ? { atMs: blockMs, by: CHAIN } : { atMs, by: NODE }) };
  });
};

/** The state overwrites a policy's time when it is removed, and forgets the policy once it has expired. Its block still has it. */
const beginningOf = (
  { chain }: AnomalyDetail,
  policy: PolicyDetail | undefined,
): readonly Event[] => {
  if (!chain?.policy || (policy !== undefined && policy.status !== 'removed')) return [];
  const { action, targets, committedMs: atMs } = chain.policy;
  return [{ event: 'policy', atMs, by: CHAIN, text: `${action} ${targets.join(', ')}` }];
};

const enforcementOf = (policy: PolicyDetail, nowMs: number): readonly Event[] => {
  const { action, targets, committedMs, expiresMs, status, acks, enforcement } = policy;
  const what = `${action} ${targets.join(', ')}`;
  const isAnswered = (acks ?? []).length > 0 || enforcement === null;
  const own = isAnswered || enforcement.appliedAtMs === 0 ? [] : [enforcement.appliedAtMs];
  const isRemoved = status === 'removed';
  return [
    {
      event: 'policy',
      atMs: committedMs,
      by: CHAIN,
      text: isRemoved ? `${what}: removed` : what,
    },
    ...own.map((atMs): Event => ({ event: 'in-force', atMs, by: NODE, text: 'in force' })),
    ...(acks ?? []).map(({ agent, result, code, reason, atMs }): Event => {
      const words = [code, reason].filter((word) => word !== '').join(': ');
      if (result !== 'applied') return { event: 'failed', atMs, by: agent, text: words };
      const event = confirmsRemoval(reason) ? 'over' : 'in-force';
      return { event, atMs, by: agent, text: words === '' ? 'in force' : words };
    }),
    ...(expiresMs <= nowMs && !isRemoved
      ? [{ event: 'over', atMs: expiresMs, by: CHAIN, text: 'the policy expired' } as const]
      : []),
  ];
};

export const timelineOf = (
  anomaly: AnomalyDetail | undefined,
  policy: PolicyDetail | undefined,
  nowMs: number,
): IncidentView['timeline'] =>
  [
    ...(anomaly === undefined
      ? []
      : [...seenOf(anomaly), ...detectionOf(anomaly), ...beginningOf(anomaly, policy)]),
    ...(policy === undefined ? [] : enforcementOf(policy, nowMs)),
  ].sort((a, b) => a.atMs - b.atMs);
