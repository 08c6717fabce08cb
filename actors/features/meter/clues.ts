/** Combines the clues of a flow's packets, and adds those that only a sequence of packets shows (proto/clues.ts). */
import { CLUE } from '#proto/clues.ts';
import { PACKET, SPEECH } from '#proto/flow-batch.ts';
import { S, totalOf } from './state.ts';

const { offset: P } = PACKET;

/** These limits apply to a TLS server's payload up to the client's next message, which is mostly its certificates. */
const LONE_BYTES_MIN = 700;
/** A certificate together with its issuer's is always longer, even with elliptic curves and compression. */
const LONE_BYTES_MAX = 1_750;

/** No server banner is this long, while the payloads that take over a host are longer. */
const PUSHED_BYTES_MIN = 30_000;

/** No client sends more before it gets a response. A larger gap means that the sequence numbers belong to two connections. */
const LOST_BYTES_MAX = 1 << 16;

/** Checks the initiator's first payload in a flow with a SYN, unless a sequence gap shows that the capture lost earlier payload. */
const heedFirstWords = (slab: Float64Array, base: number, view: DataView, at: number): void => {
  const missing =
    (view.getUint32(at + P.tcpSequence, true) - slab[base + S.firstSequence]! - 1) | 0;
  if (missing > 0 && missing <= LOST_BYTES_MAX) return;
  const isUnheard = view.getUint8(at + P.speech) === SPEECH.other;
  const isPushed = missing === 0 && totalOf(slab, base + S.bwdLength) >= PUSHED_BYTES_MIN;
  const clues = (isUnheard ? CLUE.unheard : 0) | (isPushed ? CLUE.pushed : 0);
  slab[base + S.clues] = slab[base + S.clues]! | clues;
};

/**
 * Checks `bytes` of payload from the initiator, which the flow has already counted. In a connection that was already open, a single
 * byte is a keep-alive (RFC 9293, 3.8.4), and unrecognised payload may be the middle of a TLS record, as the start of the next record
 * will show.
 */
export const heedWords = (
  slab: Float64Array,
  base: number,
  view: DataView,
  at: number,
  bytes: number,
): void => {
  const earlier = slab[base + S.fwdDataPackets]!;
  const isFirst = totalOf(slab, base + S.fwdLength) - bytes === earlier;
  const clues = slab[base + S.clues]!;
  if (!isFirst && (clues & CLUE.unheard) === 0) return;
  if (slab[base + S.syn] !== 0) {
    if (earlier === 0) heedFirstWords(slab, base, view, at);
    return;
  }
  const speech = view.getUint8(at + P.speech);
  if (speech === SPEECH.secret) slab[base + S.clues] = clues & ~CLUE.unheard;
  else if (isFirst && bytes > 1 && speech === SPEECH.other)
    slab[base + S.clues] = clues | CLUE.unheard;
};

/** More remote method calls in one flow indicate an inventory program. */
const RUNS_MAX = 3;

const countRun = (slab: Float64Array, base: number): number => {
  slab[base + S.runs] = slab[base + S.runs]! + 1;
  return slab[base + S.runs]! > RUNS_MAX ? CLUE.often : 0;
};

/** Measures the server's response to a TLS ClientHello, up to the client's next payload. */
const listen = (slab: Float64Array, base: number, forward: boolean, payloadBytes: number): void => {
  if (!forward) {
    slab[base + S.helloBytes] = slab[base + S.helloBytes]! + payloadBytes;
    return;
  }
  const bytes = slab[base + S.helloBytes]! - 1;
  if (bytes === 0) return;
  slab[base + S.helloBytes] = 0;
  const isFull = (slab[base + S.clues]! & CLUE.resumed) === 0;
  if (isFull && bytes >= LONE_BYTES_MIN && bytes <= LONE_BYTES_MAX) {
    slab[base + S.clues] = slab[base + S.clues]! | CLUE.lone;
  }
};

/** Returns the flow's clues after a new web request. A harmless path counts only until the next request. */
const ask = (slab: Float64Array, base: number, clues: number, target: number): number => {
  const known = slab[base + S.clues]!;
  const { sends, madeUp, harmless, changing } = CLUE;
  const isOther = slab[base + S.domainHead] !== target;
  slab[base + S.domainHead] = target;
  const both = sends | madeUp;
  const isChanging = isOther && (clues & known & both) === both;
  return (known & ~harmless) | (isChanging ? changing : 0);
};

/**
 * Adds a packet to the flow at `base`. The packet has clues, or has payload while the response to a ClientHello is measured.
 * `newBytes` is its payload without what was resent.
 */
export const heedClues = (
  slab: Float64Array,
  base: number,
  view: DataView,
  at: number,
  clues: number,
  forward: boolean,
  newBytes: number,
): void => {
  if (slab[base + S.helloBytes] !== 0 && newBytes > 0) listen(slab, base, forward, newBytes);
  if (clues === 0) return;
  if ((clues & CLUE.hello) !== 0 && forward && newBytes > 0) slab[base + S.helloBytes] = 1;
  // A bot is the initiator: it receives commands and sends its own system details. Neither clue counts in the other direction.
  if ((clues === CLUE.commands && forward) || (clues === CLUE.tells && !forward)) return;
  let known = slab[base + S.clues]!;
  if ((clues & CLUE.asks) !== 0) {
    if (!forward) return;
    known = ask(slab, base, clues, view.getUint32(at + P.domainHead, true));
  }
  const often = (clues & CLUE.runs) === 0 ? 0 : countRun(slab, base);
  const isDisguised = (clues & CLUE.program) !== 0 && !forward && (known & CLUE.harmless) !== 0;
  slab[base + S.clues] = known | clues | often | (isDisguised ? CLUE.disguised : 0);
};

/** Adds up the payload bytes of the pings whose content differs from that of the previous ping. */
export const heedPing = (
  slab: Float64Array,
  base: number,
  view: DataView,
  at: number,
  payloadBytes: number,
): void => {
  const said = view.getUint32(at + P.nameHash, true);
  if (said === 0) return;
  const before = slab[base + S.nameHash]!;
  slab[base + S.nameHash] = said;
  if (before !== 0 && before !== said)
    slab[base + S.nameBytes] = slab[base + S.nameBytes]! + payloadBytes;
};
