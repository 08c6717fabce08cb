/** Selects the flows of a batch that the model can score. */
import { CLUE } from '#proto/clues.ts';
import { CONTEXT } from '#proto/context.ts';
import { F, FEATURE_COUNT, FLOW, FLOW_MARK, isVector, vectorAt } from '#proto/flow-batch.ts';
import { WEB_PORTS } from '#proto/service-ports.ts';
import type { ModelEntry } from './manifest.ts';

/**
 * Reasons why a flow is outside the training distribution although it is of a known kind. The first three apply to at most 1 % of the
 * training rows, and mean that another program measured the flow or that it was only partly captured. Exporters provide little more
 * than packet and byte counts. No attack in the training data starts in the middle of a connection, or has the timing and sizes of a
 * proxy, which do not depend on its clients.
 */
export const UNLIKE = [
  'measured otherwise',
  'seen from one side',
  'without acknowledgements',
  'told by an exporter',
  'in the middle of a conversation',
  'passed on by a proxy',
  'in segments that a network card has merged',
  'in another protocol than that of the web',
] as const;
export type Unlike = (typeof UNLIKE)[number];

export type Selection = {
  /** Rows that the model knows, ascending. */
  readonly rows: Uint32Array;
  /** Flows of a kind that was not among the training data. */
  readonly unknown: number;
  /** Vectors that are not 79 finite numbers. */
  readonly broken: number;
  /** The part of `unknown` that is unlike the training data, by reason. */
  readonly unlike: { readonly [U in Unlike]: number };
};

/** Tables round their means: to 0.2 % and a hundredth of a byte. */
const ROUNDING_SHARE = 0.002;
const ROUNDING_BYTES = 0.01;

/** If more than this share of a batch was measured differently, all of it was, including flows that are too long to show it. */
const FOREIGN_SHARE_MAX = 0.05;

/**
 * CICFlowMeter counts the length of the first packet twice (Engelen et al. 2021), and other tools count headers as payload. The mean
 * then differs from bytes divided by packets, or no packet is empty.
 */
const isForeign = (vector: Float32Array, packets: number): boolean => {
  const bytes = (vector[F.totlen_fwd_pkts] ?? 0) + (vector[F.totlen_bwd_pkts] ?? 0);
  const mean = bytes / packets;
  const off = Math.abs((vector[F.pkt_len_mean] ?? 0) - mean);
  return off > ROUNDING_SHARE * mean + ROUNDING_BYTES;
};

/** The longest segment in the training data has 11,632 bytes. Segments merged by NIC offloading have up to 64 KiB. */
const SEGMENT_BYTES_MAX = 16_384;

/** The minimum size of an HTTP error response: a status line and its headers. */
const REFUSAL_BYTES_MIN = 100;

/**
 * Whether the flow is a later part of a long connection in which the server keeps responding. The model mistakes its pauses for a slow
 * request, but a slow request gets at most one response, an error after which the server closes the connection.
 */
const isConversing = (vector: Float32Array): boolean => {
  if (vector[F.syn_flag_cnt] !== 0 || vector[F.totlen_bwd_pkts] === 0) return false;
  const hasEnded = vector[F.fin_flag_cnt]! + vector[F.rst_flag_cnt]! > 0;
  return (
    !hasEnded || vector[F.bwd_psh_flags]! > 1 || vector[F.totlen_bwd_pkts]! < REFUSAL_BYTES_MIN
  );
};

const unlikeOf = (vector: Float32Array): Unlike | undefined => {
  const at = (index: number): number => vector[index] ?? 0;
  const forward = at(F.tot_fwd_pkts);
  const backward = at(F.tot_bwd_pkts);
  if (isForeign(vector, forward + backward)) return 'measured otherwise';
  if (forward === 0 || backward === 0) return 'seen from one side';
  if (isConversing(vector)) return 'in the middle of a conversation';
  if (at(F.pkt_len_max) > SEGMENT_BYTES_MAX) return 'in segments that a network card has merged';
  const begins = Math.min(1, at(F.syn_flag_cnt)) + Math.min(1, at(F.fin_flag_cnt));
  const bare = forward - at(F.fwd_act_data_pkts) - begins;
  return bare <= 0 || at(F.pkt_len_min) > 0 ? 'without acknowledgements' : undefined;
};

/** Reasons that only payloads reveal. The model mistakes a device that occasionally sends a few bytes to its broker for Slowloris. */
const unlikeByWords = (columns: DataView, row: number): Unlike | undefined => {
  const { get } = FLOW;
  if ((get.context(columns, row) & CONTEXT.proxy) !== 0) return 'passed on by a proxy';
  const isUnheard = (get.clues(columns, row) & CLUE.unheard) !== 0;
  return isUnheard && !WEB_PORTS.has(get.destinationPort(columns, row))
    ? 'in another protocol than that of the web'
    : undefined;
};

export const select = (
  knows: ModelEntry['knows'],
  vectors: Float32Array,
  columns: DataView,
  flows: number,
): Selection => {
  const rows = new Uint32Array(flows);
  let count = 0;
  let broken = 0;
  const unlike = Object.fromEntries(UNLIKE.map((why) => [why, 0])) as { [U in Unlike]: number };
  for (let row = 0; row < flows; row += 1) {
    const vector = vectorAt(vectors, row);
    if ((FLOW.get.marks(columns, row) & FLOW_MARK.exported) !== 0) {
      unlike['told by an exporter'] += 1;
      continue;
    }
    if (!isVector(vector)) {
      broken += 1;
      continue;
    }
    const known =
      FLOW.get.packets(columns, row) >= knows.packetsMin &&
      knows.protocols.includes(FLOW.get.protocol(columns, row)) &&
      (vector[F.totlen_fwd_pkts] ?? 0) >= knows.forwardPayloadMinBytes;
    if (!known) continue;
    const why = unlikeByWords(columns, row) ?? unlikeOf(vector);
    if (why !== undefined) {
      unlike[why] += 1;
      continue;
    }
    rows[count] = row;
    count += 1;
  }
  const foreign = unlike['measured otherwise'];
  if (foreign > FOREIGN_SHARE_MAX * (foreign + count)) {
    unlike['measured otherwise'] += count;
    count = 0;
  }
  return { rows: rows.subarray(0, count), unknown: flows - count - broken, broken, unlike };
};

/** Copies the vectors of `rows` into one contiguous array. */
export const gather = (vectors: Float32Array, rows: ArrayLike<number>): Float32Array => {
  const gathered = new Float32Array(rows.length * FEATURE_COUNT);
  for (let k = 0; k < rows.length; k += 1) {
    gathered.set(vectorAt(vectors, rows[k] ?? 0), k * FEATURE_COUNT);
  }
  return gathered;
};
