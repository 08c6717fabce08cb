/** Whether the source of a TCP flow really initiated it. The first host that a sensor sees is not always the client. */
import { F, FEATURE_COUNT, FLOW, FLOW_MARK, flowHandshake } from '#proto/flow-batch.ts';

const { get } = FLOW;

/**
 * Without a SYN of its own, a host probes by a segment that is empty, and is reset or hears nothing. A SYN-ACK and a reset are
 * answers, whoever has caused them: so the victim of a flood tries nothing. Nor does a connection that is older than the sensor.
 */
export const isAttempt = (view: DataView, row: number, vectors: Float32Array): boolean => {
  const first = row * FEATURE_COUNT;
  const isAnswered = get.packets(view, row) > get.forwardPackets(view, row);
  if (flowHandshake(view, row) !== 'none') {
    // An exporter may tell a SYN-ACK apart from the SYN that caused it, as a flow that the server has begun.
    const isExported = (get.marks(view, row) & FLOW_MARK.exported) !== 0;
    return isAnswered || !isExported || !(vectors[first + F.ack_flag_cnt]! > 0);
  }
  if (vectors[first + F.syn_flag_cnt]! > 0 || get.payloadBytes(view, row) > 0) return false;
  const isReset = vectors[first + F.rst_flag_cnt]! > 0;
  return isAnswered === isReset;
};
