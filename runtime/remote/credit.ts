/** Credit-based flow control between nodes. Tracks the received bytes that wait for each actor, and when to grant more credit. */

/** The bytes that may be in flight to one actor, plus one more message. This bounds the memory used on the receiving node. */
export const GRANTED_BYTES = 1 << 20;
/** Credit is returned in batches of this size, because acknowledging each message would cost as much as the message. */
const TOLD_BYTES = GRANTED_BYTES / 8;
/** A sender that was out of credit resumes when no more than this is in flight. */
export const RESUMED_BYTES = GRANTED_BYTES / 2;
/** With less than this waiting, the peer is not out of credit. */
const SHORT_BYTES = RESUMED_BYTES - TOLD_BYTES;

export class Credit {
  private readonly waiting = new Map<number, number>();
  /** The bytes that each actor has consumed and that have not been reported to the peer yet. */
  private readonly untold = new Map<number, number>();

  /**
   * Throws if the peer exceeds its credit. Otherwise a peer that floods an actor could exhaust this node's memory. Returns true if
   * the peer may be out of credit now.
   */
  admit(to: number, bytes: number): boolean {
    const waiting = this.waiting.get(to) ?? 0;
    if (waiting > GRANTED_BYTES) {
      throw new RangeError(`more than ${GRANTED_BYTES} bytes wait for one actor`);
    }
    this.waiting.set(to, waiting + bytes);
    return waiting + bytes >= SHORT_BYTES;
  }

  /** Returns all credit that the peer is still owed for this receiver. */
  forget(to: number): number {
    const owed = (this.waiting.get(to) ?? 0) + (this.untold.get(to) ?? 0);
    this.waiting.delete(to);
    this.untold.delete(to);
    return owed;
  }

  /** The actors for which the peer may be out of credit. */
  short(): readonly number[] {
    return [...this.waiting].flatMap(([to, bytes]) => (bytes >= SHORT_BYTES ? to : []));
  }

  /** Returns the number of bytes to credit to the peer now, or 0 while the batch is too small. */
  taken(to: number, bytes: number): number {
    const waiting = this.waiting.get(to);
    if (waiting === undefined) return 0; // The receiver has been forgotten.
    this.waiting.set(to, waiting - bytes);
    const untold = (this.untold.get(to) ?? 0) + bytes;
    this.untold.set(to, untold < TOLD_BYTES ? untold : 0);
    return untold < TOLD_BYTES ? 0 : untold;
  }
}
