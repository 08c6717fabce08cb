/**
 * At a stop, the actor reads what is on the bus and sends what has gathered. Otherwise a run that ends with its capture would report
 * nothing, and the last alerts of a node would wait for its next start.
 */
import type { Answered } from '#runtime/actor.ts';
import { bus } from '#runtime/bus/protocol.ts';
import { type Fx, HEARD, type HeardTopic, type State, type Stopping } from './state.ts';

/** A backlog or a silent bus must leave time for sending. */
const READ_MS = 1000;
/** A shutdown has five seconds for sources and flows together. */
const STOP_MS = 3000;

export const beginStop = (state: State, fx: Fx): void => {
  state.stopping = { ends: {}, hasRead: false };
  for (const topic of HEARD) {
    const { topic: name, group } = state.reading.subs[topic];
    fx.ask(bus, { kind: 'ends', topic: name, group }, { kind: 'last-ends', topic }, READ_MS);
  }
  fx.after(READ_MS, { kind: 'stop-reading' });
  fx.after(STOP_MS, { kind: 'stop' });
};

export const noteEnds = (
  { ends }: Stopping,
  topic: HeardTopic,
  result: Answered<typeof bus, 'ends'>,
): void => {
  ends[topic] = result.ok ? result.value.ends : [];
};

/** A channel whose receiver has failed is not waited for. */
export const hasSentAll = ({ reading, lines }: State): boolean =>
  !reading.saving && Object.values(lines).every(({ sending }) => sending === '');

export const stop = ({ kept }: State, fx: Fx): void => {
  const messages = kept.queue.size;
  if (messages > 0) fx.log('warn', 'unsent messages wait for the next start', { messages });
  fx.stop('normal');
};
