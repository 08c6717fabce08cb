/**
 * Detections that wait for the signer's answer. Each has its own sequence number, so that those of one batch are in flight together,
 * and an answer that is repeated after a crash of the signer changes nothing. An update of an incident waits until the id of its first
 * report is known.
 */

import type { signer } from '#actors/signer/protocol.ts';
import { clear, type Lru, newLru, peek, put, remove, sizeOf, touch } from '#proto/lru.ts';
import type { MessagesTo } from '#runtime/actor.ts';
import type { Deciding } from './decide.ts';
import { payloadBytes, type Telling } from './evidence.ts';

type Waiting = {
  /** The batch that the detection came from. It is processed when all of its detections are answered. */
  readonly ofSeq: number;
  readonly report: Telling;
};

export type Outbox = {
  /** By the detection's sequence number, in decision order. */
  readonly bySeq: Map<number, Waiting>;
  newestSeq: number;
  /** The detections that are in flight. */
  readonly sent: Set<number>;
  /** By incident, the id of its first report; '' if that report was dropped. */
  readonly ids: Lru<number, string>;
  /** Incidents whose first report is still in the outbox. */
  readonly awaited: Set<number>;
  readonly idsMax: number;
};

/** This many keep the signer busy. Thousands would fill its mailbox, which also takes the results of its own I/O. */
const SENT_MAX = 64;

export const newOutbox = (idsMax: number): Outbox => ({
  bySeq: new Map(),
  newestSeq: 0,
  sent: new Set(),
  ids: newLru(),
  awaited: new Set(),
  idsMax,
});

export const clearOutbox = (outbox: Outbox): void => {
  outbox.bySeq.clear();
  outbox.sent.clear();
  clear(outbox.ids);
  outbox.awaited.clear();
};

/** The message to the signer, without what all detections of a source share. */
export type Detection = Omit<
  Extract<MessagesTo<typeof signer>, { readonly kind: 'detection' }>,
  'kind' | 'epoch' | 'isLive'
>;

export const enqueue = (outbox: Outbox, ofSeq: number, reports: readonly Telling[]): void => {
  for (const report of reports) {
    if (report.telling === 1) outbox.awaited.add(report.incident);
    outbox.newestSeq += 1;
    outbox.bySeq.set(outbox.newestSeq, { ofSeq, report });
  }
};

const detectionOf = (seq: number, telling: Telling, previous: string): Detection => ({
  seq,
  payload: payloadBytes(telling, previous),
  evidence: telling.evidence,
  entity: telling.entity,
  type: telling.payload.type,
  severity: telling.payload.severity,
  confidence: telling.payload.confidence,
  modelVersion: telling.payload.model_version,
});

/** Returns the detections that can be sent now, and marks them as sent. */
export const due = (outbox: Outbox): Detection[] => {
  const detections: Detection[] = [];
  for (const [seq, { report }] of outbox.bySeq) {
    if (outbox.sent.size >= SENT_MAX) break;
    if (outbox.sent.has(seq)) continue;
    const { telling, incident } = report;
    if (telling > 1 && outbox.awaited.has(incident)) continue;
    const previous = telling > 1 ? (peek(outbox.ids, incident) ?? '') : '';
    outbox.sent.add(seq);
    detections.push(detectionOf(seq, report, previous));
  }
  return detections;
};

/** Makes all unanswered detections due again after the signer has terminated. */
export const unsend = (outbox: Outbox): void => outbox.sent.clear();

/** `firstId` is the id of the incident's first report, or `id` if that was dropped. */
export type Answer = { readonly report: Telling; readonly id: string; readonly firstId: string };

/**
 * Records the signer's answer that detection `seq` has the id `id`. If `kept`, later reports cite that id. Returns undefined if the
 * detection was not in flight, as with a repeated answer.
 */
export const answered = (
  outbox: Outbox,
  seq: number,
  id: string,
  kept: boolean,
): Answer | undefined => {
  const report = outbox.bySeq.get(seq)?.report;
  if (report === undefined || !outbox.sent.delete(seq)) return undefined;
  outbox.bySeq.delete(seq);
  if (report.telling === 1) {
    put(outbox.ids, report.incident, kept ? id : '', outbox.idsMax);
    outbox.awaited.delete(report.incident);
  } else {
    // An incident that lasts must not lose its id to the many that begin and end meanwhile.
    const first = peek(outbox.ids, report.incident);
    if (first !== undefined) touch(outbox.ids, report.incident, first, outbox.idsMax);
  }
  return { report, id, firstId: peek(outbox.ids, report.incident) || id };
};

/**
 * Once the table of ids is full, removes those that no report will cite. Eviction by age would take the ids of lasting incidents,
 * which are updated only every few minutes.
 */
export const pruneIds = ({ ids, idsMax, bySeq }: Outbox, { incidents, growth }: Deciding): void => {
  if (sizeOf(ids) < idsMax) return;
  const needed = new Set(incidents.open.values.map(({ number }) => number));
  for (const { decision } of growth.values()) needed.add(decision.incident.number);
  for (const { report } of bySeq.values()) needed.add(report.incident);
  for (const incident of ids.keys.filter((one) => !needed.has(one))) remove(ids, incident);
};

/** The newest batch, at most `decidedSeq`, up to which every detection has been answered. */
export const answeredUpTo = ({ bySeq }: Outbox, decidedSeq: number): number => {
  let mark = decidedSeq;
  for (const { ofSeq } of bySeq.values()) mark = Math.min(mark, ofSeq - 1);
  return mark;
};

export const isEmpty = (outbox: Outbox): boolean => outbox.bySeq.size === 0;
