/** Cleans up after an actor whose `init` or `start` has thrown. The failure itself is reported by whoever has opened the actor. */
import { codeOf, DISK_READ_ONLY, isDiskRefusal } from '#native/disk-refusal.ts';
import { dumpOf, dumpOfInit } from '../flight/report.ts';
import type { Host } from '../mailbox/host.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import type { ThreadEvent } from '../system/thread.ts';
import { type Birthplace, mailboxOf } from './birth.ts';
import { crashReason, logFailedClose, thrown } from './host.ts';
import type { Loaded } from './loading.ts';
import { closeIo, withDeadline } from './port.ts';
import type { Telling } from './telling.ts';

/** Creates the actor's mailbox. If its `init` throws, the crash dump is sent ahead of the failure. */
export const bornOrDumped = (place: Birthplace, loaded: Loaded, telling: Telling): Mailbox => {
  try {
    return mailboxOf(place, loaded);
  } catch (error) {
    const { index: actor, module, config } = loaded.resident;
    const { path } = place.setup.places[actor]!;
    const reason = crashReason(error);
    const crash = { actor, path, reason, kind: 'start', trace: '', ...thrown(error) };
    const who = { actor: loaded.actor, module, config };
    const dump = dumpOfInit(who, place.machine.register.incarnation(actor), error);
    telling.now({ kind: 'dumped', crash, dump });
    throw error;
  }
};

/** The crash dump, which is sent ahead of the failure. */
export const dumpedStart = (mailbox: Mailbox, error: unknown): ThreadEvent => {
  const { index: actor, path, out } = mailbox;
  const reason = crashReason(error);
  const crash = { actor, path, reason, kind: 'start', trace: out.traceId(), ...thrown(error) };
  return { kind: 'dumped', crash, dump: dumpOf(mailbox, 'start', error) };
};

/**
 * The main thread gets the name of the error but not its code, so the name has to say that the disk has refused a write. The error of
 * a first start is passed to the program, which may know it by a name of its own.
 */
export const rethrowNamed = (error: unknown, start: number | undefined): never => {
  if (!(error instanceof Error) || !isDiskRefusal(error) || codeOf(error) === '') throw error;
  if (start === 1 && error.name !== 'Error') throw error;
  const name = codeOf(error) === DISK_READ_ONLY ? 'DiskReadOnlyError' : 'DiskFullError';
  throw Object.assign(new Error(error.message), { name, stack: error.stack });
};

/** Closes the actor and its io. That must precede the report of the failure, at which the thread may be ended. */
export const closeUnstarted = async (mailbox: Mailbox, host: Host, ms: number): Promise<void> => {
  mailbox.close(true);
  await withDeadline(closeIo(mailbox), ms, 'closing its io').catch((error: unknown) =>
    logFailedClose(host, mailbox, error),
  );
};
