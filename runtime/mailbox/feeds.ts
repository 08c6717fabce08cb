/** Passes the items of a stream to an actor as fast as it handles them (`feed`). */
import type { Source } from '../feed.ts';
import { CAUSE } from '../trace/ring.ts';
import type { ActorContext } from './actor-context.ts';
import type { Host } from './host.ts';
import type { Message } from './message.ts';
import { messageSize } from './message-size.ts';
import type { Ticket } from './own-messages.ts';

/**
 * The limit on the waiting items of all feeds of an actor, together with its open requests and deliveries. Those fail beyond their own
 * limits, where tells would wait. Timers and the program's messages wait behind the items, and a crash loses them.
 */
const UNFINISHED_MAX = 256;
/** How far each feed reads ahead. */
const AHEAD_BYTES = 4 << 20;

type Fed = ActorContext & {
  fedItems: number;
  readonly asking: { readonly open: number };
  readonly deliveries: { readonly pending: number };
};

/** One stream. It is also the ticket of its messages, and so knows how many of them wait. */
export class Feed implements Ticket {
  withdrawn = false;
  private readonly mailbox: Fed;
  private readonly host: Host;
  private readonly signal: AbortSignal | undefined;
  private unhandled = 0;
  private isAwaitingSource = true;
  private readonly abandoned = Promise.withResolvers<false>();
  private waiting: { readonly isOver: () => boolean; readonly resume: () => void } | undefined;

  constructor(mailbox: Fed, host: Host, signal: AbortSignal | undefined) {
    this.mailbox = mailbox;
    this.host = host;
    this.signal = signal;
  }

  handled(): void {
    this.unhandled--;
    this.mailbox.fedItems--;
  }

  /** Called after each turn of the actor, when it or its requests have ended, and when the signal aborts. */
  readonly check = (): void => {
    if (this.isAwaitingSource && this.isCancelled()) this.abandoned.resolve(false);
    if (this.waiting?.isOver() !== true) return;
    this.waiting.resume();
    this.waiting = undefined;
  };

  async run<T>(source: Source<T>, messageOf: (item: T) => Message): Promise<boolean> {
    if (this.isCancelled()) return false;
    this.signal?.addEventListener('abort', this.check);
    let isRead = false;
    try {
      isRead = await Promise.race([this.read(source, messageOf), this.abandoned.promise]);
    } catch (error) {
      if (!this.isCancelled()) throw error; // A stream that is destroyed on purpose reports an error too.
    } finally {
      this.signal?.removeEventListener('abort', this.check);
      // The items before an error are handled too, because the rejection usually crashes the actor.
      await this.until(() => this.unhandled === 0 || this.mailbox.closed);
    }
    return isRead && this.unhandled === 0;
  }

  /** Leaving the loop ends the source's iterator. */
  private async read<T>(source: Source<T>, messageOf: (item: T) => Message): Promise<boolean> {
    const { mailbox } = this;
    let bytes = 0;
    for await (const item of source) {
      this.isAwaitingSource = false;
      const message = checked(messageOf(item));
      if (mailbox.closed) {
        this.host.dead(mailbox, 'actor-stopped', 'io', message.kind, true);
        return false;
      }
      bytes = (this.unhandled++ === 0 ? 0 : bytes) + messageSize(message);
      mailbox.fedItems++;
      mailbox.own({ message, trace: undefined, cause: CAUSE.io, ticket: this });
      if (this.isCancelled()) return false; // This item had been requested before.
      if (bytes >= AHEAD_BYTES || this.isCongested())
        await this.until(() => this.isCancelled() || (this.unhandled === 0 && !this.isCongested()));
      if (this.isCancelled()) return false;
      this.isAwaitingSource = true;
    }
    return !this.isCancelled();
  }

  private isCancelled(): boolean {
    return this.mailbox.closed || this.signal?.aborted === true;
  }

  private isCongested(): boolean {
    const { fedItems, asking, deliveries } = this.mailbox;
    return fedItems + asking.open + deliveries.pending >= UNFINISHED_MAX;
  }

  private until(isOver: () => boolean): Promise<void> {
    return new Promise((resume) => {
      this.waiting = { isOver, resume };
      this.check();
    });
  }
}

const checked = (message: Message): Message => {
  if (typeof message?.kind === 'string') return message;
  throw new TypeError('the second argument of feed() must return a message, and not be async');
};
