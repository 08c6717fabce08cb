/** The policies that an agent knows, with their status. Pure. */
import { listedTargets, type PolicyRule } from '#proto/policy.ts';

/** held: proven, beyond the caps of this agent, and not approved. */
export type EntryStatus = 'pending' | 'applied' | 'failed' | 'held' | 'expired' | 'removed';

/** What the chain says of a policy, beside its rule. */
export type CommittedPolicy = {
  readonly id: string;
  /** Hex. */
  readonly ruleHash: string;
  /** The height of the block that wrote this version of the policy; 0 if an earlier release stored it without one. */
  readonly height: number;
  /** Unix milliseconds, from the chain. */
  readonly committedMs: number;
  readonly expiresMs: number;
  readonly anomaly: string;
  readonly anchorHeight: number;
  /** Hex. */
  readonly anchorHash: string;
  /** What a removed policy did, because its rule is then that of the removal. An earlier release stored none. */
  readonly removedAction?: string;
};

export type Entry = CommittedPolicy & {
  readonly rule: PolicyRule;
  status: EntryStatus;
  /** 'noop', 'dry_run', or why it failed. */
  reason: string;
  /** The code of its last failure. An earlier release stored none. */
  failedWith?: string;
  /** It failed last with the backend noop, as under the brake, so its `reason` does not show that no host was surveyed for it. */
  failedWithNoop?: true;
  appliedAtMs: number;
  endedAtMs: number;
  /** How often it has come into force or out of it again since it was first acknowledged. */
  turn: number;
  /** Packets that it stopped of clients that were there before the attack. */
  knownPackets?: number;
  /** The part of `knownPackets` that counts towards taking the policy back. An earlier release stored none. */
  collateralPackets?: number;
  /** For a rate limit, the time since which it has had nothing to limit, Unix ms; 0 or absent while it has. */
  idleSinceMs?: number;
  /** A limit without anything to limit is released: it only watches whether the attack comes back. */
  isReleased?: boolean;
};

/** A committed policy that the agent does not enforce, as `status` shows it. */
export type Unenforced = Pick<Entry, 'id' | 'rule' | 'height' | 'expiresMs' | 'reason'> & {
  readonly how: 'refused' | 'held' | 'failed';
};

/** The `reason` of a policy that is held or refused. The code comes first, because readers recognize the cause by it. */
export const codedReason = (why: { readonly code: string; readonly reason: string }): string =>
  `${why.code}: ${why.reason}`;

/** The rule as the backend should enforce it: a released limit only counts. */
export const ruleInForce = ({
  rule,
  isReleased,
}: Pick<Entry, 'rule' | 'isReleased'>): PolicyRule =>
  isReleased === true ? { ...rule, guardrails: { ...rule.guardrails, dry_run: true } } : rule;

/** The packets of known clients that a policy has stopped. */
export const countsOf = ({ knownPackets, collateralPackets }: Entry) => ({
  ...(knownPackets !== undefined && { knownPackets }),
  ...(collateralPackets !== undefined && { collateralPackets }),
});

/** Call this after a time in which the traffic of a limit was not measured, because the attack may have returned in it. */
export const restartIdleTime = (entry: Entry): void => {
  if (entry.idleSinceMs !== undefined) entry.idleSinceMs = 0;
};

/** Its removal is committed, but the backend has not carried it out yet. */
export const isLeaving = (entry: Entry): boolean =>
  entry.status === 'removed' && entry.endedAtMs === 0;

/** A policy as the API shows it. */
export type PolicyView = {
  readonly id: string;
  readonly action: string;
  readonly targets: readonly string[];
  readonly status: EntryStatus;
  readonly reason: string;
  readonly anomaly: string;
  readonly committedMs: number;
  readonly appliedAtMs: number;
  readonly expiresMs: number;
  readonly anchorHeight: number;
  /** Packets that it stopped of clients that were there before the attack. */
  readonly knownPackets: number;
};

export type Registry = {
  readonly entries: Map<string, Entry>;
  /** The policies that ended last, oldest first. They are kept for operators to look up, and against a clock that is set back. */
  readonly history: Map<string, Entry>;
};

export const newRegistry = (entries: readonly Entry[]): Registry => ({
  entries: new Map(entries.map((entry) => [entry.id, entry])),
  history: new Map(),
});

const MINUTE_MS = 60_000;
export const HISTORY_MAX = 1000;

export const inForce = (entry: Entry): boolean =>
  entry.status === 'applied' || entry.status === 'pending';

/** Includes policies that failed, because they come into force without another verdict, as when the brake is released. */
export function* desiredRules(registry: Registry, atMs: number): Generator<PolicyRule> {
  for (const entry of registry.entries.values()) if (desired(entry, atMs)) yield entry.rule;
}

/** A policy that was seen to end has no time left, even if the clock has been set back since. */
export const hasTimeLeft = ({ expiresMs, endedAtMs }: Entry, atMs: number): boolean =>
  expiresMs > Math.max(atMs, endedAtMs);

