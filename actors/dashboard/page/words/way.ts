/** The stages of an attack from its first packet to the firewalls, with the time that each took. */
import { type Attack, isDry } from './attacks.ts';

export type Step = {
  readonly key: string;
  readonly text: string;
  /** undefined: it has not come so far. */
  readonly atMs: number | undefined;
  /** Since the attack began; 0 of what was done before. */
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

/** What an agent has taken up last: others may be held, or on their way. */
const takenUp = (answers: Attack['answers']): Agent | undefined =>
  answers
    .flatMap(({ enforcement }) => enforcement ?? [])
    .findLast(({ status }) => status === 'applied');

/** Packets a second around an incident, a value for each step. */
export type Around = {
  readonly fromMs: number;
  readonly stepMs: number;
  /** Of the attacker; null where there are many. */
  readonly source: { readonly packets: readonly (number | null)[] } | null;
  /** By all policies together; null where nobody knows. */
  readonly stopped: readonly (number | null)[] | null;
};

/** To a step; undefined while it goes on, null where nobody knows. */
const lastPacketMs = ({ fromMs, stepMs, source, stopped }: Around): number | undefined | null => {
  const rates = source?.packets ?? stopped ?? [];
  const last = rates.findLastIndex((one) => one !== null && one > 0);
  if (last < 0) return null;
  // The newest step is not over.
  return last >= rates.length - 2 ? undefined : fromMs + (last + 1) * stepMs;
};

/**
 * `first`: the first report of the attack, however often there was another. `around`: where it is known, the way goes on to the
 * last packet.
 */
export const wayOf = (
  first: Told,
  { answers }: Pick<Attack, 'answers'>,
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
  const own: readonly Told[] = [
    ...(isLive ? [['seen', 'first packet', seen] as const] : []),
    ['detected', 'recognised', detectedAtMs],
    ['agreed', 'agreed by the committee', chain?.committedMs ?? undefined],
    ...(isEarlier ? [] : answered),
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
