/**
 * Detections that wait for the signer's answer. Only one per batch is in flight, so an answer with a new id is unambiguous. One that
 * is resent after a crash of the signer may be answered twice, with the same id. An update of an incident waits until the id of its
 * first report is known.
 */
import type { signer } from '#actors/signer/protocol.ts';
import { makeRoom } from '#proto/bounded-map.ts';
import type { MessagesTo } from '#runtime/actor.ts';
import { payloadBytes, type Telling } from './evidence.ts';

type Batch = {
  /** The batch that is processed when all of them are answered. */
  readonly ofSeq: number;
  readonly waiting: Telling[];
  readonly answeredIds: Set<string>;
};

export type Outbox = {
  /**
   * By batch, in the order of the decisions; the first of a batch may be on its way. What is told of a recording has numbers of
   * its own, so that all of it can be on its way at once.
   */
  readonly bySeq: Map<number, Batch>;
  ownSeq: number;
  /** Batches whose first one was told and not answered. */
  readonly sent: Set<number>;
  /** Id of the first telling by incident; '' = it was dropped. */
  readonly ids: Map<number, string>;
  /** Incidents whose first telling waits here. */
  readonly awaited: Set<number>;
  readonly idsMax: number;
};

/** No epoch has as many batches. */
const OWN_FROM = 2 ** 31;

export const newOutbox = (idsMax: number): Outbox => ({
  bySeq: new Map(),
  ownSeq: OWN_FROM,
  sent: new Set(),
  ids: new Map(),
  awaited: new Set(),
  idsMax,
});

export const clearOutbox = (outbox: Outbox): void => {
  outbox.bySeq.clear();
  outbox.sent.clear();
  outbox.ids.clear();
  outbox.awaited.clear();
};

/** What the signer is told, but for the epoch. */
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

/** The same of a recording. */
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

/** What can be told now and was not yet; it counts as told. */
export const due = (outbox: Outbox): Detection[] => {
  const detections: Detection[] = [];
  for (const [seq, { waiting }] of outbox.bySeq) {
    const first = waiting[0];
    if (first === undefined || outbox.sent.has(seq)) continue;
    const { telling, incident } = first;
    if (telling > 1 && outbox.awaited.has(incident)) continue;
    const previous = telling > 1 ? (outbox.ids.get(incident) ?? '') : '';
    outbox.sent.add(seq);
    detections.push(detectionOf(seq, first, previous));
  }
  return detections;
};

/** The signer has terminated: what was told and not answered is due again. */
export const unsend = (outbox: Outbox): void => outbox.sent.clear();

/**
 * The signer's answer: the detection of that batch that was on its way has the id `id`. `kept`: it is cited as that.
 * False when nothing was on its way, or that answer was had before.
 */
export const answered = (outbox: Outbox, seq: number, id: string, kept: boolean): boolean => {
  const batch = outbox.bySeq.get(seq);
  if (batch === undefined || batch.answeredIds.has(id) || !outbox.sent.delete(seq)) return false;
  batch.answeredIds.add(id);
  const { waiting } = batch;
  const first = waiting.shift();
  if (first !== undefined && first.telling === 1) {
    makeRoom(outbox.ids, outbox.idsMax);
    outbox.ids.set(first.incident, kept ? id : '');
    outbox.awaited.delete(first.incident);
  }
  if (waiting.length === 0) outbox.bySeq.delete(seq);
  return true;
};

/** Newest batch before which everything has been answered, of those up to `decidedSeq`. */
export const answeredUpTo = ({ bySeq }: Outbox, decidedSeq: number): number => {
  let mark = decidedSeq;
  for (const { ofSeq } of bySeq.values()) mark = Math.min(mark, ofSeq - 1);
  return mark;
};

export const isEmpty = (outbox: Outbox): boolean => outbox.bySeq.size === 0;
