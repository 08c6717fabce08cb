/**
 * Limits the memory that the flight recorders of a thread keep alive. Their messages count against the thread's memory limits, and
 * 32 uploads to each of a few actors would exceed those. Messages are weighed in bulk, so most of a fast stream never is.
 */
import type { Message } from '../mailbox/message.ts';
import { LARGE_BYTES, messageSize } from '../mailbox/message-size.ts';

const BYTES_MAX = 16 << 20;
const REVIEW_MS = 10;

/** The messages of one recorder, by their running number. */
export type Tape = {
  /** The number of the oldest message that is still referenced, and of the next one. */
  range(): readonly [first: number, end: number];
  messageAt(index: number): Message;
  /** Discards the fields of a message. */
  erase(index: number): void;
};

type Account = {
  /** The large messages, oldest first. */
  readonly large: { readonly index: number; readonly bytes: number }[];
  bytes: number;
  /** The number of the first message that has not been weighed. */
  next: number;
};

export class FlightBudget {
  private readonly accounts = new WeakMap<Tape, Account>();
  private readonly active = new Set<Tape>();
  /** The tapes that have large messages. */
  private readonly holders = new Map<Tape, Account>();
  private bytes = 0;
  private reviewedMs = 0;

  /** Called between steps, before messages are added to the tape. */
  use(tape: Tape, atMs: number): void {
    if (Math.abs(atMs - this.reviewedMs) >= REVIEW_MS) {
      this.reviewedMs = atMs;
      this.review();
    }
    this.active.add(tape);
  }

  /** The tape stays as it is from now on, because a crash report may still be made from it. */
  leave(tape: Tape): void {
    this.bytes -= this.holders.get(tape)?.bytes ?? 0;
    for (const tapes of [this.accounts, this.active, this.holders]) tapes.delete(tape);
  }

  /** Above the limit, only tapes with more than an equal share lose messages, so a busy actor does not displace a quiet one's. */
  private review(): void {
    for (const tape of this.active) this.weigh(tape);
    this.active.clear();
    if (this.bytes <= BYTES_MAX) return;
    const share = BYTES_MAX / this.holders.size;
    for (const [tape, account] of this.holders) {
      while (account.bytes > share) tape.erase(this.shift(tape, account));
    }
  }

  private weigh(tape: Tape): void {
    const account = this.accounts.get(tape) ?? { large: [], bytes: 0, next: 0 };
    this.accounts.set(tape, account);
    const [first, end] = tape.range();
    while ((account.large[0]?.index ?? first) < first) this.shift(tape, account);
    for (let index = Math.max(first, account.next); index < end; index++) {
      const bytes = messageSize(tape.messageAt(index));
      if (bytes < LARGE_BYTES) continue;
      account.large.push({ index, bytes });
      account.bytes += bytes;
      this.bytes += bytes;
      this.holders.set(tape, account);
    }
    account.next = end;
  }

  /** Takes the oldest large message off the account, and returns its number. */
  private shift(tape: Tape, account: Account): number {
    const { index, bytes } = account.large.shift()!;
    account.bytes -= bytes;
    this.bytes -= bytes;
    if (account.large.length === 0) this.holders.delete(tape);
    return index;
  }
}
