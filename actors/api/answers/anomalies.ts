/** Anomalies and their states, as the feedback actor tracks them. */
import { anomalyKey, decodeState } from '#proto/state.ts';
import { shortText } from '../../feedback/protocol.ts';
import type { RequestOf } from '../requests/request.ts';
import type { AnomalyOnChain, AnomalyView } from '../views.ts';
import { onChain } from './anomaly-on-chain.ts';
import { damagedValue, executorOf } from './chain.ts';
import {
  type Answers,
  type Context,
  give,
  jsonOf,
  type Outcome,
  refuse,
  silent,
  want,
} from './composer.ts';

/**
 * Detections of one batch share a millisecond, and a page may end among them. The cursor names the last one shown, because a count of
 * those shown would be wrong once one of them has changed its state.
 */
const nextPage = (request: RequestOf<'anomalies'>, { id, detectedAtMs }: AnomalyView): string => {
  const { state, severityMin, limit } = request;
  const words = [
    ...(state === '' ? [] : [`state=${state}`]),
    ...(severityMin === 0 ? [] : [`severity=${severityMin}`]),
    `limit=${limit}`,
    `before=${detectedAtMs}&beforeId=${encodeURIComponent(id)}`,
  ];
  return `/api/v1/anomalies?${words.join('&')}`;
};

export const composeAnomalies = (
  request: RequestOf<'anomalies'>,
  { anomalies: list }: Answers,
  c: Context,
): Outcome => {
  const { kind: _, skip = 0, ...filter } = request;
  if (list === undefined) return want({ part: 'anomalies', ...filter, limit: skip + filter.limit });
  if (!list.ok) return silent('feedback', list.error, c);
  const listed = jsonOf<AnomalyView[]>(list.value.anomalies);
  const anomalies = listed.slice(skip);
  const { total } = list.value;
  const last = anomalies.at(-1);
  return give({
    anomalies,
    total: Math.max(0, total - skip),
    next: last !== undefined && listed.length < total ? nextPage(request, last) : null,
  });
};

const textIn = (payload: AnomalyOnChain['payload'], field: string): string => {
  const value = payload?.[field];
  return typeof value === 'string' ? shortText(value) : '';
};

const PPM = 1_000_000;

/** For a validator without the feedback actor. The chain has everything about a committed anomaly except its state history. */
const fromChain = (id: string, have: Answers, c: Context): Outcome => {
  const key = anomalyKey(id);
  const answer = have.states.get(key);
  if (answer === undefined) return want({ part: 'state', key, height: 0 });
  if (!answer.ok) return silent(executorOf(c), answer.error, c);
  if (answer.value.damaged) return refuse('unavailable', damagedValue(key, c));
  if (!answer.value.found) {
    return refuse(
      'not-found',
      `the state has no anomaly ${id}; others are known where feedback runs`,
    );
  }
  const state = decodeState(key, answer.value.value);
  const { type, severity, height, committedMs: atMs } = state;
  const chain = onChain(id, height, have, c);
  if ('wants' in chain) return want(...chain.wants);
  const { payload } = chain;
  return give({
    ...{ id, type, severity, height, chain, state: 'COMMITTED' },
    ...{ source: textIn(payload, 'source'), srcIp: textIn(payload, 'src_ip') },
    ...{ dstIp: textIn(payload, 'dst_ip'), confidence: state.confidencePpm / PPM },
    detectedAtMs: state.tsMs,
    transitions: [{ state: 'COMMITTED', atMs, cause: `the state of ${c.config.from}` }],
  });
};

const unknown = (id: string): Outcome =>
  refuse('not-found', `no anomaly has the id ${id}; see /api/v1/anomalies`);

/** Combines the feedback actor's record of the anomaly with the chain's, once it is committed. */
export const composeAnomaly = (id: string, have: Answers, c: Context): Outcome => {
  const { anomaly } = have;
  if (anomaly === undefined) return want({ part: 'anomaly', id });
  if (!anomaly.ok) {
    const { shows } = c.config;
    const isElsewhere = !shows.includes('feedback') && shows.includes('chain');
    return isElsewhere ? fromChain(id, have, c) : silent('feedback', anomaly.error, c);
  }
  if (!anomaly.value.found) return unknown(id);
  const view = jsonOf<AnomalyView>(anomaly.value.anomaly);
  const { state, height } = view;
  if (state !== 'COMMITTED' || height < 1) return give(view);
  const chain = onChain(id, height, have, c);
  return 'wants' in chain ? want(...chain.wants) : give({ ...view, chain });
};

/** Returns the anomaly with the operator's verdict, once the verdict is on disk. */
export const composeJudged = (request: RequestOf<'judge'>, have: Answers, c: Context): Outcome => {
  const { kind: part, ...said } = request;
  if (have.judge === undefined) return want({ part, ...said });
  if (!have.judge.ok) return silent('feedback', have.judge.error, c);
  return have.judge.value.found ? composeAnomaly(request.id, have, c) : unknown(request.id);
};
