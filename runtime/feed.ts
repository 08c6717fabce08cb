/** Reads a stream into an actor with backpressure. It is no method of `IoPort`, because programs build such ports in their tests. */
import type { IoPort } from './actor.ts';
import type { Message } from './mailbox/message.ts';

/** The symbol is registered, because an actor may load another copy of this module than its thread. */
export const FEED = Symbol.for('cybermesh.feed');

export type Source<T> = AsyncIterable<T> | Iterable<T>;
export type Feeding = {
  readonly [FEED]?: <T>(source: Source<T>, messageOf: (item: T) => Message) => Promise<boolean>;
};

/**
 * Delivers a message for each item, reading only as fast as the actor handles them. Resolves to true when all are handled, and to
 * false if this incarnation ends first. A port that a test has built gets the messages through its `deliver`.
 */
export const feed = async <Self extends Message, T>(
  port: IoPort<Self>,
  source: Source<T>,
  messageOf: (item: T) => NoInfer<Self>,
): Promise<boolean> => {
  const paced = (port as Feeding)[FEED];
  if (paced !== undefined) return paced(source, messageOf);
  for await (const item of source) if (!port.deliver(messageOf(item))) return false;
  return true;
};
