/** Reads a stream into an actor with backpressure. It is no method of `IoPort`, because programs build such ports in their tests. */
import type { IoPort } from './actor.ts';
import type { Message } from './mailbox/message.ts';

/** The symbol is registered, because an actor may load another copy of this module than its thread. */
export const FEED = Symbol.for('cybermesh.feed');

export type Source<T> = AsyncIterable<T> | Iterable<T>;
export type Feeding = {
  readonly [FEED]?: <T>(
    source: Source<T>,
    messageOf: (item: T) => Message,
    signal?: AbortSignal,
  ) => Promise<boolean>;
};

/**
 * Delivers a message for each item, reading only as fast as the actor handles them. Resolves to true when all are handled, and to
 * false if the signal aborts or this incarnation ends first. A port that a test has built gets the messages through its `deliver`.
 */
export const feed = async <Self extends Message, T, const Item extends Self>(
  port: IoPort<Self>,
  source: Source<T>,
  messageOf: (item: T) => Item,
  { signal }: { readonly signal?: AbortSignal } = {},
): Promise<boolean> => {
  const paced = (port as Feeding)[FEED];
  if (paced !== undefined) return paced(source, messageOf, signal);
  for await (const item of source)
    if (signal?.aborted || !port.deliver(messageOf(item))) return false;
  return true;
};
