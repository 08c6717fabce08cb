/** A thread's report of which actors have work (system/quiescence.ts). The main thread looks into the lanes itself. */
import type { Mailbox } from '../mailbox/mailbox.ts';
import type { Activity, BusyReason } from '../system/thread.ts';
import { CAUSE } from '../trace/ring.ts';

const hasOwnMessages = ({ local }: Mailbox): boolean =>
  local.ahead > 0 || Iterator.from(local.pushed()).some(({ cause }) => cause !== CAUSE.timer);

const reasonOf = (mailbox: Mailbox, epoch: number): BusyReason | undefined => {
  const { fx, held, backlogs } = mailbox;
  if (mailbox.ending !== undefined || mailbox.rest === 'moving' || fx.starting.pending > 0)
    return 'lifecycle';
  if (held.length > 0 || backlogs?.isEmpty === false) return 'backpressure';
  if (mailbox.asking.open > 0) return 'ask';
  if (mailbox.deliveries.pending > 0) return 'delivery';
  const [command] = fx.unfinished();
  if (command !== undefined) return `io ${command}`;
  if (mailbox.stashed.pending > 0) return 'stash';
  return hasOwnMessages(mailbox) || mailbox.mayHaveNews(epoch) ? 'messages' : undefined;
};

/** `changing` are the actors that are being opened or closed, which may have no mailbox. `epoch` is that of the register. */
export const activityOf = (
  mailboxes: ReadonlyMap<number, Mailbox>,
  changing: Iterable<number>,
  epoch: number,
): ReadonlyMap<number, Activity> => {
  const all = new Map<number, Activity>();
  for (const [index, mailbox] of mailboxes) {
    const steps = mailbox.account.total - mailbox.steps.ofTimers;
    all.set(index, { steps, reason: reasonOf(mailbox, epoch) });
  }
  for (const index of changing) all.set(index, { steps: 0, reason: 'lifecycle' });
  return all;
};
