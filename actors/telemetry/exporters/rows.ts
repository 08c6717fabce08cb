/**
 * Converts flow records to the rows of a flow table. An exporter measures less than CICFlowMeter. Missing features are NaN in the
 * vector, and the row is marked so that engines that need them abstain.
 */
import { CONTEXT } from '#proto/context.ts';
import { DOUBT } from '#proto/doubts.ts';
import {
  CLOSE_REASONS,
  copyRows,
  F,
  FEATURE_COUNT,
  FLOW,
  FLOW_MARK,
  HANDSHAKES,
  TCP_FLAG,
} from '#proto/flow-batch.ts';
import { isV4, TCP, UDP } from '#proto/ip.ts';
import { batchCopy } from '../batch-memory.ts';
import { handshakeOf, type RowBatch } from '../flows/rows.ts';
import { ipHeaderBytes, TCP_HEADER_BYTES, UDP_HEADER_BYTES } from './headers.ts';
import {
  asks,
  type Exchange,
  type FlowRecord,
  isExcerpt,
  type Question,
  type Way,
} from './record.ts';

type Sizes = { readonly header: number; readonly payload: number };
const UNKNOWN: Sizes = { header: Number.NaN, payload: Number.NaN };

/**
 * Splits the bytes after the IP headers into transport headers and payload. TCP headers have 20 bytes, 32 with timestamps, and up to
 * 60 in a SYN. Senders mark the end of data with PSH (RFC 9293, 3.9.1.2), so without PSH, bytes that usual headers can explain count
 * as headers. If only unusually large headers could explain them, the split is unknown.
 */
const sizesOf = (way: Way, protocol: number, eachIpHeader: number): Sizes => {
  const { packets, bytes, flags } = way;
  const rest = bytes - packets * eachIpHeader;
  if (rest < 0) return UNKNOWN;
  // A payload above the total was derived from sequence numbers, and includes packets that were not seen.
  const said = way.payloadBytes;
  if (said !== undefined && said <= rest) return { header: rest - said, payload: said };
  if (protocol === UDP) {
    const header = packets * UDP_HEADER_BYTES;
    return rest < header ? UNKNOWN : { header, payload: rest - header };
  }
  if (protocol !== TCP) return { header: 0, payload: rest };
  const { least, usual, most } = TCP_HEADER_BYTES;
  if (rest <= packets * least) return { header: rest, payload: 0 };
  if (flags === undefined || (flags & TCP_FLAG.psh) === 0) {
    const syn = ((flags ?? 0) & TCP_FLAG.syn) === 0 ? 0 : most - usual;
    if (flags !== undefined && rest <= packets * usual + syn) return { header: rest, payload: 0 };
    if (rest <= packets * most) return UNKNOWN;
  }
  const header = packets * (rest > packets * usual ? usual : least);
  return { header, payload: rest - header };
};

const FLAGS = [
  { feature: F.fin_flag_cnt, flag: TCP_FLAG.fin },
  { feature: F.syn_flag_cnt, flag: TCP_FLAG.syn },
  { feature: F.rst_flag_cnt, flag: TCP_FLAG.rst },
  { feature: F.psh_flag_cnt, flag: TCP_FLAG.psh },
  { feature: F.ack_flag_cnt, flag: TCP_FLAG.ack },
  { feature: F.urg_flag_cnt, flag: TCP_FLAG.urg },
  { feature: F.ece_flag_cnt, flag: TCP_FLAG.ece },
  { feature: F.cwe_flag_count, flag: TCP_FLAG.cwr },
] as const;

/** Exporters report only whether any packet of a direction had a flag, so it counts once per direction, as a lower bound. */
const putFlags = (vectors: Float32Array, o: number, record: FlowRecord): void => {
  const { protocol, sampling, forward, backward, flagsTold = 0xff } = record;
  if (protocol !== TCP) {
    for (let k = 0; k < FLAGS.length; k += 1) vectors[o + FLAGS[k]!.feature] = 0;
    return;
  }
  // With sampling, the flags of the other packets are unknown.
  if (sampling > 1 || forward.flags === undefined) return;
  const back = backward?.flags ?? 0;
  for (const { feature, flag } of FLAGS) {
    if ((flagsTold & flag) === 0) continue;
    vectors[o + feature] = ((forward.flags & flag) === 0 ? 0 : 1) + ((back & flag) === 0 ? 0 : 1);
  }
};

