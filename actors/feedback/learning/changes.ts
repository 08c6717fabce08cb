/** The threshold changes in the store of feedback. Each is stored as an event with its cause, and can be reverted. */
import type { Store } from '#native/store.ts';
import { err, ok, type Result } from '#proto/result.ts';
import { THREATS, type Threat } from '#proto/threats.ts';
import { type Evidence, evidenceIn } from './evidence.ts';
import { nextRaise, PAUSE_MS, RAISE_MAX, raisedBy } from './raise.ts';

export const CHANGES_TABLE = `
  CREATE TABLE threshold_changes (id INTEGER PRIMARY KEY AUTOINCREMENT, at_ms INTEGER NOT NULL,
    threat TEXT NOT NULL, before INTEGER NOT NULL, after INTEGER NOT NULL, cause TEXT NOT NULL,
    reverts INTEGER UNIQUE);`;

/** The anomalies whose policies blocked legitimate clients, according to an agent. */
export const HARMS_TABLE = `
  CREATE TABLE harms (anomaly TEXT PRIMARY KEY, at_ms INTEGER NOT NULL) WITHOUT ROWID;`;

/** A change of a threshold. `before` and `after` are in hundredths above the configured value. */
export type Change = {
  readonly id: number;
  readonly atMs: number;
  readonly threat: Threat;
  readonly before: number;
  readonly after: number;
  readonly cause: string;
  /** The id of the change that this one reverts. */
  readonly reverts: number | null;
  /** The configured threshold at that time; null if an earlier release made the change. */
  readonly configured: number | null;
};
export type Thresholds = { readonly [T in Threat]: number };

/** A change that the agents' figures suggest, and that only an operator can accept. It is in hundredths, like a Change. */
export type Proposal = Pick<Change, 'threat' | 'before' | 'after' | 'cause'>;

export type Changes = {
  /** Oldest first. */
  list(): readonly Change[];
  /** Applies the changes that are due. Returns them and the resulting thresholds. */
  learn(
    configured: Thresholds,
    atMs: number,
  ): { readonly made: readonly Change[]; readonly inForce: Thresholds };
  /** The changes that an operator can accept now. */
  proposals(configured: Thresholds, atMs: number): readonly Proposal[];
  accept(threat: Threat, configured: Thresholds, by: string, atMs: number): Result<Change, string>;
  /** Reverts a change. Earlier verdicts then no longer affect this threshold. */
  revert(id: number, configured: Thresholds, by: string, atMs: number): Result<Change, string>;
};

export const inForceBy = (changes: readonly Change[], configured: Thresholds): Thresholds => {
  const raises = new Map(changes.map(({ threat, after }) => [threat, after]));
  return Object.fromEntries(
    THREATS.map((threat) => [threat, raisedBy(configured[threat], raises.get(threat) ?? 0)]),
  ) as Thresholds;
};

/**
 * The raise that one threat's changes give without change `id`. Subtracting its step would be wrong where a bound has cut off an earlier
 * revert: a raise and its lowering, reverted in that order, would leave a raise.
 */
const raiseWithout = (own: readonly Change[], id: number): number => {
  const undone = new Set([id]);
  // A revert can be reverted too, so the newest decides.
  for (const one of own.toReversed()) {
    if (one.reverts !== null && !undone.has(one.id)) undone.add(one.reverts);
  }
  return own
    .filter((one) => one.reverts === null && !undone.has(one.id))
    .reduce(
      (raise, { before, after }) => Math.min(RAISE_MAX, Math.max(0, raise + after - before)),
      0,
    );
};

/** A change, its revert, the revert of that, and so on. The change is in force if their number is odd. */
const withReverts = (changes: readonly Change[], change: Change): readonly Change[] => {
  const revert = changes.find(({ reverts }) => reverts === change.id);
  return revert === undefined ? [change] : [change, ...withReverts(changes, revert)];
};

/** Follows the operator's name in the cause of an accepted proposal. The store has no other sign of one. */
const ACCEPTED = ' has accepted: ';

