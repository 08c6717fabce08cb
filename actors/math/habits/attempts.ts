/** Whether the source of a TCP flow has asked for anything. The first host that a sensor hears is not always the one that began. */
import { F, FEATURE_COUNT, FLOW, flowHandshake } from '#proto/flow-batch.ts';

const { get } = FLOW;

/**
 * Without a SYN of its own, a host probes by a segment that is empty, and is reset or hears nothing. A SYN-ACK and a reset are
 * answers, whoever has caused them: so the victim of a flood tries nothing. Nor does a connection that is older than the sensor.
 */
export const isAttempt = (view: DataView, row: number, vectors: Float32Array): boolean => {
  if (flowHandshake(view, row) !== 'none') return true;
  const first = row * FEATURE_COUNT;
  if (vectors[first + F.syn_flag_cnt]! > 0 || get.payloadBytes(view, row) > 0) return false;
  const isAnswered = get.packets(view, row) > get.forwardPackets(view, row);
  const isReset = vectors[first + F.rst_flag_cnt]! > 0;
  return isAnswered === isReset;
};