const per = (value: number, by: number): number => (by > 0 ? value / by : 0);

/** The vector of the record begins at `o` of `vectors`, and is all NaN so far. */
const putVector = (
  vectors: Float32Array,
  o: number,
  record: FlowRecord,
  eachIpHeader: number,
): void => {
  const { forward, backward, protocol } = record;
  const durationUs = record.lastUs - record.firstUs;
  const seconds = durationUs / 1e6;
  vectors[o + F.src_port] = record.sourcePort;
  vectors[o + F.dst_port] = record.destinationPort;
  vectors[o + F.protocol] = protocol;
  if (isExcerpt(record)) return;
  vectors[o + F.flow_duration] = durationUs;
  const fore = sizesOf(forward, protocol, eachIpHeader);
  const foreMean = per(fore.payload, forward.packets);
  vectors[o + F.tot_fwd_pkts] = forward.packets;
  vectors[o + F.totlen_fwd_pkts] = fore.payload;
  vectors[o + F.fwd_header_len] = fore.header;
  vectors[o + F.fwd_pkt_len_mean] = foreMean;
  vectors[o + F.fwd_seg_size_avg] = foreMean;
  vectors[o + F.fwd_pkts_s] = per(forward.packets, seconds);
  putFlags(vectors, o, record);
  if (backward === undefined) return;
  const back = sizesOf(backward, protocol, eachIpHeader);
  const backMean = per(back.payload, backward.packets);
  const packets = forward.packets + backward.packets;
  const payload = fore.payload + back.payload;
  vectors[o + F.tot_bwd_pkts] = backward.packets;
  vectors[o + F.totlen_bwd_pkts] = back.payload;
  vectors[o + F.bwd_header_len] = back.header;
  vectors[o + F.bwd_pkt_len_mean] = backMean;
  vectors[o + F.bwd_seg_size_avg] = backMean;
  vectors[o + F.bwd_pkts_s] = per(backward.packets, seconds);
  vectors[o + F.flow_pkts_s] = per(packets, seconds);
  vectors[o + F.flow_byts_s] = per(payload, seconds);
  vectors[o + F.pkt_len_mean] = payload / packets;
  vectors[o + F.pkt_size_avg] = payload / packets;
  vectors[o + F.down_up_ratio] = backward.packets / forward.packets;
};

const marksOf = (record: FlowRecord, isIp4: boolean): number =>
  FLOW_MARK.exported |
  (isIp4 ? 0 : FLOW_MARK.ipv6) |
  (record.backward === undefined ? FLOW_MARK.oneWay : 0) |
  (record.isTimeUnknown ? FLOW_MARK.timeUnknown : 0) |
  (isExcerpt(record) ? FLOW_MARK.excerpt : 0) |
  (record.sampling > 1 ? FLOW_MARK.sampled : 0);

const contextOf = ({ isLogged, isToldLate, areFlagsPresumed }: FlowRecord): number =>
  (isLogged === true ? CONTEXT.logged : 0) |
  (isToldLate === true ? CONTEXT.toldLate : 0) |
  (areFlagsPresumed === true ? CONTEXT.presumedFlags : 0);

const onlyAsks = (record: FlowRecord): boolean =>
  record.protocol === TCP && record.backward === undefined && asks(record);

const putQuestion = (view: DataView, row: number, question: Question): void => {
  const { set } = FLOW;
  set.questions(view, row, 1);
  set.domainHead(view, row, question.domainHead);
  set.domainTail(view, row, question.domainTail);
  set.nameHash(view, row, question.nameHash);
  set.nameBytes(view, row, question.nameBytes);
  set.unusualQuestions(view, row, question.isUnusual ? 1 : 0);
  set.noSuchNames(view, row, question.isLost ? 1 : 0);
};

