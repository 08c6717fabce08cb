/** Before it reads on, a restarted agent makes sure that its offsets belong to the topic that the bus has now. */
import type { Answered } from '#runtime/actor.ts';
import type { Recognition } from '#runtime/bus/last-read.ts';
import { BEGINNING, bus } from '#runtime/bus/protocol.ts';
import type { Fx, State } from '../state.ts';

/** Longer than the Kafka driver waits for a broker, so that one that is down does not hide the answers of the others. */
const DEADLINE_MS = 5000;
const RETRY_MS = 500;

export const askWhetherSameTopic = ({ updates, unconfirmed }: State, fx: Fx): void => {
  const question = { kind: 'recognize', topic: updates.topic, lasts: unconfirmed } as const;
  fx.ask(bus, question, { kind: 'recognized' }, DEADLINE_MS);
};

/** A bus on a node of an older release does not know the question. The offsets are then trusted, or the agent would never read. */
const outcomeOf = (result: Answered<typeof bus, 'recognize'>): Recognition => {
  if (result.ok) return result.value.outcome;
  return result.error === 'no-such-actor' ? 'same' : 'unavailable';
};

export const recognized = (
  state: State,
  result: Answered<typeof bus, 'recognize'>,
  fx: Fx,
): void => {
  const outcome = outcomeOf(result);
  if (outcome === 'unavailable') return fx.after(RETRY_MS, { kind: 'resume' }, 'resume');
  state.unconfirmed = [];
  if (outcome === 'same') return;
  const { topic } = state.updates;
  fx.log(
    'warn',
    'the topic is not the one that this agent read before: it is read from its beginning',
    { topic },
  );
  state.updates.positions = [BEGINNING];
  // Otherwise a partition that is still empty would keep its old offset, and the next start would begin anew as well.
  fx.io('rewind', null);
};
