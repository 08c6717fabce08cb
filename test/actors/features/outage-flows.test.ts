/** A proxy ends slow requests with a failure too, so only a prompt one marks a flow as caused by an outage. */
import { expect, test } from 'vitest';
import { heedOutage } from '#actors/features/meter/outages.ts';
import { S } from '#actors/features/meter/state.ts';
import { CONTEXT } from '#proto/context.ts';
import { PACKET, PACKET_MARK, recordsOf, SPEECH } from '#proto/flow-batch.ts';

test.each([
  ['at once', true, 5_000, 0],
  ['after a minute', false, 60e6, 0],
  ['after a stall', false, 5_000, CONTEXT.stalled],
])('a failure that comes %s may be an outage: %s', (_, expected, pauseUs, context) => {
  const packet = recordsOf(new Uint8Array(PACKET.size));
  PACKET.set.speech(packet, 0, SPEECH.webAnswer);
  PACKET.set.marks(packet, 0, PACKET_MARK.failure);
  const flow = new Float64Array(S.context + 1);
  flow[S.context] = context;
  heedOutage(flow, 0, packet, 0, false, 200, pauseUs);
  expect((flow[S.context]! & CONTEXT.outage) !== 0).toBe(expected);
});