const putExchange = (view: DataView, row: number, exchange: Exchange): void => {
  const { set } = FLOW;
  set.exchange(view, row, exchange.bits);
  set.nameHash(view, row, exchange.requestHash);
  set.domainHead(view, row, exchange.targetHash);
  set.nameBytes(view, row, exchange.targetBytes ?? 0);
  set.loginHash(view, row, exchange.loginHash);
  set.payloadBytes(view, row, exchange.answerBytes);
};

const SAMPLING_MAX = 0xffff;

const putSampling = (view: DataView, row: number, record: FlowRecord): void => {
  const { set } = FLOW;
  set.sampling(view, row, Math.min(SAMPLING_MAX, Math.round(record.sampling)));
  set.sampledForwardFlags(view, row, record.forward.flags ?? 0);
  set.sampledBackwardFlags(view, row, record.backward?.flags ?? 0);
};

const PACKETS_MAX = 0xffff_ffff;

const CLOSE_REASON = CLOSE_REASONS.indexOf('row');

const putColumns = (
  columns: Uint8Array,
  view: DataView,
  row: number,
  record: FlowRecord,
  vectors: Float32Array,
  isIp4: boolean,
): void => {
  const { set, size, offset } = FLOW;
  const { addresses, forward, backward } = record;
  const o = row * FEATURE_COUNT;
  // The destination directly follows the source.
  columns.set(addresses, row * size + offset.source);
  set.firstUs(view, row, record.firstUs);
  set.lastUs(view, row, record.lastUs);
  set.bytes(view, row, forward.bytes + (backward?.bytes ?? 0));
  const back = backward === undefined ? 0 : vectors[o + F.totlen_bwd_pkts]!;
  set.payloadBytes(view, row, vectors[o + F.totlen_fwd_pkts]! + back);
  const packets = forward.packets + (backward?.packets ?? 0);
  set.packets(view, row, Math.min(PACKETS_MAX, packets));
  set.forwardPackets(view, row, forward.packets);
  set.sourcePort(view, row, record.sourcePort);
  set.destinationPort(view, row, record.destinationPort);
  set.protocol(view, row, record.protocol);
  set.icmpType(view, row, record.icmpType);
  set.icmpCode(view, row, record.icmpCode);
  const handshake = record.sampling > 1 && onlyAsks(record) ? 'syn' : handshakeOf(vectors, o);
  set.handshake(view, row, HANDSHAKES.indexOf(handshake));
  set.closeReason(view, row, CLOSE_REASON);
  set.marks(view, row, marksOf(record, isIp4));
  set.context(view, row, contextOf(record));
  if (record.sampling > 1) putSampling(view, row, record);
  if (record.isShell === true) set.doubts(view, row, DOUBT.shell);
  if (record.question !== undefined) putQuestion(view, row, record.question);
  if (record.exchange !== undefined) putExchange(view, row, record.exchange);
};

export type RecordWriter = {
  /** Writes the next row. `number` is the record's position, counted since the source was opened. */
  put(record: FlowRecord, number: number): void;
  /** Returns the rows that were written since the last call. */
  take(): RowBatch;
};

/** Rows are written into a reused buffer, and each batch is returned as a copy. */
export const recordWriter = (countMax: number): RecordWriter => {
  const vectors = new Float32Array(countMax * FEATURE_COUNT).fill(Number.NaN);
  const columns = new Uint8Array(countMax * FLOW.size);
  const view = new DataView(columns.buffer);
  let count = 0;
  return {
    put: (record, number) => {
      const isIp4 = isV4(record.addresses);
      putVector(vectors, count * FEATURE_COUNT, record, ipHeaderBytes(isIp4));
      putColumns(columns, view, count, record, vectors, isIp4);
      FLOW.set.originNumber(view, count, number);
      count += 1;
    },
    take: () => {
      const batch = copyRows({ count, vectors, columns }, batchCopy);
      vectors.fill(Number.NaN, 0, count * FEATURE_COUNT);
      columns.fill(0, 0, count * FLOW.size);
      count = 0;
      return batch;
    },
  };
};

/** `number` is the position of the first record, counted since the source was opened. */
export const rowsOf = (records: readonly FlowRecord[], number: number): RowBatch => {
  const writer = recordWriter(records.length);
  for (const [index, record] of records.entries()) writer.put(record, number + index);
  return writer.take();
};