/** The current raise of a threshold, and the evidence since one of its changes was last reverted. */
const standingOf = (
  changes: readonly Change[],
  evidence: Evidence,
  threat: Threat,
  atMs: number,
) => {
  const own = changes.filter((one) => one.threat === threat);
  const last = own.at(-1);
  // A clock that was set back must not pause learning indefinitely.
  const isPaused = last !== undefined && Math.abs(atMs - last.atMs) < PAUSE_MS;
  const sinceMs = own.findLast(({ reverts }) => reverts !== null)?.atMs ?? 0;
  const acceptedMs = own.findLast(({ cause }) => cause.includes(ACCEPTED))?.atMs ?? 0;
  const said = evidence.said(threat, sinceMs);
  const hurtUntil = (untilMs?: number): ReturnType<Evidence['hurt']> => {
    // Each address counts once, and an operator's verdict takes precedence over an agent's figures.
    const judged = new Set(
      [...said, ...evidence.verdicts(threat, sinceMs)].map(({ address }) => address),
    );
    return evidence.hurt(threat, sinceMs, untilMs).filter(({ address }) => !judged.has(address));
  };
  return { before: last?.after ?? 0, isPaused, acceptedMs, said, hurtUntil };
};

const COLUMNS = 'id, at_ms AS atMs, threat, before, after, cause, reverts, configured';

export const openChanges = (store: Pick<Store, 'statement' | 'transaction'>): Changes => {
  const all = store.statement<[], Change>(`SELECT ${COLUMNS} FROM threshold_changes ORDER BY id`);
  const add = store.statement<
    [number, string, number, number, string, number | null, number],
    Change
  >(
    `INSERT INTO threshold_changes (at_ms, threat, before, after, cause, reverts, configured)
     VALUES (?, ?, ?, ?, ?, ?, ?) RETURNING ${COLUMNS}`,
  );
  const evidence = evidenceIn(store);

  const step = (threat: Threat, configured: number, atMs: number): Change | undefined => {
    const { before, isPaused, acceptedMs, said, hurtUntil } = standingOf(
      all.all(),
      evidence,
      threat,
      atMs,
    );
    const move = isPaused ? undefined : nextRaise(said, configured, before);
    if (move !== undefined && move.to < before) {
      // The verdicts must also outweigh the harm that an operator has accepted, or they would undo that change a day later.
      const weighed = nextRaise([...said, ...hurtUntil(acceptedMs)], configured, before);
      if (weighed === undefined || weighed.to > move.to) return undefined;
    }
    return move && add.get(atMs, threat, before, move.to, move.cause, null, configured);
  };

  const propose = (threat: Threat, configured: number, atMs: number): Proposal | undefined => {
    const { before, isPaused, said, hurtUntil } = standingOf(all.all(), evidence, threat, atMs);
    const hurt = hurtUntil();
    if (isPaused || hurt.length === 0) return undefined;
    const move = nextRaise([...said, ...hurt], configured, before);
    if (move === undefined || move.to <= before) return undefined;
    const cause = `policies of ${hurt.length} incidents hurt ordinary clients; if these were wrong, ${move.cause}`;
    return { threat, before, after: move.to, cause };
  };

  return {
    list: () => all.all(),
    learn: (configured, atMs) => {
      const made = THREATS.flatMap((threat) => step(threat, configured[threat], atMs) ?? []);
      return { made, inForce: inForceBy(all.all(), configured) };
    },
    proposals: (configured, atMs) =>
      THREATS.flatMap((threat) => propose(threat, configured[threat], atMs) ?? []),
    accept: (threat, configured, by, atMs) =>
      store.transaction(() => {
        const proposal = propose(threat, configured[threat], atMs);
        if (proposal === undefined) return err(`no change of ${threat} is proposed`);
        const cause = `${by}${ACCEPTED}${proposal.cause}`;
        const { before, after } = proposal;
        return ok(add.get(atMs, threat, before, after, cause, null, configured[threat])!);
      }),
    revert: (id, configured, by, atMs) =>
      store.transaction(() => {
        const changes = all.all();
        const change = changes.find((one) => one.id === id);
        if (change === undefined) return err(`there is no change ${id}`);
        const chain = withReverts(changes, change);
        const newest = chain.at(-1)!.id;
        if (chain.length % 2 === 0) return err(`change ${newest} has taken it back already`);
        const { threat } = change;
        const own = changes.filter((one) => one.threat === threat);
        const [now, to] = [own.at(-1)!.after, raiseWithout(own, newest)];
        const cause = `${by} has taken back change ${id}`;
        return ok(add.get(atMs, threat, now, to, cause, newest, configured[threat])!);
      }),
  };
};
