/**
 * Detections that wait for the signer's answer. Only one per batch is in flight, so an answer with a new id is unambiguous. One that
 * is resent after a crash of the signer may be answered twice, with the same id. An update of an incident waits until the id of its
 * first report is known.
 */

import type { signer } from '#actors/signer/protocol.ts';
import { clear, type Lru, newLru, peek, put } from '#proto/lru.ts';
import type { MessagesTo } from '#runtime/actor.ts';
import { payloadBytes, type Telling } from './evidence.ts';

type Batch = {
  /** The batch that these detections came from. It is processed when all of them are answered. */
  readonly ofSeq: number;
  readonly waiting: Telling[];
  readonly answeredIds: Set<string>;
};

export type Outbox = {
  /**
   * By batch, in decision order. Only the first detection of an entry may be in flight. Each detection from a recording gets its own
   * sequence number, so that all of them can be in flight at once.
   */
  readonly bySeq: Map<number, Batch>;
  ownSeq: number;
  /** Batches whose first detection is in flight. */
  readonly sent: Set<number>;
  /** By incident, the id of its first report; '' if that report was dropped. */
  readonly ids: Lru<number, string>;
  /** Incidents whose first report is still in the outbox. */
  readonly awaited: Set<number>;
  readonly idsMax: number;
};

/** The outbox's own sequence numbers start here, above those of any batch. */
const OWN_FROM = 2 ** 31;

export const newOutbox = (idsMax: number): Outbox => ({
  bySeq: new Map(),
  ownSeq: OWN_FROM,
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

/** The message to the signer, without the epoch. */
export type Detection = Omit<
  Extract<MessagesTo<typeof signer>, { readonly kind: 'detection' }>,
  'kind' | 'epoch'
>;

export const enqueue = (
  outbox: Outbox,
  seq: number,
  tellings: readonly Telling[],
  ofSeq = seq,
): void => {
  if (tellings.length === 0) return;
  for (const { telling, incident } of tellings) if (telling === 1) outbox.awaited.add(incident);
  outbox.bySeq.set(seq, { ofSeq, waiting: [...tellings], answeredIds: new Set() });
};

/** Enqueues each detection from a recording under its own sequence number. */
export const enqueueApart = (outbox: Outbox, ofSeq: number, tellings: readonly Telling[]): void => {
  for (const telling of tellings) {
    enqueue(outbox, outbox.ownSeq, [telling], ofSeq);
    outbox.ownSeq += 1;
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
  for (const [seq, { waiting }] of outbox.bySeq) {
    const first = waiting[0];
    if (first === undefined || outbox.sent.has(seq)) continue;
    const { telling, incident } = first;
    if (telling > 1 && outbox.awaited.has(incident)) continue;
    const previous = telling > 1 ? (peek(outbox.ids, incident) ?? '') : '';
    outbox.sent.add(seq);
    detections.push(detectionOf(seq, first, previous));
  }
  return detections;
};

/** Makes all unanswered detections due again after the signer has terminated. */
export const unsend = (outbox: Outbox): void => outbox.sent.clear();

/**
 * Records the signer's answer that the in-flight detection of batch `seq` has the id `id`. If `kept`, later reports cite that id.
 * Returns false if nothing was in flight, or the answer is a duplicate.
 */
export const answered = (outbox: Outbox, seq: number, id: string, kept: boolean): boolean => {
  const batch = outbox.bySeq.get(seq);
  if (batch === undefined || batch.answeredIds.has(id) || !outbox.sent.delete(seq)) return false;
  batch.answeredIds.add(id);
  const { waiting } = batch;
  const first = waiting.shift();
  if (first !== undefined && first.telling === 1) {
    put(outbox.ids, first.incident, kept ? id : '', outbox.idsMax);
    outbox.awaited.delete(first.incident);
  }
  if (waiting.length === 0) outbox.bySeq.delete(seq);
  return true;
};

/** The newest batch, at most `decidedSeq`, up to which every detection has been answered. */
export const answeredUpTo = ({ bySeq }: Outbox, decidedSeq: number): number => {
  let mark = decidedSeq;
  for (const { ofSeq } of bySeq.values()) mark = Math.min(mark, ofSeq - 1);
  return mark;
};

export const isEmpty = (outbox: Outbox): boolean => outbox.bySeq.size === 0;
