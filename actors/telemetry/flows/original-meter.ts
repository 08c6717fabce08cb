/**
 * Recognises connections in the rows of the original CICFlowMeter. It counts no flag twice, so its flags show no handshake, and it
 * takes the padding of short Ethernet frames for payload.
 */
import { PADDING_BYTES } from '#proto/features.ts';
import { F } from '#proto/flow-batch.ts';
import { TCP } from '#proto/ip.ts';

/** A segment of this size may be full, so that the next one continues the same message. */
const FULL_BYTES_MIN = 1_200;

/** The meter counts a forward PSH only in the first packet, where it means that the flow began in midstream. */
const isAnsweredStart = (v: Float32Array): boolean =>
  v[F.protocol] === TCP &&
  v[F.syn_flag_cnt] === 1 &&
  v[F.ack_flag_cnt]! <= 1 &&
  v[F.fwd_psh_flags] === 0 &&
  v[F.tot_fwd_pkts]! > 2 &&
  v[F.tot_bwd_pkts]! > 1;

/** The client of a long poll, or of a server that hangs, sends its headers and perhaps a body, and waits. */
const PIECES_MIN = 3;

const sendsInPieces = (v: Float32Array): boolean => {
  const [largest, others] = [v[F.fwd_pkt_len_max]!, v[F.fwd_act_data_pkts]! - 1];
  const restBytes = v[F.totlen_fwd_pkts]! - largest;
  // Padding inflates the client's count, but the server acknowledges the SYN and each slow piece.
  const pieces = Math.min(others + 1, v[F.tot_bwd_pkts]! - 1);
  return largest < FULL_BYTES_MIN && pieces >= PIECES_MIN && restBytes > PADDING_BYTES * others;
};

/** A keep-alive is padded, or repeats one byte (RFC 9293, 3.8.4). */
const KEEP_ALIVE_BYTES = 1;

/**
 * Whether all of the client's segments but two have the size of a keep-alive. The deviation gives the sum of the squared sizes, which
 * is smaller if the same bytes are spread over more pieces.
 */
const isKeptAlive = (v: Float32Array): boolean => {
  const [packets, bytes] = [v[F.tot_fwd_pkts]!, v[F.totlen_fwd_pkts]!];
  const [largest, others] = [v[F.fwd_pkt_len_max]!, v[F.fwd_act_data_pkts]! - 2];
  const squares = v[F.fwd_pkt_len_std]! ** 2 * (packets - 1) + bytes ** 2 / packets;
  return [PADDING_BYTES, KEEP_ALIVE_BYTES].some((size) => {
    const second = bytes - largest - others * size;
    return Math.abs(largest ** 2 + second ** 2 + others * size ** 2 - squares) < 1;
  });
};

/** This is long enough for a handshake and a lost segment. */
const AT_ONCE_US = 2e6;

/** A client that pauses only once has sent its request at once, in however many segments. */
const pausesOnce = (v: Float32Array): boolean => v[F.fwd_iat_tot]! - v[F.fwd_iat_max]! < AT_ONCE_US;

/**
 * Returns whether the sizes of such a row show a connection. If its server sent only padding, that is taken out of the total, so that
 * the rule for slow requests sees no response.
 */
export const presumeConnection = (v: Float32Array): boolean => {
  if (!isAnsweredStart(v) || v[F.fwd_pkt_len_max]! <= PADDING_BYTES) return false;
  if (v[F.bwd_pkt_len_max]! > PADDING_BYTES) return true;
  const isSilent = v[F.totlen_bwd_pkts] === 0 || v[F.bwd_pkt_len_max] === PADDING_BYTES;
  if (!isSilent || !sendsInPieces(v) || pausesOnce(v) || isKeptAlive(v)) return false;
  v[F.totlen_bwd_pkts] = 0;
  return true;
};
