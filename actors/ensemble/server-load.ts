/**
 * Whether the flows of a client that `ml` flags are enough to burden its server. The model scores each flow alone, and on a fast
 * network one request of a flood looks like any download, so a dozen parallel downloads get the highest score. A flood must keep the
 * server busy, so an answered flow is weighted by how long it was open. A flood also gets the same response again and again, while a
 * mirror or an installer fetches different files. Each client is weighed separately, and distributed floods are left to the rules.
 */

import { CONTEXT } from '#proto/context.ts';
import { type Lru, peek, touch } from '#proto/lru.ts';
import type { Subject } from './subjects.ts';

type Scale = {
  /** Weights fade with this time constant. */
  readonly fadeMs: number;
  /** A connection that is open for this long weighs 1, and no flow weighs less than `brief`. */
  readonly heldMs: number;
  readonly brief: number;
  readonly loadMin: number;
};

/** Reached by 30 brief flows a second with answers of one size, or by 300 at once. */
const OF_REQUESTS: Scale = { fadeMs: 10_000, heldMs: 5_000, brief: 1 / 3, loadMin: 100 };
/** Where the client keeps the server waiting, five connections that last a minute are enough. */
const OF_STALLS: Scale = { fadeMs: 60_000, heldMs: 60_000, brief: 1 / 50, loadMin: 4 };

/** The weight is multiplied by this if the response differs in size from the previous one. */
const VARIED_SHARE = 1 / 10;
/** Dynamic pages vary slightly in size. */
const SAME_SIZE_SHARE = 0.05;
const PAIRS_MAX = 8_192;
const ANEW_AFTER_MS = 300_000;

type Load = { weight: number; atMs: number; answerBytes: number };
/** By client, server and scale. */
export type ServerLoads = Lru<string, Load>;

type Flow = Pick<Subject, 'source' | 'target' | 'firstMs' | 'lastMs'>;

const weightOf = (scale: Scale, flow: Flow, answerBytes: number, bytesBefore: number): number => {
  const held = Math.min(1, Math.max(scale.brief, (flow.lastMs - flow.firstMs) / scale.heldMs));
  const isSame = Math.abs(answerBytes - bytesBefore) <= SAME_SIZE_SHARE * answerBytes;
  return isSame ? held : held * VARIED_SHARE;
};

/** Adds a flagged flow to the load between its two ends. `context` has CONTEXT bits. An unanswered request is a burden by itself. */
export const burdens = (
  loads: ServerLoads,
  flow: Flow,
  answerBytes: number,
  context: number,
): boolean => {
  // The model takes the pauses of a slow server or of a connection pool for an attack, because it cannot see who waits for whom.
  if ((context & (CONTEXT.waited | CONTEXT.reused)) !== 0) return false;
  if (!(answerBytes > 0)) return true;
  const { lastMs } = flow;
  const isStalled = (context & CONTEXT.stalled) !== 0;
  const scale = isStalled ? OF_STALLS : OF_REQUESTS;
  const ends = `${flow.source}${isStalled ? '|' : '>'}${flow.target}`;
  let load = peek(loads, ends);
  // Flows arrive slightly out of order, so only a large jump in time resets the load.
  if (load === undefined || Math.abs(lastMs - load.atMs) > ANEW_AFTER_MS) {
    load = { weight: 0, atMs: lastMs, answerBytes };
  }
  touch(loads, ends, load, PAIRS_MAX);
  if (lastMs > load.atMs) {
    load.weight *= Math.exp((load.atMs - lastMs) / scale.fadeMs);
    load.atMs = lastMs;
  }
  load.weight += weightOf(scale, flow, answerBytes, load.answerBytes);
  load.answerBytes = answerBytes;
  return load.weight >= scale.loadMin;
};
