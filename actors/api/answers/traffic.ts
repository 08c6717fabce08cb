/** The traffic around an incident, out of what the detector and the dashboard of this node have kept. */

import type { RequestOf } from '../requests/request.ts';
import type { AnomalyDetail, HourView, TrafficView } from '../views.ts';
import { composeAnomaly } from './anomalies.ts';
import {
  type Answers,
  type Context,
  give,
  jsonOf,
  type Outcome,
  silent,
  want,
} from './composer.ts';

const BEFORE_MS = 300_000;
const AFTER_MS = 600_000;

type Kept = Pick<TrafficView, 'stepMs' | 'fromMs'> & {
  readonly [end in 'source' | 'target']: Omit<NonNullable<TrafficView[end]>, 'address'> | null;
};

/** The times of the first and last packet, in capture time. Until the payload is on the chain, both are the time of the report. */
const spanOf = ({ detectedAtMs, chain }: AnomalyDetail): { firstMs: number; lastMs: number } => {
  const { first_seen_ms: firstMs, last_seen_ms: lastMs } = chain?.payload ?? {};
  return typeof firstMs === 'number' && typeof lastMs === 'number'
    ? { firstMs, lastMs }
    : { firstMs: detectedAtMs, lastMs: detectedAtMs };
};

/** Resamples the stopped packets to the traffic's intervals. Returns null if the series do not overlap, as with an old capture. */
const stoppedIn = (hour: HourView, { stepMs, fromMs }: Kept, count: number) => {
  const stopped = Array.from({ length: count }, (_, k) => {
    const middleMs = fromMs + (k + 0.5) * stepMs;
    return hour.stopped[Math.floor((middleMs - hour.fromMs) / hour.stepMs)] ?? null;
  });
  return stopped.some((one) => one !== null) ? stopped : null;
};

export const composeTraffic = (
  { id, untilMs }: RequestOf<'traffic'>,
  have: Answers,
  c: Context,
): Outcome => {
  const found = composeAnomaly(id, have, c);
  if (found.kind !== 'view') return found;
  const anomaly = found.view as AnomalyDetail;
  const { traffic, hour } = have;
  const { srcIp, dstIp } = anomaly;
  const { firstMs, lastMs } = spanOf(anomaly);
  if (traffic === undefined || hour === undefined) {
    // A replayed capture has timestamps from another day, so only the duration carries over.
    const longerMs = Math.max(0, untilMs - anomaly.detectedAtMs);
    const toMs = Math.min(lastMs + longerMs + AFTER_MS, c.atMs);
    const span = { fromMs: firstMs - BEFORE_MS, toMs };
    return want({ part: 'traffic', source: srcIp, target: dstIp, ...span }, { part: 'hour' });
  }
  if (!traffic.ok) return silent('the detector', traffic.error, c);
  const kept = jsonOf<Kept>(traffic.value.json);
  const { source, target, stepMs, fromMs } = kept;
  const { length = 0 } = (source ?? target)?.packets ?? [];
  return give({
    ...{ stepMs, fromMs, firstMs, lastMs },
    source: source && { address: srcIp, ...source },
    target: target && { address: dstIp, ...target },
    stopped: hour.ok ? stoppedIn(jsonOf<HourView>(hour.value.json), kept, length) : null,
  });
};
