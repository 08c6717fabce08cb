/** Decides whether an actor can go on, before its thread parks. */
import { awaitRoom } from '#native/lanes/choking.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';

/** An actor that waits for room registers its thread here, to be woken when there is some. */
export const isReady = (mailbox: Mailbox): boolean => {
  if (mailbox.rest !== 'awake') return mailbox.wakes();
  if (mailbox.deliveries.pending > 0 && mailbox.deliveries.wants()) return true;
  const waits = mailbox.held.first();
  if (waits !== undefined) {
    return awaitRoom(waits, mailbox.held.answers) || mailbox.evacuation.possible();
  }
  if (mailbox.suspended) return false;
  if (mailbox.asking.waiting > 0 && mailbox.asking.wants()) return true;
  if (mailbox.local.length > 0 || mailbox.backlogs?.wants()) return true;
  for (const lane of mailbox.polled) if (!lane.empty()) return true;
  return false;
};
