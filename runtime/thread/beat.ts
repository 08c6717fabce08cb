/** A thread's answer to the watchdog's ping. */
import { monotonicMs } from '#native/clock.ts';
import { isChoked } from '#native/lanes/choking.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import type { LinkTable } from '../system/link-table.ts';
import type { Beat } from '../system/thread.ts';

/** Returns the receiver or slab that an actor is blocked on, if any. */
const suspensionOf = (mailbox: Mailbox, links: LinkTable): Beat['suspended'] => {
  const lane = mailbox.held.first();
  if (lane === undefined) return [];
  const link = links.from(mailbox.index).find((l) => l.memory === lane.control.buffer);
  const on = lane.starved && !isChoked(lane) ? -1 : (link?.to ?? -1);
  return [{ actor: mailbox.index, on, forMs: performance.now() - mailbox.held.sinceMs }];
};

/** `longestMs` is the longest pass of the shell since the last beat. */
export const beatOf = (
  open: readonly Mailbox[],
  links: LinkTable,
  sentMs: number,
  longestMs: number,
): Beat => {
  const { heapUsed: heapBytes, arrayBuffers: arrayBufferBytes } = process.memoryUsage();
  return {
    lagMs: Math.max(0, monotonicMs() - sentMs, longestMs),
    ...{ heapBytes, arrayBufferBytes },
    suspended: open.flatMap((m) => suspensionOf(m, links)),
    openAsks: open.reduce((n, m) => n + m.asking.open, 0),
  };
};
