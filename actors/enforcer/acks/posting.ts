/** Publishes acknowledgements: each at least once, and those of one policy in order. */
import { TOPICS } from '#proto/wire/topics.ts';
import {
  answered,
  type Publisher,
  publish,
  publisher,
  unpublishedCount,
} from '#runtime/bus/publisher.ts';
import type { EnforcerConfig } from '../config.ts';
import type { Fx, Self, State } from '../state.ts';
import type { Ack, PostedAck } from './acks.ts';

export const ackPublisher = ({ acksOpenMax }: EnforcerConfig): Publisher<PostedAck> =>
  publisher({ topic: TOPICS.policyAcks, inFlightMax: acksOpenMax, inOrder: true });

export const postAcks = (state: State, acks: readonly Ack[], fx: Fx): void => {
  for (const { id, policyId, bytes } of acks) {
    publish(state.outbox, { id, key: policyId, value: bytes }, fx);
  }
  settle(state, fx);
};

const settle = (state: State, fx: Fx): void => {
  const waiting = unpublishedCount(state.outbox);
  fx.gauge('acks_waiting', waiting);
  if (state.draining && waiting === 0) fx.stop('normal');
};

export const published = (
  state: State,
  message: Extract<Self, { kind: 'published' }>,
  fx: Fx,
): void => {
  const attempt = answered(state.outbox, message, fx);
  if (attempt === undefined) return;
  const { outcome, record } = attempt;
  if (outcome === 'failed') {
    // Acknowledgements are on disk: a stop need not wait for a bus that does not answer.
    if (state.draining) fx.stop('normal');
    return;
  }
  if (outcome === 'published') {
    fx.emit('stage_acked', 1);
    fx.io('acked', { id: record.id });
  } else {
    // The acknowledgement stays on disk and is published again after the next start, when the bus may have been fixed.
    fx.log('error', 'the bus refuses an acknowledgement', { policy: record.key, outcome });
  }
  settle(state, fx);
};
