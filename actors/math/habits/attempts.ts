/** Whether the source of a TCP flow really initiated it. The first host that a sensor sees is not always the client. */
import { F, FEATURE_COUNT, FLOW, flowCloseReason, flowHandshake } from '#proto/flow-batch.ts';

const { get } = FLOW;

/**
 * A probe without a SYN is an empty segment that gets a reset or no response. SYN-ACKs and resets are responses, so a flood's victim
 * makes no attempts. A connection that was opened before the sensor started is not an attempt either.
 */
export const isAttempt = (view: DataView, row: number, vectors: Float32Array): boolean => {
  const first = row * FEATURE_COUNT;
  const isAnswered = get.packets(view, row) > get.forwardPackets(view, row);
  if (flowHandshake(view, row) !== 'none') {
    if (flowCloseReason(view, row) !== 'row') return true;
    if (get.forwardPackets(view, row) === 0) return false;
    // An exporter or a table may report a SYN-ACK separately from its SYN, as a flow that the server initiated.
    return isAnswered || !(vectors[first + F.ack_flag_cnt]! > 0);
  }
  if (vectors[first + F.syn_flag_cnt]! > 0 || get.payloadBytes(view, row) > 0) return false;
  const isReset = vectors[first + F.rst_flag_cnt]! > 0;
  return isAnswered === isReset;
};

/** A SYN, the end of the handshake, and data or the end of the connection. */
const SESSION_PACKETS_MIN = 3;

/** Whether the client has acknowledged responses that were not captured. It has then reached its server, unless it only pretends to. */
export const goesOnUnheard = (view: DataView, row: number, vectors: Float32Array): boolean =>
  flowHandshake(view, row) === 'syn' &&
  flowCloseReason(view, row) !== 'row' &&
  get.forwardPackets(view, row) === get.packets(view, row) &&
  get.packets(view, row) >= SESSION_PACKETS_MIN &&
  vectors[row * FEATURE_COUNT + F.ack_flag_cnt]! > 0;
