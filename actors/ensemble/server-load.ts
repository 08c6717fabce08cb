/**
 * Whether a client's flows that `ml` accuses are enough to burden its server. The model sees each flow by itself, and on a fast network
 * one request of a flood looks like any download: a dozen files fetched at once get the highest score. What a flood cannot avoid is
 * to keep the server busy, so a flow that was answered weighs by the time for which it was open. A flood also gets the same answer
 * again and again, while a mirror or an installer fetches different files. Each client is weighed by itself: hundreds who come
 * once are a crowd, and floods of many hosts are left to the rules.
 */
import { renew } from '#proto/bounded-map.ts';
import { CONTEXT } from '#proto/context.ts';
import { FLOW } from '#proto/flow-batch.ts';
import type { Subject } from './subjects.ts';

/** A connection that is open for so long weighs 1, and weights fade with this time constant. */
const SPAN_MS = 60_000;
const BRIEF_WEIGHT = 1 / 50;
/** What is left of the weight where the answer has another size than the one before. */
const VARIED_SHARE = 1 / 10;
/** Pages that are made for each request differ a little. */
const SAME_SIZE_SHARE = 0.05;
/** Reached by 200 brief flows with answers of one size, or by 2,000 with different ones. */
const LOAD_MIN = 4;
const PAIRS_MAX = 8_192;

type Load = { weight: number; atMs: number; answerBytes: number };
/** By client and server. */
export type ServerLoads = Map<string, Load>;

type Flow = Pick<Subject, 'source' | 'target' | 'firstMs' | 'lastMs'>;

const weightOf = (flow: Flow, answerBytes: number, bytesBefore: number): number => {
  const held = Math.min(1, Math.max(BRIEF_WEIGHT, (flow.lastMs - flow.firstMs) / SPAN_MS));
  const isSame = Math.abs(answerBytes - bytesBefore) <= SAME_SIZE_SHARE * answerBytes;
  return isSame ? held : held * VARIED_SHARE;
};

/**
 * Whether the pauses of a flow are those of a slow server or of a connection pool. The model takes any long flow with pauses for an
 * attack, because it cannot see who is waiting for whom.
 */
export const isOrderly = (flows: DataView, row: number): boolean =>
  (FLOW.get.context(flows, row) & (CONTEXT.waited | CONTEXT.reused)) !== 0;

/** Adds an accused flow to the load of its two ends. A request that got no answer is a burden by itself. */
export const burdens = (loads: ServerLoads, flow: Flow, answerBytes: number): boolean => {
  if (!(answerBytes > 0)) return true;
  const { lastMs } = flow;
  const ends = `${flow.source}>${flow.target}`;
  let load = loads.get(ends);
  // Flows come a little out of order, but where time begins anew, so does the load.
  if (load === undefined || Math.abs(lastMs - load.atMs) > 5 * SPAN_MS) {
    load = { weight: 0, atMs: lastMs, answerBytes };
  }
  renew(loads, ends, load, PAIRS_MAX);
  if (lastMs > load.atMs) {
    load.weight *= Math.exp((load.atMs - lastMs) / SPAN_MS);
    load.atMs = lastMs;
  }
  load.weight += weightOf(flow, answerBytes, load.answerBytes);
  load.answerBytes = answerBytes;
  return load.weight >= LOAD_MIN;
};
