/**
 * Ends the anomalies that have missed a deadline. Only a commit undoes that, so the reports that are on the bus by then are read first:
 * after a stop or an outage the answer may have been there all along. While the bus cannot be read, no deadline applies.
 * Nor does one apply to an anomaly until it is saved, because the store answers with the reports that came before it.
 */
import { bus } from '#runtime/bus/protocol.ts';
import { isReadTo } from '#runtime/bus/reading.ts';
import { touched } from './ledger.ts';
import { elapse, overdue } from './lifecycle.ts';
import { type Fx, REPORTING, type Self, type State } from './state.ts';

export const ENDS_DEADLINE_MS = 2000;

const endOverdue = ({ ledger, config }: State, fx: Fx, asOfMs: number): void => {
  for (const anomaly of [...ledger.open.values()]) {
    if (ledger.changes.anomalies.has(anomaly.id)) continue;
    const to = elapse(anomaly, config, asOfMs);
    if (to === undefined) continue;
    touched(ledger, anomaly, config.acceptanceWindow);
    fx.emit(`anomalies_${to.toLowerCase()}`, 1);
  }
};

/** Called for each sweep. The bus is asked only while an anomaly is overdue. */
export const applyDeadlines = (state: State, fx: Fx, atMs: number): void => {
  const { ledger, config, backlog, reading } = state;
  if (backlog !== undefined && !reading.saving && isReadTo(reading, REPORTING, backlog.ends)) {
    endOverdue(state, fx, backlog.asOfMs);
    state.backlog = undefined;
  }
  if ([...ledger.open.values()].every((one) => overdue(one, config, atMs) === undefined)) {
    state.backlog = undefined;
    return;
  }
  state.backlog ??= { asOfMs: atMs, ends: {} };
  const { asOfMs } = state.backlog;
  for (const topic of REPORTING) {
    const sub = state.reading.subs[topic];
    const question = { kind: 'ends', topic: sub.topic, group: sub.group } as const;
    fx.ask(bus, question, { kind: 'backlog', topic, asOfMs }, ENDS_DEADLINE_MS);
  }
};

/** Keeps the lowest ends, so that they are reached even if the topic keeps growing or is created anew. */
export const onBacklog = (
  { backlog }: State,
  { topic, asOfMs, result }: Extract<Self, { kind: 'backlog' }>,
): void => {
  if (!result.ok || backlog?.asOfMs !== asOfMs) return;
  const known = backlog.ends[topic];
  backlog.ends[topic] = result.value.ends.map((end, part) => Math.min(end, known?.[part] ?? end));
};
