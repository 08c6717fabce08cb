/** Lets an actor finish its work before it is stopped. */
import type { Host } from '../mailbox/host.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import type { Shell } from './shell.ts';

/** Prevents a second drain of an actor that is already being stopped when the system shuts down. */
const draining = new WeakSet<Mailbox>();

export const isDraining = (mailbox: Mailbox): boolean => draining.has(mailbox);

/** With the default `shutdownMs`, this gives a minute. */
const SELF_STOP_FACTOR = 12;
const SELF_STOP_LEAST_MS = 1000;

/**
 * How long the io of an actor that has stopped itself may take to close. The main thread keeps the time for an actor that drains. For
 * any other, the limit only has to end a closing that hangs. Giving up on a slow one would cut off its writes, or open its successor
 * beside it.
 */
export const closeLimitMs = (mailbox: Mailbox, closeMs: number): number | undefined =>
  isDraining(mailbox) ? undefined : Math.max(SELF_STOP_LEAST_MS, SELF_STOP_FACTOR * closeMs);

/** Returns true if the actor will stop by itself. */
export const beginDrain = (mailbox: Mailbox, shell: Shell, host: Host): boolean => {
  const { drain } = mailbox.actor.core;
  if (drain === undefined || mailbox.rest !== 'awake') return false;
  mailbox.suspended = false;
  // An actor that has stopped itself is only waiting for room for its last messages.
  if (draining.has(mailbox) || mailbox.ending !== undefined) return true;
  draining.add(mailbox);
  // Drain after this call has been answered, so that the caller can attribute the actor's end to the drain.
  setImmediate(() => {
    if (mailbox.closed || mailbox.ending !== undefined) return;
    try {
      shell.enter(mailbox, 'drain', () => drain(mailbox.state, mailbox.fx, mailbox.atMs));
    } catch (error) {
      host.crash(mailbox, 'drain', error);
    }
  });
  return true;
};
