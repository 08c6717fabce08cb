/**
 * Validation results for feedback. A rejection is reported only if the producer itself has caused
 * it. A message that was altered on its way has the id of the original, and a report would count
 * against the original.
 */
import { hex, utf8 } from '#proto/bytes.ts';
import { messageId, uuidOf } from '#proto/wire/ai-signature.ts';
import type { AiKind } from '#proto/wire/topics.ts';
import { parseSubject, type VerifiedMessage } from '#proto/wire/verification.ts';
import { publish, unpublishedCount } from '#runtime/bus/publisher.ts';
import type { Item } from './intake.ts';
import type { Entry } from './mempool.ts';
import type { Fx, Report, SignedReport, State } from './state.ts';

/** The error codes of messages with a valid signature and the content that was signed. */
const ATTRIBUTABLE: ReadonlySet<string> = new Set([
  'unknown-producer',
  'timestamp',
  'nonce-conflict',
]);

const report = (
  state: State,
  kind: AiKind,
  id: string,
  accepted: boolean,
  reason: string,
  atMs: number,
): void => {
  if (kind === 'policy') return; // Feedback follows anomalies and evidence only.
  const subject = utf8(`${hex(state.publicKey ?? new Uint8Array(0))} ${id} ${reason}`);
  state.unsigned.push({
    requestId: uuidOf(state.crypto.sha256(subject)),
    anomalyId: kind === 'anomaly' ? id : '',
    evidenceId: kind === 'evidence' ? id : '',
    evidenceAccepted: accepted,
    rejectionReason: reason,
    timestamp: Math.floor(atMs / 1000),
    blockHeight: state.height,
  });
};

const idOf = (
  { crypto }: State,
  { producerId, contentHash }: Pick<VerifiedMessage['message'], 'producerId' | 'contentHash'>,
): string => messageId(producerId, contentHash, crypto);

export const reportAccepted = (
  state: State,
  { kind, message }: VerifiedMessage,
  atMs: number,
): void => report(state, kind, message.id, true, '', atMs);

export const reportRejected = (
  state: State,
  item: Pick<Item, 'kind' | 'bytes'>,
  code: string,
  atMs: number,
): void => {
  if (!ATTRIBUTABLE.has(code)) return;
  const { message } = parseSubject(item.kind, item.bytes).subject;
  const content = hex(message.contentHash);
  // A late copy of an admitted message changes nothing about that message.
  if (state.pool.byContent.has(content) || state.nonces.contents.has(content)) return;
  report(state, item.kind, idOf(state, message), false, code, atMs);
};

/**
 * Reports a message that was admitted and has left the mempool without a block. Otherwise feedback
 * would wait for it.
 */
export const reportUncommitted = (
  state: State,
  { place, tx: { kind, bytes } }: Pick<Entry, 'place' | 'tx'>,
  code: string,
  atMs: number,
): void => {
  if (place === null || kind === 'misbehaviour') return;
  const { message } = parseSubject(kind, bytes).subject;
  report(state, kind, idOf(state, message), false, code, atMs);
};

/**
 * Sends the reports for signing. They wait until the key is loaded, and those beyond `reportsMax`
 * are dropped. Reports about evidence are not urgent, so they wait for the next report about an
 * anomaly or the next tick (`isDue`).
 */
export const signReports = (state: State, isDue: boolean, fx: Fx): void => {
  const over = state.unsigned.length - state.config.reportsMax;
  if (over > 0) {
    state.unsigned.splice(state.config.reportsMax);
    fx.emit('reports_dropped', over);
  }
  if (state.publicKey === undefined || state.unsigned.length === 0) return;
  if (!isDue && state.unsigned.every(({ anomalyId }) => anomalyId === '')) return;
  const reports: readonly Report[] = state.unsigned;
  state.unsigned = [];
  fx.io('sign', { reports });
};

export const postReports = (state: State, reports: readonly SignedReport[], fx: Fx): void => {
  for (const { key, value } of reports) {
    if (unpublishedCount(state.reports) < state.config.reportsMax) {
      publish(state.reports, { key, value, settles: null }, fx);
    } else fx.emit('reports_dropped', 1);
  }
};
