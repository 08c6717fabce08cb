/**
 * Flows that an outage makes of a legitimate client's requests. An attack can have the same ones, so they are reported as usual, but do
 * not count towards a drop.
 */
import { CONTEXT } from '#proto/context.ts';
import { PACKET, PACKET_MARK, SPEECH, UNFINISHED } from '#proto/flow-batch.ts';
import { S, totalOf } from './state.ts';
import { ENDING, leavesUnsent } from './waiting.ts';

const { offset: P } = PACKET;

/** A server that gives up on a slow or idle client waits longer than this. */
const AT_ONCE_US = 2_000_000;

/**
 * Whether the segment has the headers of an upload and nothing else. On a path that loses large packets (an MTU black hole), headers that
 * are sent separately arrive, and the body does not.
 */
const beginsUpload = (view: DataView, at: number): boolean =>
  view.getUint8(at + P.unfinished) === UNFINISHED.beforeBody;

const isOpen = (slab: Float64Array, base: number): boolean =>
  slab[base + S.fin] === 0 && slab[base + S.rst] === 0;

/** Whether the responder's segment ends a new connection without a response, as a proxy does that has no backend. */
const turnsAway = (slab: Float64Array, base: number, view: DataView, at: number): boolean =>
  (view.getUint8(at + P.tcpFlags) & ENDING) !== 0 &&
  slab[base + S.syn]! > 1 &&
  isOpen(slab, base) &&
  totalOf(slab, base + S.bwdLength) === 0 &&
  slab[base + S.lastUs]! - slab[base + S.firstUs]! <= AT_ONCE_US;

/** Whether the responder's segment begins a response with the status 500, 502, 503 or 504. */
const isFailure = (view: DataView, at: number): boolean =>
  view.getUint8(at + P.speech) === SPEECH.webAnswer &&
  (view.getUint8(at + P.marks) & PACKET_MARK.failure) !== 0;

/** Follows a segment that the flow has counted already, except for its flags. `newBytes` is its payload without what was resent. */
export const heedOutage = (
  slab: Float64Array,
  base: number,
  view: DataView,
  at: number,
  forward: boolean,
  newBytes: number,
  pauseUs: number,
): void => {
  const context = slab[base + S.context]!;
  // A slow request may end in a failure too, when the server gives up on it.
  const isPrompt = pauseUs <= AT_ONCE_US && (context & CONTEXT.stalled) === 0;
  const isFailed = !forward && newBytes > 0 && isPrompt && isFailure(view, at);
  // The body of an error page may follow in segments of its own.
  const isNews = newBytes > 0 && (forward || view.getUint8(at + P.speech) !== SPEECH.other);
  if (isFailed || (!forward && turnsAway(slab, base, view, at))) {
    slab[base + S.context] = context | CONTEXT.outage;
  } else if (newBytes > 0 && forward && slab[base + S.fwdDataPackets] === 1) {
    // This request may have crossed the responder's FIN, so it does not clear the bit.
    if (beginsUpload(view, at)) slab[base + S.context] = context | CONTEXT.outage;
  } else if ((isNews && isOpen(slab, base)) || (forward && leavesUnsent(slab, base, view, at))) {
    slab[base + S.context] = context & ~CONTEXT.outage;
  }
};
