/** Before it reads on, a restarted consumer makes sure that its own offsets belong to the topic that the bus has now. */
import type { Answered, Effects, IoCommands, Resume } from '../actor.ts';
import type { Recognition } from './last-read.ts';
import { BEGINNING, bus } from './protocol.ts';
import type { Bookmark } from './read-marks.ts';
import type { Subscription } from './subscription.ts';

type Message = { readonly kind: string };
export type Recognized = Answered<typeof bus, 'recognize'>;

/** Longer than the Kafka driver waits for a broker, so that one that is down does not hide the answers of the others. */
const DEADLINE_MS = 5000;
export const RECOGNIZE_RETRY_MS = 500;

/** Until the bus has confirmed the offsets, the subscription stands at the beginning, so that nothing counts as read. */
export const resumeAt = (sub: Subscription, { positions, lastRead }: Bookmark): void => {
  const isTrusted = lastRead.length === 0;
  sub.positions = isTrusted ? positions : [BEGINNING];
  sub.unconfirmed = isTrusted ? undefined : { positions, lastRead };
};

/** Takes the place of `poll` while `sub.unconfirmed` is set. Does nothing while a question is open. */
export const askWhetherSame = <
  Self extends Message,
  Io extends IoCommands,
  const R extends Message,
>(
  sub: Subscription,
  fx: Effects<Self, Io>,
  resume: Resume<Self, R, Recognized>,
): void => {
  if (sub.polling || sub.unconfirmed === undefined) return;
  sub.polling = true;
  const { topic, unconfirmed } = sub;
  fx.ask(bus, { kind: 'recognize', topic, lasts: unconfirmed.lastRead }, resume, DEADLINE_MS);
};

/** A bus on a node of an older release does not know the question. The offsets are then trusted, or the consumer would never read. */
const outcomeOf = (result: Recognized): Recognition => {
  if (result.ok) return result.value.outcome;
  return result.error === 'no-such-actor' ? 'same' : 'unavailable';
};

/**
 * After `unavailable`, the consumer must ask again. After `other`, it must rewind its stored bookmark: a partition that is still
 * empty would otherwise keep its old offset, and the next start would begin anew as well.
 */
export const onRecognized = (
  sub: Subscription,
  result: Recognized,
  fx: Pick<Effects<Message>, 'log'>,
): Recognition => {
  sub.polling = false;
  const outcome = outcomeOf(result);
  if (outcome === 'same') sub.positions = sub.unconfirmed?.positions ?? sub.positions;
  if (outcome !== 'unavailable') sub.unconfirmed = undefined;
  if (outcome === 'other') {
    const text = 'the topic is not the one that was read before: it is read from its beginning';
    fx.log('warn', text, { topic: sub.topic });
  }
  return outcome;
};
