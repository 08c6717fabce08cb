/** Flow control between nodes: how much from another node waits here for each actor, and when that node is granted more. */

/** What may be under way to one actor, and one message more: so much memory it may take up on the other side. */
export const GRANTED_BYTES = 1 << 20;
/** So much is taken before the other side hears of it: word of each message would cost as much as the message. */
const TOLD_BYTES = GRANTED_BYTES / 8;

export class Credit {
  private readonly waiting = new Map<number, number>();
  /** Taken by each actor, and not told yet. */
  private readonly untold = new Map<number, number>();

  /** The other side has to keep to what it was granted: else whoever floods an actor would fill the memory here. */
  admit(to: number, bytes: number): void {
    const waiting = this.waiting.get(to) ?? 0;
    if (waiting > GRANTED_BYTES) {
      throw new RangeError(`more than ${GRANTED_BYTES} bytes wait for one actor`);
    }
    this.waiting.set(to, waiting + bytes);
  }

  /** Returns how many bytes the other side is to hear of now; 0 while they are few. */
  taken(to: number, bytes: number): number {
    this.waiting.set(to, (this.waiting.get(to) ?? bytes) - bytes);
    const untold = (this.untold.get(to) ?? 0) + bytes;
    this.untold.set(to, untold < TOLD_BYTES ? untold : 0);
    return untold < TOLD_BYTES ? 0 : untold;
  }
}
