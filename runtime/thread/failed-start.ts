/** Cleans up after an actor whose `start` has thrown. The failure itself is reported by whoever has opened the actor. */
import { dumpOf } from '../flight/report.ts';
import type { Host } from '../mailbox/host.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import type { ThreadEvent } from '../system/thread.ts';
import { crashReason, logFailedClose, thrown } from './host.ts';
import { closeIo, withDeadline } from './port.ts';

/** The crash dump, which is sent ahead of the failure. */
export const dumpedStart = (mailbox: Mailbox, error: unknown): ThreadEvent => {
  const { index: actor, path, out } = mailbox;
  const reason = crashReason(error);
  const crash = { actor, path, reason, kind: 'start', trace: out.traceId(), ...thrown(error) };
  return { kind: 'dumped', crash, dump: dumpOf(mailbox, 'start', error) };
};

/** Closes the actor and its io. That must precede the report of the failure, at which the thread may be ended. */
export const closeUnstarted = async (mailbox: Mailbox, host: Host, ms: number): Promise<void> => {
  mailbox.close(true);
  await withDeadline(closeIo(mailbox), ms, 'closing its io').catch((error: unknown) =>
    logFailedClose(host, mailbox, error),
  );
};
