/**
 * Received packets that are not decoded yet. The kernel buffers a few thousand and then drops the rest, and routers export thousands
 * of flows at once. So packets are taken from the kernel immediately, and decoded when no more arrive.
 */

export type Inbox<P> = {
  /** `bytes` is the amount that the packet counts against the size limit. */
  put(packet: P, bytes: number, atMs: number): void;
  /** The arrival time of the oldest undecoded packet in Unix ms; undefined if the inbox is empty. */
  oldestMs(): number | undefined;
  /** Decodes all waiting packets immediately. */
  empty(): void;
};

/** While packets keep arriving, only a few are decoded in each turn of the event loop, which receives up to 32 per turn. */
const READ_BESIDE = 4;
const READ_ALONE = 32;

/** Above `bytesMax`, packets are decoded as fast as they are received, and the kernel buffers the rest as long as it can. */
export const inboxOf = <P>(read: (packet: P, atMs: number) => void, bytesMax: number): Inbox<P> => {
  const waiting: { readonly packet: P; readonly bytes: number; readonly atMs: number }[] = [];
  /** How many entries of `waiting` have been decoded. */
  let done = 0;
  let bytes = 0;
  let isAlone = true;
  let isDue = false;
  const readNext = (): void => {
    const next = waiting[done]!;
    done += 1;
    bytes -= next.bytes;
    read(next.packet, next.atMs);
  };
  const turn = (): void => {
    const last = Math.min(waiting.length, done + (isAlone ? READ_ALONE : READ_BESIDE));
    while (done < last) readNext();
    isAlone = true;
    // Decoded packets are removed in bulk, because shifting the array each time would cost more than decoding.
    if (done === waiting.length || done > 1_024) {
      waiting.splice(0, done);
      done = 0;
    }
    isDue = waiting.length > 0;
    if (isDue) setImmediate(turn);
  };
  return {
    put: (packet, size, atMs) => {
      waiting.push({ packet, bytes: size, atMs });
      bytes += size;
      isAlone = false;
      while (bytes > bytesMax && done < waiting.length) readNext();
      if (isDue) return;
      isDue = true;
      setImmediate(turn);
    },
    oldestMs: () => waiting[done]?.atMs,
    empty: () => {
      while (done < waiting.length) readNext();
    },
  };
};
