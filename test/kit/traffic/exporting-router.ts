/**
 * A router on a simulated clock. It exports finished connections as NetFlow v5 (or ulogd's IPFIX)
 * to telemetry's collector and the whole detection chain, without sockets or threads.
 */
import { readFileSync } from 'node:fs';
import { conversations } from '#actors/telemetry/exporters/conversations.ts';
import { decoder } from '#actors/telemetry/exporters/packets.ts';
import { recordWriter } from '#actors/telemetry/exporters/rows.ts';
import { BATCH_MAX, bytesOf } from '#proto/flow-batch.ts';
import { openChain, type Told } from '../../../bench/detection/chain.ts';
import { ROOT } from '../node/processes.ts';
import {
  data,
  type Field,
  type Flow5,
  packet5,
  packetIpfix,
  set,
  template,
} from './exporter-packets.ts';

const SECONDS = 1_700_000_000;
const WAIT_S = 20;
/** The most records that fit in a NetFlow v5 packet. */
const RECORDS_MAX = 30;
const TCP = 6;

export type Side = { readonly packets: number; readonly bytes: number; readonly flags?: number };
export type Passing = {
  /** When the connection ended, in seconds since the start of the run. */
  readonly at: number;
  readonly tookMs?: number;
  readonly from: string;
  readonly to: string;
  readonly ports: readonly [number, number];
  readonly protocol?: number;
  readonly there: Side;
  /** Undefined if there was no reply. */
  readonly back?: Side;
};

/** Which directions the router exports. `summed` adds both into one record, as ulogd does. */
export type Directions = 'both' | 'one' | 'summed';

/** The template of ulogd 2.0.8. */
const ULOGD: readonly Field[] = [8, 12, 86, 85, 150, 151, 7, 11, 4, 95].map((id) => [
  id,
  id === 4 ? 1 : id === 7 || id === 11 ? 2 : 4,
]);

/** Each connection is one record in whole seconds, with the sum of both directions. */
export const packetOfUlogd = (seconds: number, sequence: number, over: readonly Passing[]) => {
  const records = over.map(({ at, tookMs = 0, from, to, ports, protocol = TCP, there, back }) => [
    ...[from, to, there.packets + (back?.packets ?? 0), there.bytes + (back?.bytes ?? 0)],
    ...[Math.floor(SECONDS + at - tookMs / 1e3), Math.floor(SECONDS + at), ...ports, protocol, 0],
  ]);
  const sets = [set(2, template(256, ULOGD)), data(256, ULOGD, ...records)];
  return packetIpfix({ seconds, sequence }, ...sets);
};

/** One record per direction. The reply starts in the same millisecond, as on a LAN. */
const recordsOf = (passing: Passing, directions: Directions): readonly Flow5[] => {
  const { from, to, ports, there, back, protocol = TCP, tookMs = 0 } = passing;
  const lastMs = Math.round(passing.at * 1e3) + 100_000;
  const common = { protocol, uptimes: [lastMs - tookMs, lastMs] as const };
  const forth = { ...common, from, to, ports, ...there };
  if (back === undefined || directions !== 'both') return [forth];
  const [source, destination] = ports;
  return [{ ...common, from: to, to: from, ports: [destination, source], ...back }, forth];
};

/** Returns the detections published for this traffic. The sampling rate is 1 in `sampling`. */
export const detectedBy = async (
  traffic: readonly Passing[],
  directions: Directions,
  sampling = 0,
): Promise<readonly Told[]> => {
  const rules = readFileSync(`${ROOT}/config/rules.yaml`, 'utf8');
  const chain = await openChain({ rules, ml: false });
  const waiting = conversations(WAIT_S, 100_000);
  const faults: string[] = [];
  const decode = decoder({
    flow: (record, { exporter }) => {
      const fate = waiting.put(record, exporter);
      if (fate !== 'taken') faults.push(fate);
    },
    count: (name) => void (name === 'exporter_packets' || faults.push(name)),
    say: () => undefined,
  });
  const endS = Math.ceil(Math.max(...traffic.map(({ at }) => at))) + WAIT_S + 2;
  const rows = recordWriter(BATCH_MAX);
  let sequence = 0;
  let seq = 0;
  for (let second = 0; second <= endS; second++) {
    const over = traffic.filter(({ at }) => Math.floor(at) === second - 1);
    const records = over.flatMap((passing) => recordsOf(passing, directions));
    const head = { seconds: SECONDS + second, uptimeMs: 100_000 + second * 1e3 };
    const nowUs = head.seconds * 1e6;
    for (let k = 0; k < records.length; k += RECORDS_MAX) {
      const some = records.slice(k, k + RECORDS_MAX);
      const packet =
        directions === 'summed'
          ? packetOfUlogd(head.seconds, sequence, over.slice(k, k + RECORDS_MAX))
          : packet5({ ...head, sequence }, some, sampling);
      decode(packet, { address: '192.0.2.1', port: 5_000 }, nowUs);
      sequence += some.length;
    }
    const end = second === endS;
    for (let isFull = true; isFull; ) {
      waiting.take(nowUs, BATCH_MAX, (record) => rows.put(record, 1));
      const { count, vectors, columns } = rows.take();
      isFull = count === BATCH_MAX;
      seq += 1;
      const flags = { flush: end && !isFull, end: end && !isFull };
      const batch = {
        epoch: 1,
        seq,
        count,
        capture: 'netflow',
        vectors: bytesOf(vectors),
        columns,
      };
      await chain.push({ kind: 'rows', ...batch, ...flags }, nowUs);
    }
  }
  await chain.close();
  if (faults.length > 0) throw new Error(faults.join(', '));
  return chain.told;
};
