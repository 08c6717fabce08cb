/**
 * Received packets that are not decoded yet. The kernel buffers a few thousand and then drops the rest, and routers export thousands
 * of flows at once. So packets are taken from the kernel immediately, and decoded when no more arrive.
 */

export type Inbox<P> = {
  /** `bytes`: how much of the bound it takes. */
  put(packet: P, bytes: number, atMs: number): void;
  /** When the oldest one came that has not been read, Unix ms; undefined where none waits. */
  oldestMs(): number | undefined;
  /** Reads all that wait, at once. */
  empty(): void;
};

/** While others come, so few are read in a turn of the event loop, which takes 32 from the kernel in the same time. */
const READ_BESIDE = 4;
const READ_ALONE = 32;

/** Beyond `bytesMax` each packet is read when it comes, and the kernel keeps the next ones as long as it can. */
export const inboxOf = <P>(read: (packet: P, atMs: number) => void, bytesMax: number): Inbox<P> => {
  const waiting: { readonly packet: P; readonly bytes: number; readonly atMs: number }[] = [];
  /** Of `waiting`, those that have been read. */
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
    // What was read is let go of now and then: to move the rest each time would cost more than to read it.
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
