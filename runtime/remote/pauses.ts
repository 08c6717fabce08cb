/** Stand-ins that wait until all threads know the proxies for the addresses in their next message. */
import type { Mailbox } from '../mailbox/mailbox.ts';
import type { Shell } from '../thread/shell.ts';

export class Pauses {
  private readonly shell: Shell;
  private readonly resume: (standIn: Mailbox) => void;
  private readonly paused = new Set<Mailbox>();
  private isHurried = false;

  constructor(shell: Shell, resume: (standIn: Mailbox) => void) {
    this.shell = shell;
    this.resume = resume;
  }

  /** Returns false if the stand-in is to go on at once. */
  begin(standIn: Mailbox, pending: readonly Promise<void>[]): boolean {
    if (pending.length === 0 || this.isHurried) return false;
    standIn.suspended = true;
    this.paused.add(standIn);
    void Promise.all(pending).then(() => {
      if (this.paused.delete(standIn) && !standIn.closed) this.resume(standIn);
    });
    return true;
  }

  /** Passes on the messages of a paused stand-in without their proxies, because they would otherwise be lost with its session. */
  cutShort(standIn: Mailbox): void {
    if (!this.paused.delete(standIn)) return;
    this.resume(standIn);
    this.isHurried = true;
    standIn.steps.fromOwnQueue(standIn.local.length, standIn.atMs);
    this.isHurried = false;
    this.shell.flush();
  }
}
