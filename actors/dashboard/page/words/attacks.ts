/** Reports of the detectors, gathered into attacks: one attacker, one target and one kind are one attack, however often reported. */
import { parseIp } from '#proto/ip.ts';
import { type Aimed, type Reach, reachOf } from './reach.ts';

export type Reported = {
  readonly id: string;
  readonly type: string;
  readonly srcIp: string;
  readonly dstIp: string;
  /** 1..10 */
  readonly severity: number;
  /** 0..1 */
  readonly confidence: number;
  readonly detectedAtMs: number;
  /** The lifecycle state, e.g. COMMITTED. */
  readonly state: string;
};

/** The fields of a policy that are needed to match it to an attack. */
export type Answering = Aimed & {
  readonly id: string;
  readonly active: boolean;
  /** The status at this node's agent; null if there is none. */
  readonly enforcement: { readonly status: string; readonly reason: string } | null;
};

export type Attack = {
  /** The id of the newest report, which the attack's page is linked by. */
  readonly id: string;
  /** The id of the first report, where the timeline begins. */
  readonly firstId: string;
  readonly type: string;
  readonly srcIp: string;
  readonly dstIp: string;
  readonly severity: number;
  readonly confidence: number;
  readonly firstMs: number;
  readonly lastMs: number;
  readonly reports: number;
  readonly answers: readonly Answering[];
  /**
   * enforced: a firewall acts on it; watched: the agent would, but touches no firewall; held: it waits for a person;
   * agreed: committed, not in force yet; elsewhere: committed, and this node has no agent to say more;
   * narrow: a policy names its address, but only some ports or protocols;
   * open: no policy is against it now; unknown: this node has not said which there are.
   */
  readonly state:
    | 'enforced'
    | 'watched'
    | 'held'
    | 'agreed'
    | 'elsewhere'
    | 'narrow'
    | 'open'
    | 'unknown';
};

/** A pause after which the same attacker at the same target is a new attack. */
const PAUSE_MS = 600_000;
/** An attack is under way while it has been reported this recently. Detectors repeat themselves at least each minute. */
export const UNDER_WAY_MS = 120_000;

/** Whether the reason of an applied policy means that the agent did not change a firewall. */
export const isDry = (reason: string): boolean => reason === 'noop' || reason === 'dry_run';

export const stateOf = (answers: readonly Answering[]): Attack['state'] => {
  const active = answers.filter((one) => one.active);
  const words = active.flatMap(({ enforcement }) => enforcement ?? []);
  const applied = words.filter(({ status }) => status === 'applied');
  if (applied.some(({ reason }) => !isDry(reason))) return 'enforced';
  if (applied.length > 0) return 'watched';
  if (words.some(({ status }) => status === 'held')) return 'held';
  // The chain still counts a policy that the agent has refused, or has ended for an allowance.
  return active.some(({ enforcement }) => enforcement?.status !== 'removed') ? 'agreed' : 'open';
};

type Group = { readonly reports: Reported[] };

type Candidate = { readonly policy: Answering; readonly reach: Reach };

/** Also matches by address, because later reports get no second policy while one covers their source or target. */
const answersTo = (
  { reports }: Group,
  candidates: readonly Candidate[],
): Pick<Attack, 'answers' | 'state'> => {
  const { type, srcIp, dstIp } = reports[0]!;
  const ends = { type, source: parseIp(srcIp), destination: parseIp(dstIp) };
  const ids = new Set(reports.map(({ id }) => id));
  const answers: Answering[] = [];
  let hasNarrow = false;
  for (const { policy, reach } of candidates) {
    const reached = ids.has(policy.anomaly) ? 'whole' : reach(ends);
    if (reached === 'allowed' && stateOf([policy]) === 'enforced') {
      return { answers: [], state: 'open' };
    }
    if (reached === 'whole') answers.push(policy);
    hasNarrow ||= reached === 'narrow' && policy.active;
  }
  const state = stateOf(answers);
  return { answers, state: state === 'open' && hasNarrow ? 'narrow' : state };
};

const attackOf = (group: Group, candidates: readonly Candidate[] | undefined): Attack => {
  const { reports } = group;
  const newest = reports[0]!;
  return {
    ...{ id: newest.id, type: newest.type, srcIp: newest.srcIp, dstIp: newest.dstIp },
    severity: Math.max(...reports.map((one) => one.severity)),
    confidence: Math.max(...reports.map((one) => one.confidence)),
    firstId: reports.at(-1)!.id,
    firstMs: reports.at(-1)!.detectedAtMs,
    lastMs: newest.detectedAtMs,
    reports: reports.length,
    ...(candidates === undefined
      ? { answers: [], state: 'unknown' }
      : answersTo(group, candidates)),
  };
};

/** Returns the attacks, newest first. `policies` is undefined until they are loaded. */
export const attacksOf = (
  reported: readonly Reported[],
  policies: readonly Answering[] | undefined,
  hasAgent = true,
): readonly Attack[] => {
  const groups: Group[] = [];
  const open = new Map<string, Group>();
  for (const one of reported.toSorted((a, b) => b.detectedAtMs - a.detectedAtMs)) {
    const key = `${one.type} ${one.srcIp} ${one.dstIp}`;
    const group = open.get(key);
    if (group !== undefined && group.reports.at(-1)!.detectedAtMs - one.detectedAtMs < PAUSE_MS) {
      group.reports.push(one);
      continue;
    }
    const begun = { reports: [one] };
    groups.push(begun);
    open.set(key, begun);
  }
  const candidates = policies?.map((policy) => ({ policy, reach: reachOf(policy) }));
  return groups.map((group) => {
    const attack = attackOf(group, candidates);
    return attack.state === 'agreed' && !hasAgent ? { ...attack, state: 'elsewhere' } : attack;
  });
};

export const isUnderWay = ({ lastMs }: Attack, nowMs: number): boolean =>
  nowMs - lastMs < UNDER_WAY_MS;
