/**
 * ulogd exports the connections that Linux tracks. A record names its initiator, has no flags, and counts the packets and bytes of
 * both directions together. It is read as the initiator's direction, because nothing says how the sum divides.
 */

import { TCP } from '#proto/ip.ts';
import { ipHeaderBytes, TCP_HEADER_BYTES } from './headers.ts';
import type { FlowRecord } from './record.ts';

/** The only template of ulogd, which identifies it. */
const ELEMENTS = [8, 12, 86, 85, 150, 151, 7, 11, 4, 95];

export const isOfUlogd = (ids: readonly number[]): boolean =>
  ids.length === ELEMENTS.length && ELEMENTS.every((id, at) => ids[at] === id);

export const ULOGD =
  'an exporter is ulogd, which adds both directions together and exports no TCP flags, so less is found. ' +
  'Set send_template="always", and accept_src_filter=0.0.0.0/1,128.0.0.0/1,::1/128, or it exports IPv6 connections under wrong IPv4 addresses';

/**
 * The maximum TCP bytes of a connection attempt, by packet count. Two packets are a SYN and its response, with at most the options of
 * Linux. Three add a reset and have only the MSS option: health checks end the same way, but send more options.
 */
const ATTEMPT_BYTES_MAX: ReadonlyMap<number, number> = new Map([
  [2, 80],
  [3, 72],
]);

/** Reduces a failed attempt to its SYN. With the response included, its size would look like mid-connection traffic. */
export const withoutAnswer = (record: FlowRecord): FlowRecord => {
  const { packets, bytes } = record.forward;
  const headerBytes = ipHeaderBytes(true);
  const bytesMax = ATTEMPT_BYTES_MAX.get(packets);
  if (record.protocol !== TCP || bytesMax === undefined) return record;
  if (bytes - packets * headerBytes > bytesMax || bytes % 4 !== 0) return record;
  const syn = { packets: 1, bytes: headerBytes + TCP_HEADER_BYTES.least, flags: undefined };
  return { ...record, forward: syn };
};
