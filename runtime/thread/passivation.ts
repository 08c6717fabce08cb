/**
 * An idle actor drops its state and closes its io. It keeps its address, incarnation and service registrations, and its next message
 * starts it again, as a restart would. It does not passivate while anything is pending: an open ask, a timer, a watch, a
 * subscription, a stashed message, a delivery, a feed, or a question whose asker still waits.
 */
import type { Mailbox } from '../mailbox/mailbox.ts';
import { isDraining } from './draining.ts';

export type Passivation = {
  /** A message has come for an actor that sleeps. */
  wake(): Promise<void>;
  /** Stops the idle checks, because the actor is ending. */
  stop(): void;
};

export type Bedroom = {
  /** Creates a new state, opens the io and starts the core. */
  readonly open: () => Promise<void>;
  readonly close: () => Promise<void>;
  readonly crash: (phase: string, error: unknown) => void;
  readonly soon: () => void;
};

/** An actor passivates after it has been idle at this many checks in a row. */
const CHECKS = 4;

export const passivate = (mailbox: Mailbox, afterMs: number, on: Bedroom): Passivation => {
  mailbox.metrics.gauge('passive', 0); // The previous incarnation may have ended while passivated.
  mailbox.trackOwed();
  let handled = -1;
  let quiet = 0;
  const sleep = async (): Promise<void> => {
    mailbox.rest = 'moving';
    try {
      await on.close();
    } catch (error) {
      return on.crash('close', error);
    }
    if (mailbox.closed) return;
    clearInterval(timer);
    mailbox.state = undefined;
    mailbox.rest = 'asleep';
    mailbox.metrics.count('passivations', 1);
    mailbox.metrics.gauge('passive', 1);
    on.soon(); // A message may have arrived meanwhile.
  };
  const look = (): void => {
    if (isDraining(mailbox)) return; // A new state would not know that it has to finish the drain.
    const idle = mailbox.rest === 'awake' && mailbox.settled && mailbox.account.total === handled;
    handled = mailbox.account.total;
    quiet = idle ? quiet + 1 : 0;
    if (quiet < CHECKS) return;
    quiet = 0;
    void sleep();
  };
  const watchOver = (): NodeJS.Timeout => setInterval(look, Math.max(1, afterMs / CHECKS));
  let timer = watchOver();
  return {
    stop: () => clearInterval(timer),
    wake: async () => {
      mailbox.rest = 'moving';
      try {
        await on.open();
      } catch (error) {
        return on.crash('open', error);
      }
      if (mailbox.closed) return; // The code that closed the mailbox also closes the io.
      mailbox.metrics.gauge('passive', 0);
      mailbox.rest = 'awake';
      timer = watchOver();
      on.soon();
    },
  };
};
