/**
 * Corrects the rows of the Python package cicflowmeter. Under CICFlowMeter's column names it writes the sizes of whole frames instead
 * of payloads, so a connection without data would look like a login. Version 0.5 also counts the first packet of each flow twice.
 * Only the totals are corrected. The statistics of single packets stay as they are, and make `ml` abstain.
 */
import { F } from '#proto/flow-batch.ts';
import { TCP, UDP } from '#proto/ip.ts';
import type { Unit } from './units.ts';

/** The package writes the size of the IP header where CICFlowMeter has that of TCP or UDP. */
const IP_HEADER_BYTES = 20;
/** Ethernet frames without payload: of UDP, of TCP, the same padded or with timestamps, and the largest usual SYN in a cooked capture. */
const BARE = { udp: 42, tcp: 54, padded: 60, stamped: 66, syn: 84 } as const;
/** What the options of a SYN usually add to those of later segments. */
const SYN_OPTION_BYTES = 8;

const FORWARD = {
  packets: F.tot_fwd_pkts,
  bytes: F.totlen_fwd_pkts,
  min: F.fwd_pkt_len_min,
  max: F.fwd_pkt_len_max,
};
const BACKWARD = {
  packets: F.tot_bwd_pkts,
  bytes: F.totlen_bwd_pkts,
  min: F.bwd_pkt_len_min,
  max: F.bwd_pkt_len_max,
};

/** For a Linux cooked capture, the package writes this EtherType as the protocol. */
export const IPV4_ETHERTYPE = 0x0800;

/** A TCP row shows it if even its packets without data have a size. Other rows show only the package's headers and its unit. */
const hasFrameSizes = (v: Float32Array, unit: Unit): boolean => {
  const [packets, smallest] = [v[F.tot_fwd_pkts]!, v[F.fwd_pkt_len_min]!];
  if (smallest < BARE.udp || v[F.fwd_header_len] !== IP_HEADER_BYTES * packets) return false;
  if (v[F.protocol] === UDP) return unit.us === 1e6;
  // CICFlowMeter leaves the first packet out of those with data.
  const hasBare = packets - v[F.fwd_act_data_pkts]! > 1;
  return v[F.protocol] === TCP && smallest >= BARE.tcp && (hasBare || v[F.syn_flag_cnt]! > 1);
};

/** This is an estimate, because a row does not show the size of the TCP options. */
const payloadOf = (v: Float32Array, side: typeof FORWARD): number => {
  const isTcp = v[F.protocol] === TCP;
  // A command of FTP is no larger than a SYN, so small frames count as empty only if there is no other sign of data.
  const isSilent = v[F.psh_flag_cnt] === 0 || (side === FORWARD && v[F.fwd_act_data_pkts] === 0);
  if (isTcp && isSilent && v[side.max]! <= BARE.syn) return 0;
  const overhead = isTcp ? Math.min(v[side.min]!, BARE.stamped) : BARE.udp;
  const synAcks = Math.min(1, v[F.syn_flag_cnt]!, v[F.tot_bwd_pkts]!);
  const syns = side === FORWARD ? v[F.syn_flag_cnt]! - synAcks : synAcks;
  // Options and data take the place of the padding. About half of the pushed segments are of each side.
  const unpadded = overhead === BARE.padded ? syns + Math.floor(v[F.psh_flag_cnt]! / 2) : 0;
  const headers = v[side.packets]! * overhead - unpadded * (BARE.padded - BARE.tcp);
  return Math.max(0, v[side.bytes]! - headers - syns * SYN_OPTION_BYTES);
};

const dropRepeatedFirst = (v: Float32Array): void => {
  const packets = v[F.tot_fwd_pkts]!;
  if (packets < 2 || v[F.flow_iat_min] !== 0 || v[F.fwd_iat_min] !== 0) return;
  v[F.tot_fwd_pkts] = packets - 1;
  v[F.fwd_header_len]! -= IP_HEADER_BYTES;
  if (v[F.syn_flag_cnt]! > 1) v[F.syn_flag_cnt]! -= 1;
  else v[F.totlen_fwd_pkts] = Math.round((v[F.totlen_fwd_pkts]! * (packets - 1)) / packets);
};

/** Leaves the row of any other program as it is. */
export const correctPythonPort = (vector: Float32Array, unit: Unit): void => {
  if (!hasFrameSizes(vector, unit)) return;
  for (const side of [FORWARD, BACKWARD]) vector[side.bytes] = payloadOf(vector, side);
  // Versions that write microseconds repeat no packet. A table without durations does not show its unit.
  if (unit.us === 1e6 || !unit.isTold) dropRepeatedFirst(vector);
};
