/**
 * The rate limits that reports have asked for, by flooded target. A flood is reported again at once when it uses a vector that none of
 * them applies to, and at a steady pace so that an expired one is replaced. All incidents of a target share them: a thousand bots
 * need one limit.
 */
import { admit, type CrowdedLru } from '#proto/crowded-lru.ts';
import { peek } from '#proto/lru.ts';
import { ALL_PORTS, type AttackVector, plainVector } from './attack-vectors.ts';
import type { EnsembleConfig } from './config.ts';
import type { Subject } from './subjects.ts';

/** Times are those of the traffic, in Unix ms. */
export type RateLimit = {
  readonly protocol: string;
  readonly port: number;
  readonly firstMs: number;
  seenMs: number;
  /** When a window of one second last showed its vector. */
  seenBrieflyMs: number;
  dueMs: number;
};

/** The newest limit of a target comes first. */
export type RateLimits = CrowdedLru<RateLimit[]>;

/** A flood that moves on to yet another port gets a limit on all of them. */
const PORTS_MAX = 4;
/** By then a policy lasts a day with the default genesis, and frequent reports would only fill the chain. */
const EAGER_MS = 2 * 3_600_000;
const BRIEF_MS = 1_000;

const appliesTo = (limit: RateLimit, { protocol, port }: AttackVector, of: Subject): boolean => {
  if (limit.protocol !== protocol) return false;
  if (limit.port === ALL_PORTS || port === undefined || port === limit.port) return true;
  // A long window still counts a flood that has ended, while its ports are already those of the visitors.
  return of.kind === 'window' && !isBrief(of) && of.firstMs <= limit.seenBrieflyMs;
};

const isBrief = ({ spanMs }: Subject): boolean => spanMs === BRIEF_MS;

/** Due times follow a fixed schedule that does not drift with the sightings, so that an expired policy is soon replaced. */
const putOff = (config: EnsembleConfig, limit: RateLimit, nowMs: number): void => {
  const { floodRepeatS, repeatS } = config;
  const isEager = nowMs - limit.firstMs < EAGER_MS;
  const stepMs = 1000 * (isEager ? Math.min(floodRepeatS, repeatS) : repeatS);
  limit.dueMs += stepMs * (1 + Math.floor((nowMs - limit.dueMs) / stepMs));
};

const newLimit = (
  known: readonly RateLimit[],
  { protocol, port = ALL_PORTS }: AttackVector,
  nowMs: number,
): RateLimit => {
  const isOneTooMany = known.filter((one) => one.protocol === protocol).length >= PORTS_MAX;
  return {
    ...{ protocol, port: isOneTooMany ? ALL_PORTS : port },
    ...{ firstMs: nowMs, seenMs: nowMs, seenBrieflyMs: Number.NEGATIVE_INFINITY, dueMs: nowMs },
  };
};

/** If `isDue`, the caller must request the limit in a report now, because its next due time has already been set. */
export type Wanted = { readonly limit: RateLimit; readonly isDue: boolean };

/**
 * The limit that a report of this sighting names. A report names one, so a further one that is due waits for the next sighting.
 * `vectors` is empty where no rule has said what the flood consists of.
 */
export const limitFor = (
  config: EnsembleConfig,
  limits: RateLimits,
  subject: Subject,
  vectors: readonly AttackVector[],
): Wanted => {
  const { target, lastMs } = subject;
  const isCurrent = ({ seenMs }: RateLimit): boolean =>
    Math.abs(lastMs - seenMs) <= config.coolDownS * 1000;
  const known = (peek(limits, target) ?? []).filter(isCurrent);
  const wanted = vectors.length > 0 ? vectors : [known[0] ?? plainVector(subject)];
  let first: RateLimit | undefined;
  for (const vector of wanted) {
    const standing = known.find((one) => appliesTo(one, vector, subject));
    const limit = standing ?? newLimit(known, vector, lastMs);
    limit.seenMs = Math.max(limit.seenMs, lastMs);
    if (isBrief(subject)) limit.seenBrieflyMs = lastMs;
    first ??= limit;
    if (lastMs < limit.dueMs) continue;
    putOff(config, limit, lastMs);
    const all = standing === undefined ? [limit, ...known] : known;
    admit(limits, target, all, config.incidentsMax, (others) => others.some(isCurrent));
    return { limit, isDue: true };
  }
  return { limit: first!, isDue: false };
};
