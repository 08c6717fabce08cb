/** Lets an actor finish its work before it is stopped. */
import type { Host } from '../mailbox/host.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import type { Shell } from './shell.ts';

/** One that is being stopped when the system stops is asked twice. */
const draining = new WeakSet<Mailbox>();

/** True when it will end by itself. */
export const beginDrain = (mailbox: Mailbox, shell: Shell, host: Host): boolean => {
  const { drain } = mailbox.actor.core;
  if (drain === undefined || mailbox.rest !== 'awake') return false;
  mailbox.suspended = false;
  // One that has stopped itself only waits until its last messages have found room.
  if (draining.has(mailbox) || mailbox.ending !== undefined) return true;
  draining.add(mailbox);
  // After the answer to this call, so that the caller knows what the end means.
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
