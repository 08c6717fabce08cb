/**
 * Handles tells from another node that are still waiting for mailbox space when its session ends. Tells from its program are forwarded
 * until the next session begins, because a program may stop right after its last `tell`. Tells from its actors become dead letters,
 * because watchers must learn at once that these actors are unreachable.
 */
import type { Mailbox } from '../mailbox/mailbox.ts';
import { CAUSE } from '../trace/ring.ts';
import { tellsIn } from './records.ts';
import type { Stage } from './stage.ts';
import type { Own } from './way.ts';

/** Empties the queue of a stand-in, and returns the receiver of each told message that was in it. */
export const takeTold = ({ local, backlogs }: Mailbox): readonly number[] => {
  backlogs?.abandon();
  const receivers: number[] = [];
  while (local.length > 0) {
    const own = local.shift().message as Own;
    if (own.kind !== '\0say' && own.kind !== '\0records') continue;
    for (let left = tellsIn(own); left > 0; left--) receivers.push(own.to);
  }
  return receivers;
};

/** Calls `done` when the stand-in of a program has passed on what it now has from this sender, or from all. */
export const afterPassingOn = (program: Mailbox, done: () => void, from?: number): void => {
  const ticket = { withdrawn: false, handled: () => program.backlogs!.afterwards(done, from) };
  const message: Own = { kind: '\0last' };
  program.own({ message, trace: undefined, cause: CAUSE.own, ticket });
};

export class Leftovers {
  private readonly stage: Stage;
  /** The stand-in of the program, while it outlives its session. */
  private program: Mailbox | undefined;

  constructor(stage: Stage) {
    this.stage = stage;
  }

  /** Ends the stand-in of the program once it has passed everything on. */
  passOn(program: Mailbox): void {
    if (program.local.length + program.held.length === 0 && program.backlogs!.isEmpty)
      return this.drop(program);
    this.program = program;
    const end = (): void => void (this.program === program && this.end());
    afterPassingOn(program, () => queueMicrotask(end));
  }

  /** Ends the program's stand-in immediately, if it is still running. */
  end(): void {
    const { program } = this;
    this.program = undefined;
    if (program !== undefined) this.drop(program);
  }

  /** Ends a stand-in, and counts the messages that it has not passed on. Questions and deliveries fail at their senders. */
  drop(mailbox: Mailbox): void {
    const { stage } = this;
    mailbox.held.abandon();
    for (const to of takeTold(mailbox)) stage.lost(mailbox, to);
    stage.fall(mailbox.index, 'unreachable', false);
  }
}
