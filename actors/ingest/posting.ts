/**
 * Publishes dead letters and reports for feedback. A record is finished when the bus has taken its
 * dead letter.
 */
import { EMPTY } from '#proto/bytes.ts';
import { TRUNCATED_HEADER } from '#proto/wire/topics.ts';
import { answered, type Publisher, publish, publishAgain } from '#runtime/bus/publisher.ts';
import { finish } from './admission.ts';
import type { Fx, Post, Self, State } from './state.ts';

const publisherOf = ({ letters, reports }: State, topic: string): Publisher<Post> =>
  topic === reports.topic ? reports : letters;

export const published = (
  state: State,
  message: Extract<Self, { kind: 'published' }>,
  fx: Fx,
): void => {
  const { topic } = message;
  const from = publisherOf(state, topic);
  const attempt = answered(from, message, fx);
  if (attempt === undefined || attempt.outcome === 'failed') return;
  const { record, outcome } = attempt;
  if (outcome === 'too-large' && record.settles !== null && record.value.length > 0) {
    // With its headers the dead letter became too long for the bus. They name the position of the
    // original record.
    const headers = { ...record.headers, [TRUNCATED_HEADER]: 'true' };
    return publish(from, { ...record, value: EMPTY, headers }, fx);
  }
  if (outcome !== 'published')
    fx.log('error', 'the bus has rejected a record permanently', { topic, outcome });
  if (record.settles !== null) finish(state, record.settles);
};

export const again = (
  state: State,
  message: Extract<Self, { kind: 'publishAgain' }>,
  fx: Fx,
): void => publishAgain(publisherOf(state, message.topic), message, fx);