/** Whether the backend should enforce the policy. A failed policy is retried until it expires. */
export const desired = (entry: Entry, atMs: number): boolean =>
  (inForce(entry) || entry.status === 'failed') && hasTimeLeft(entry, atMs);

/** The current `allow` policies. No policy that overlaps one of them is enforced. */
export const allowances = (registry: Registry, atMs: number): readonly Entry[] =>
  registry.entries
    .values()
    .filter((entry) => entry.rule.action === 'allow' && desired(entry, atMs))
    .toArray();

export const isHeld = (entry: Entry, atMs: number): boolean =>
  entry.status === 'held' && hasTimeLeft(entry, atMs);

export const allHeld = (registry: Registry, atMs: number): readonly Entry[] =>
  [...registry.entries.values()].filter((entry) => isHeld(entry, atMs));

export const allDesired = (registry: Registry, atMs: number): readonly Entry[] =>
  [...registry.entries.values()].filter((entry) => desired(entry, atMs));

/** Whether the policy counts towards the agent's caps. A failed policy does, since it may still be applied; an `allow` does not. */
export const isActive = (entry: Entry, atMs: number): boolean =>
  desired(entry, atMs) && entry.rule.action !== 'allow';

/** The number of active policies, and the time at which the first of them expires (Unix ms). */
export const countActive = (
  registry: Registry,
  atMs: number,
): { readonly active: number; readonly activeUntilMs: number } => {
  let active = 0;
  let activeUntilMs = Number.POSITIVE_INFINITY;
  for (const entry of registry.entries.values()) {
    if (!isActive(entry, atMs)) continue;
    active++;
    activeUntilMs = Math.min(activeUntilMs, entry.expiresMs);
  }
  return { active, activeUntilMs };
};

/** Policies whose time is over and that are still in force. */
export const expired = (registry: Registry, atMs: number): readonly Entry[] =>
  [...registry.entries.values()].filter(
    (entry) => entry.status === 'applied' && entry.expiresMs <= atMs,
  );

const isWaiting = ({ status }: Entry): boolean => status === 'failed' || status === 'held';

const hasLapsed = (entry: Entry, atMs: number): boolean =>
  isWaiting(entry) && entry.expiresMs <= atMs && entry.endedAtMs < entry.expiresMs;

/** Policies whose time has run out while they were failed or held, and whose end is not recorded yet. They keep their status. */
export const lapsed = (registry: Registry, atMs: number): readonly Entry[] =>
  [...registry.entries.values()].filter((entry) => hasLapsed(entry, atMs));

/** The last policy with this id. The history counts only if the clock was set back to before that policy's end. */
export const knownOf = (registry: Registry, id: string, atMs: number): Entry | undefined => {
  const ended = registry.history.get(id);
  return registry.entries.get(id) ?? (ended && ended.expiresMs > atMs ? ended : undefined);
};

/** Moves policies to the history once they cannot come back, because any proof of them would be refused as expired. */
export const moveToHistory = ({ entries, history }: Registry, atMs: number): void => {
  const ended = [...entries.values()]
    .filter(
      (entry) => !inForce(entry) && entry.expiresMs <= atMs - MINUTE_MS && !hasLapsed(entry, atMs),
    )
    .sort((a, b) => a.expiresMs - b.expiresMs);
  for (const entry of ended) {
    entries.delete(entry.id);
    history.delete(entry.id);
    history.set(entry.id, entry);
  }
};

/** Moves ended policies to the history and trims it. Returns the ids for which it has no room, and which the store must delete. */
export const archive = (registry: Registry, atMs: number): readonly string[] => {
  moveToHistory(registry, atMs);
  const { entries, history } = registry;
  const excess = Math.max(0, history.size - HISTORY_MAX);
  const oldest = history.keys().take(excess).toArray();
  for (const id of oldest) history.delete(id);
  // A new policy that uses an id again has taken over its row in the store.
  return oldest.filter((id) => !entries.has(id));
};

/** Once the clock is set back, a failed or held policy that has ended would seem to wait for a retry or an approval. */
export const statusAt = (entry: Entry, atMs: number): EntryStatus => {
  const seemsOpen = isWaiting(entry) && entry.expiresMs > atMs;
  return seemsOpen && !hasTimeLeft(entry, atMs) ? 'expired' : entry.status;
};

export const viewOf = (entry: Entry, atMs: number): PolicyView => ({
  id: entry.id,
  action: entry.removedAction ?? entry.rule.action,
  targets: listedTargets(entry.rule),
  status: statusAt(entry, atMs),
  reason: entry.reason,
  anomaly: entry.anomaly,
  committedMs: entry.committedMs,
  appliedAtMs: entry.appliedAtMs,
  expiresMs: entry.expiresMs,
  anchorHeight: entry.anchorHeight,
  knownPackets: entry.knownPackets ?? 0,
});
