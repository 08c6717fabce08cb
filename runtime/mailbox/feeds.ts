/** Passes the items of a stream to an actor as fast as it handles them (`feed`). */
import type { Source } from '../feed.ts';
import { CAUSE } from '../trace/ring.ts';
import type { ActorContext } from './actor-context.ts';
import type { Host } from './host.ts';
import type { Message } from './message.ts';
import { messageSize } from './message-size.ts';
import type { Ticket } from './own-messages.ts';

/** How far a feed reads ahead. Timers and the program's messages wait behind that many, and a crash loses them. */
const AHEAD_MAX = 256;
const AHEAD_BYTES = 4 << 20;

/** The messages of one feed that the actor has not handled yet. */
class ReadAhead implements Ticket {
  withdrawn = false;
  private count = 0;
  private bytes = 0;
  private resume: (() => void) | undefined;

  /** Returns false if the feed has to wait now. */
  add(message: Message): boolean {
    this.bytes += messageSize(message);
    return ++this.count < AHEAD_MAX && this.bytes < AHEAD_BYTES;
  }

  handled(): void {
    if (--this.count === 0) this.release();
  }

  get isEmpty(): boolean {
    return this.count === 0;
  }

  /** Resolves when all have been handled, or never will be. */
  released(): Promise<void> {
    return new Promise((resolve) => {
      this.resume = resolve;
    });
  }

  release(): void {
    this.bytes = 0;
    this.resume?.();
    this.resume = undefined;
  }
}

export class Feeds {
  private readonly mailbox: ActorContext;
  private readonly host: Host;
  private readonly running = new Set<ReadAhead>();

  constructor(mailbox: ActorContext, host: Host) {
    this.mailbox = mailbox;
    this.host = host;
  }

  get pending(): number {
    return this.running.size;
  }

  async run<T>(source: Source<T>, messageOf: (item: T) => Message): Promise<boolean> {
    const { mailbox } = this;
    const ahead = new ReadAhead();
    this.running.add(ahead);
    try {
      for await (const item of source) {
        const message = checked(messageOf(item));
        if (mailbox.closed) this.host.dead(mailbox, 'actor-stopped', 'io', message.kind, true);
        else {
          mailbox.own({ message, trace: undefined, cause: CAUSE.io, ticket: ahead });
          if (!ahead.add(message)) await ahead.released();
        }
        if (mailbox.closed) return false; // Leaving the loop closes the source.
      }
      if (mailbox.closed) return false; // The io's `close` may have ended the source early.
    } catch (error) {
      // A stream that the io's `close` destroys reports that as an error.
      if (mailbox.closed) return false;
      throw error;
    } finally {
      // The items before an error are handled too, because the rejection usually crashes the actor.
      if (!ahead.isEmpty && !mailbox.closed) await ahead.released();
      this.running.delete(ahead);
    }
    return ahead.isEmpty;
  }

  close(): void {
    for (const ahead of this.running) ahead.release();
  }
}

const checked = (message: Message): Message => {
  if (typeof message?.kind === 'string') return message;
  throw new TypeError('the second argument of feed() must return a message, and not be async');
};
