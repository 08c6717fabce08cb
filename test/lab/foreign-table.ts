/**
 * Builds a flow table as the original CICFlowMeter would, with the bugs that Engelen, Rimmer and
 * Joosen found (IEEE SPW 2021): Ethernet padding counts as payload; the first FIN ends a flow, so
 * the rest becomes a new flow; the first packet counts twice in the lengths; flag counts stop at 1;
 * ratios are rounded down. By default timestamps have no seconds, as in the published tables.
 */
import { crc32 } from 'node:zlib';
import { config } from '#actors/features/config.ts';
import { createMeter, type FlowBatch } from '#actors/features/meter/meter.ts';
import { captureReader } from '#actors/telemetry/capture/reader.ts';
import { tableSteps } from '#actors/telemetry/flows/file-reading.ts';
import type { Reporter, Step } from '#actors/telemetry/step.ts';
import {
  BATCH_MAX,
  CLOSE_REASONS,
  F,
  FEATURE_NAMES,
  FLOW,
  PACKET,
  recordsOf,
  TCP_FLAG,
  vectorAt,
} from '#proto/flow-batch.ts';
import { formatIp } from '#proto/ip.ts';
import { captureOf, connectionKey, endOf, type LabPacket, TCP } from './packet.ts';

const MINUTE_US = 60e6;

const keyOf = ({ from, to, fromPort = 0, toPort = 0, protocol }: LabPacket): string =>
  connectionKey(protocol, endOf(from, fromPort), endOf(to, toPort));

/** Frames have at least 60 bytes: six more than the headers of a segment without options and payload. */
const PADDING_BYTES = 6;

const padded = (packet: LabPacket): LabPacket => {
  const isBare = packet.protocol === TCP && (packet.payload ?? 0) === 0;
  const isSyn = ((packet.flags ?? 0) & TCP_FLAG.syn) !== 0;
  return isBare && !isSyn ? { ...packet, payload: PADDING_BYTES } : packet;
};

/** Pairs each packet with the index of its flow within the connection. Every FIN ends a flow. */
const splitAtFin = (packets: readonly LabPacket[]): (readonly [LabPacket, number])[] => {
  const ended = new Map<string, number>();
  return packets
    .toSorted((a, b) => a.timeUs - b.timeUs)
    .map((packet) => {
      const key = keyOf(packet);
      const part = ended.get(key) ?? 0;
      const ends = packet.protocol === TCP && ((packet.flags ?? 0) & TCP_FLAG.fin) !== 0;
      if (ends) ended.set(key, part + 1);
      return [padded(packet), part] as const;
    });
};

const FLAG_COUNTS = [
  F.fin_flag_cnt,
  F.syn_flag_cnt,
  F.rst_flag_cnt,
  F.psh_flag_cnt,
  F.ack_flag_cnt,
];

/** CICFlowMeter counts PSH and URG only in a flow's first packet, a SYN, which has neither. */
const FIRST_ONLY = [F.fwd_psh_flags, F.bwd_psh_flags, F.fwd_urg_flags, F.bwd_urg_flags];

const distort = (
  batch: FlowBatch,
  firstBytes: ReadonlyMap<string, number>,
  tickUs: number,
): FlowBatch => {
  const view = recordsOf(batch.columns);
  for (let row = 0; row < batch.count; row += 1) {
    const vector = vectorAt(batch.vectors, row);
    const at = (index: number): number => vector[index] ?? 0;
    const packets = at(F.tot_fwd_pkts) + at(F.tot_bwd_pkts);
    const bytes = at(F.totlen_fwd_pkts) + at(F.totlen_bwd_pkts);
    const first = firstBytes.get(`${FLOW.get.firstUs(view, row)}`) ?? 0;
    vector[F.pkt_len_mean] = (bytes + first) / (packets + 1);
    vector[F.pkt_size_avg] = (bytes + first) / packets;
    vector[F.down_up_ratio] = Math.floor(at(F.down_up_ratio));
    for (const flag of FIRST_ONLY) vector[flag] = 0;
    for (const flag of FLAG_COUNTS) vector[flag] = Math.min(1, at(flag));
    const firstUs = FLOW.get.firstUs(view, row);
    FLOW.set.firstUs(view, row, firstUs - (firstUs % tickUs));
    FLOW.set.handshake(view, row, at(F.syn_flag_cnt) > 0 ? 1 : 0);
    FLOW.set.closeReason(view, row, CLOSE_REASONS.indexOf('row'));
  }
  return batch;
};

/** Returns batches of rows in the format of the flow table reader. Times are rounded down to `tickUs`. */
export const foreignTable = (
  packets: readonly LabPacket[],
  tickUs = MINUTE_US,
): readonly FlowBatch[] => {
  const meter = createMeter(config.parse({ flowsMax: 1 << 18 }));
  const batches: FlowBatch[] = [];
  const parts = Map.groupBy(splitAtFin(packets), ([, part]) => part);
  const firstBytes = new Map<string, number>();
  const seen = new Set<string>();
  for (const [part, own] of parts) {
    for (const [packet] of own) {
      const key = `${part} ${keyOf(packet)}`;
      if (!seen.has(key)) firstBytes.set(`${packet.timeUs}`, packet.payload ?? 0);
      seen.add(key);
    }
    const reader = captureReader(0, BATCH_MAX);
    const read = reader.push(captureOf(own.map(([packet]) => packet)));
    const { batch } = reader.end();
    for (const { bytes, count } of batch === undefined ? read : [...read, batch]) {
      const view = recordsOf(bytes.subarray(0, count * PACKET.size));
      for (let row = 0; row < count; row += 1) meter.packet(view, row);
    }
    meter.flush();
    batches.push(...meter.take(true));
  }
  return batches.map((batch) => distort(batch, firstBytes, tickUs));
};

/** With `hashed`, only flows with a FIN are written as they end. The rest follow in no order, as when CICFlowMeter empties its table. */
export const ROW_ORDERS = ['ended', 'hashed'] as const;
export type RowOrder = (typeof ROW_ORDERS)[number];

/** The rows as the text of a file. */
export const textOf = (batches: readonly FlowBatch[], order: RowOrder): string => {
  const rows = batches.flatMap(({ count, vectors, columns }) =>
    Array.from({ length: count }, (_, row) => {
      const [view, vector] = [recordsOf(columns), vectorAt(vectors, row)];
      const ends = [FLOW.address.source(view, row), FLOW.address.destination(view, row)];
      const line = `${ends.map(formatIp)},${FLOW.get.firstUs(view, row) / 1e6},${vector}\n`;
      const hasEnded = vector[F.fin_flag_cnt]! > 0;
      return { line, place: hasEnded ? FLOW.get.lastUs(view, row) : 2 ** 52 + crc32(line) };
    }),
  );
  if (order === 'hashed') rows.sort((a, b) => a.place - b.place);
  return `src_ip,dst_ip,timestamp,${FEATURE_NAMES}\n${rows.map(({ line }) => line).join('')}`;
};

/** Reads the text of a table as the product reads a file, or a pipe. */
export const stepsOfText = (
  text: string,
  isPipe = false,
  log: Reporter['log'] = () => undefined,
): AsyncIterable<Step> => {
  const file = { name: 'lab.csv', path: 'lab.csv', bytes: text.length, modifiedMs: 0, isPipe };
  const chunks = async function* (): AsyncGenerator<Uint8Array, void, void> {
    yield Buffer.from(text);
  };
  const none = (): undefined => undefined;
  const opened = { chunks, fault: none, error: none, close: none };
  return tableSteps(file, opened, 0, BATCH_MAX, [], undefined, { emit: none, log });
};
