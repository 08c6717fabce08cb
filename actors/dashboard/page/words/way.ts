/** The stages of an attack from its first packet to the firewalls, with the time that each took. */
import { type Attack, isDry } from './attacks.ts';

export type Step = {
  readonly key: string;
  readonly text: string;
  /** undefined if this step has not been reached. */
  readonly atMs: number | undefined;
  /** The time since the attack began; 0 for a step that happened before it. */
  readonly sinceMs: number;
};

type Told = {
  readonly detectedAtMs: number;
  readonly chain?:
    | {
        readonly committedMs: number | null;
        readonly payload: { readonly [field: string]: unknown } | null;
      }
    | undefined;
};

type Agent = NonNullable<Attack['answers'][number]['enforcement']> & {
  readonly appliedAtMs?: number;
};

/** The agent's status of the last applied policy in the list. Other policies may be held or pending. */
const takenUp = (answers: Attack['answers']): Agent | undefined =>
  answers
    .flatMap(({ enforcement }) => enforcement ?? [])
    .findLast(({ status }) => status === 'applied');

/** Packets a second around an incident, a value for each step. */
export type Around = {
  readonly fromMs: number;
  readonly stepMs: number;
  /** The attacker's traffic; null if there are many attackers. */
  readonly source: { readonly packets: readonly (number | null)[] } | null;
  /** Packets stopped by all policies together; null if unknown. */
  readonly stopped: readonly (number | null)[] | null;
};

/** The time of the last packet, rounded up to a step; undefined while the traffic continues, and null if unknown. */
const lastPacketMs = ({ fromMs, stepMs, source, stopped }: Around): number | undefined | null => {
  const rates = source?.packets ?? stopped ?? [];
  const last = rates.findLastIndex((one) => one !== null && one > 0);
  if (last < 0) return null;
  // The newest step is not over.
  return last >= rates.length - 2 ? undefined : fromMs + (last + 1) * stepMs;
};

/** `first` is the attack's first report. If the traffic is given in `around`, the timeline extends to the last packet. */
export const wayOf = (
  first: Told,
  { answers, state }: Pick<Attack, 'answers'> & Partial<Pick<Attack, 'state'>>,
  around?: Around,
): readonly Step[] => {
  const { detectedAtMs, chain } = first;
  const seen = chain?.payload?.first_seen_ms;
  // The clock of replayed traffic is that of its capture.
  const isLive = typeof seen === 'number' && seen <= detectedAtMs && detectedAtMs - seen < 600_000;
  const agent = takenUp(answers);
  const applied = agent?.appliedAtMs;
  const isEarlier = !!applied && applied < (chain?.committedMs ?? detectedAtMs);
  const isWatched = isDry(agent?.reason ?? '');
  const lastMs = isLive && around !== undefined ? lastPacketMs(around) : null;
  const place = isWatched ? 'taken up by the agent, which only watches' : 'in the firewall';
  const earlier = isWatched
    ? 'taken up before, by an agent that only watches'
    : 'in the firewall before';
  type Told = readonly [key: string, text: string, atMs: number | undefined];
  const answered: readonly Told[] = [
    ['applied', isEarlier ? `${earlier}, for another attack` : place, applied || undefined],
  ];
  // Without an agent or a chain, this node cannot tell that a firewall lacks the policy.
  const isUntold = state === 'elsewhere' || state === 'unknown';
  const own: readonly Told[] = [
    ...(isLive ? [['seen', 'first packet', seen] as const] : []),
    ['detected', 'recognised', detectedAtMs],
    ['agreed', 'agreed by the committee', chain?.committedMs ?? undefined],
    ...(isEarlier || isUntold ? [] : answered),
    ...(lastMs === null
      ? []
      : [
          ['last', applied && !isWatched ? 'last packet, stopped' : 'last packet', lastMs] as const,
        ]),
  ];
  const from = own[0]![2]!;
  return [...(isEarlier ? answered : []), ...own].map(([key, text, atMs]) => ({
    ...{ key, text, atMs, sinceMs: Math.max(0, (atMs ?? from) - from) },
  }));
};
