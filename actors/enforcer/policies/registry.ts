/** The policies that an agent knows, with their status. Pure. */
import type { PolicyRule } from '#proto/policy.ts';

/** held: proven, beyond the caps of this agent, and not approved. */
export type EntryStatus = 'pending' | 'applied' | 'failed' | 'held' | 'expired' | 'removed';

/** What the chain says of a policy, beside its rule. */
export type CommittedPolicy = {
  readonly id: string;
  /** Hex. */
  readonly ruleHash: string;
  /** Of the block that wrote this value of the policy; 0 where it was kept before that was. */
  readonly height: number;
  /** Unix milliseconds, from the chain. */
  readonly committedMs: number;
  readonly expiresMs: number;
  readonly anomaly: string;
  readonly anchorHeight: number;
  /** Hex. */
  readonly anchorHash: string;
};

export type Entry = CommittedPolicy & {
  readonly rule: PolicyRule;
  status: EntryStatus;
  /** 'noop', 'dry_run', or why it failed. */
  reason: string;
  appliedAtMs: number;
  endedAtMs: number;
  /** How often it has come into force or out of it again since it was first acknowledged. */
  turn: number;
  /** Packets that it stopped of clients that were there before the attack. */
  knownPackets?: number;
  /** Of a limit: since when it has had nothing to limit, Unix ms; 0 or absent while it has. */
  idleSinceMs?: number;
  /** A limit without anything to limit is released: it only watches whether the attack comes back. */
  isReleased?: boolean;
};

/** The rule as the backend should enforce it: a released limit only counts. */
export const ruleInForce = ({
  rule,
  isReleased,
}: Pick<Entry, 'rule' | 'isReleased'>): PolicyRule =>
  isReleased === true ? { ...rule, guardrails: { ...rule.guardrails, dry_run: true } } : rule;

/** What the agent has observed of a policy stays true when a newer proof of it arrives. */
export const observationsOf = ({ knownPackets, idleSinceMs, isReleased }: Entry) => ({
  ...(knownPackets !== undefined && { knownPackets }),
  ...(idleSinceMs !== undefined && { idleSinceMs }),
  ...(isReleased !== undefined && { isReleased }),
});

/** Its removal is committed, but the backend has not carried it out yet. */
export const isLeaving = (entry: Entry): boolean =>
  entry.status === 'removed' && entry.endedAtMs === 0;

/** What the API shows of one. */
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
};

export const newRegistry = (entries: readonly Entry[]): Registry => ({
  entries: new Map(entries.map((entry) => [entry.id, entry])),
});

const MINUTE_MS = 60_000;

export const inForce = (entry: Entry): boolean =>
  entry.status === 'applied' || entry.status === 'pending';

/** Those that failed are among them: they come into force without another verdict, as when the brake is released. */
export function* desiredRules(registry: Registry, atMs: number): Generator<PolicyRule> {
  for (const entry of registry.entries.values()) if (desired(entry, atMs)) yield entry.rule;
}

/** What the backend should have in force; what it failed to do is tried again until its time is over. */
export const desired = (entry: Entry, atMs: number): boolean =>
  (inForce(entry) || entry.status === 'failed') && entry.expiresMs > atMs;

/** What operators let through now: nothing that touches one of them is in force. */
export const allowances = (registry: Registry, atMs: number): readonly Entry[] =>
  registry.entries
    .values()
    .filter((entry) => entry.rule.action === 'allow' && desired(entry, atMs))
    .toArray();

export const isHeld = (entry: Entry, atMs: number): boolean =>
  entry.status === 'held' && entry.expiresMs > atMs;

export const allHeld = (registry: Registry, atMs: number): readonly Entry[] =>
  [...registry.entries.values()].filter((entry) => isHeld(entry, atMs));

export const allDesired = (registry: Registry, atMs: number): readonly Entry[] =>
  [...registry.entries.values()].filter((entry) => desired(entry, atMs));

/** Counts for the caps of an agent. One that failed does: it may yet come into force. What lets through blocks nobody. */
export const isActive = (entry: Entry, atMs: number): boolean =>
  desired(entry, atMs) && entry.rule.action !== 'allow';

/** How many policies are active, and until when they are so many (Unix ms): then the first of them runs out. */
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

/**
 * Forgets what has ended and could not come back: an old proof of it is refused by its expiry alone. Returns
 * the ids.
 */
export const forget = (registry: Registry, atMs: number): readonly string[] => {
  const gone = [...registry.entries.values()].filter(
    (entry) => !inForce(entry) && entry.expiresMs <= atMs - MINUTE_MS,
  );
  for (const entry of gone) registry.entries.delete(entry.id);
  return gone.map((entry) => entry.id);
};

export const viewOf = (entry: Entry): PolicyView => {
  const { ips = [], cidrs = [] } = entry.rule.target;
  return {
    id: entry.id,
    action: entry.rule.action,
    targets: [...ips, ...cidrs],
    status: entry.status,
    reason: entry.reason,
    anomaly: entry.anomaly,
    committedMs: entry.committedMs,
    appliedAtMs: entry.appliedAtMs,
    expiresMs: entry.expiresMs,
    anchorHeight: entry.anchorHeight,
    knownPackets: entry.knownPackets ?? 0,
  };
};
