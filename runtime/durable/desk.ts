/** Writes arriving messages to disk, many in one transaction, and passes them to the core in bounded batches. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Declaration, Delivered, IoPort } from '../actor.ts';
import type { Self } from './core.ts';
import { type Keeping, LETTERS_FILE } from './keeping.ts';
import { type Letter, openerOf } from './letter.ts';
import { type Letters, openLetters } from './store.ts';

export type Sent = { readonly letter: Letter; readonly delivery: Delivered };

/** Limits on the letters in flight to the receiver. The count is below a sender's limit of unconfirmed deliveries. */
const OPEN_MAX = 256;
const OPEN_BYTES = 16 << 20;
/** The mailboxes of a node share a thread. Above this sum, each has only one letter in flight. */
const THREAD_BYTES = 512 << 20;
/** The unreadable letters that are skipped in one turn. A whole backlog can take longer than an actor may take to start. */
const SKIPPED_MAX = 8192;
const NAMED_MAX = 64;
const MIB = 1 << 20;
/** A full mailbox accepts messages again once this share is free, not after each handled message. */
const ROOM_SHARE = 1 / 8;

/** The bytes in flight from all mailboxes of this thread. */
export const inFlight = { bytes: 0 };

const toCore = (port: IoPort<Self>, message: Self, trace?: string): void => {
  if (!port.deliver(message, trace))
    throw new Error('the queue of the mailbox is full of its own messages');
};

/** Hands letters to the core in their order. */
const handing = (letters: Letters, declaration: Declaration, port: IoPort<Self>) => {
  const open = openerOf(declaration);
  const sizes = new Map<number, number>();
  // After a layout change a whole backlog fails for the same reason, so each error text is logged only once.
  const named = new Set<string>();
  let openBytes = 0;
  let last = 0;
  let unreadable = 0;
  const count = (bytes: number): void => {
    openBytes += bytes;
    inFlight.bytes += bytes;
  };
  let isClosed = false;
  const hasRoom = (): boolean =>
    sizes.size === 0 ||
    (sizes.size < OPEN_MAX && openBytes < OPEN_BYTES && inFlight.bytes < THREAD_BYTES);
  const next = (): boolean => {
    const [kept] = letters.after(last, 1);
    if (kept === undefined) return false;
    const { seq, kind, sender, trace, body } = kept;
    last = seq;
    const message = open(kept);
    if (!message.ok) {
      unreadable++;
      const text = `${kind} from ${sender} stays in the mailbox, because it cannot be read: ${message.error}`;
      if (!named.has(text)) port.log('error', text, { why: message.error });
      if (named.size < NAMED_MAX) named.add(text);
      return true;
    }
    sizes.set(seq, body.length);
    count(body.length);
    toCore(port, { kind: '\0due', seq, message: message.value }, trace);
    return true;
  };
  return {
    unreadable: (): number => unreadable,
    pump: (): void => {
      const limit = unreadable + SKIPPED_MAX;
      while (!isClosed && unreadable < limit && hasRoom() && next());
      if (unreadable === limit) port.deliver({ kind: '\0paused' });
      port.gauge('kept_messages', letters.held().count);
    },
    ended: (seq: number): void => {
      count(-(sizes.get(seq) ?? 0));
      sizes.delete(seq);
    },
    rewind: (): void => {
      if (isClosed) return;
      count(-openBytes);
      sizes.clear();
      last = 0;
      unreadable = 0;
      toCore(port, { kind: '\0rewound' });
    },
    close: (): void => {
      isClosed = true;
      count(-openBytes);
      sizes.clear();
    },
  };
};

/** Coalesces all calls made within one turn of the event loop into a single run of `work`. */
const gathered = (work: () => void): (() => Promise<void>) => {
  let gathering: Promise<void> | undefined;
  return () => {
    gathering ??= new Promise((resolve) => setImmediate(resolve)).then(() => {
      gathering = undefined;
      work();
    });
    return gathering;
  };
};

/** Returns a function that says whether the mailbox accepts letters, and logs why not. */
const roomIn = (
  letters: Letters,
  unreadable: () => number,
  { maxMb, path }: Keeping,
  port: IoPort<Self>,
): (() => boolean) => {
  let isFull = false;
  let isDeleted = false;
  return () => {
    // Opening a new file would lose the backlog.
    if (!isDeleted && letters.isDeleted()) {
      isDeleted = true;
      const remedy = 'restart the system once the backlog is handled';
      port.log(
        'error',
        `the files in ${port.dataDir} were deleted, so the senders of ${path} wait: ${remedy}`,
      );
    }
    const { bytes, count } = letters.held();
    const isOver = bytes >= maxMb * MIB * (isFull ? 1 - ROOM_SHARE : 1);
    if (isOver && !isFull) {
      const text = `${count} messages wait for ${path}, ${maxMb} MiB: its senders wait until it has handled some`;
      const some = unreadable() < SKIPPED_MAX ? unreadable() : `at least ${unreadable()}`;
      const stuck = `. It cannot read ${some} of them: start a compatible release, or raise maxMb`;
      port.log('error', unreadable() === 0 ? text : text + stuck);
    }
    isFull = isOver;
    return !isOver && !isDeleted;
  };
};

/**
 * The receiver remembers its keeper's numbers across the keeper's restarts, and would take those of a new file for duplicates. So such a
 * file counts on from the clock in microseconds, which is ahead of any earlier file.
 */
const lettersOf = (port: IoPort<Self>, isRestart: boolean): Letters => {
  const file = join(port.dataDir, LETTERS_FILE);
  if (!isRestart || existsSync(file)) return openLetters(file);
  port.log('error', `${file} is missing, so the mailbox restarts without its backlog`);
  return openLetters(file, Math.floor(port.now() * 1000));
};

/** The letters of one mailbox, on the disk of its actor's node. */
export const openDesk = (
  declaration: Declaration,
  keeping: Keeping,
  port: IoPort<Self>,
  isRestart = false,
) => {
  const letters = lettersOf(port, isRestart);
  const hands = handing(letters, declaration, port);
  const waiting: Sent[] = [];
  const handled: number[] = [];
  const hasRoom = roomIn(letters, hands.unreadable, keeping, port);
  const dropHandled = (): void => {
    if (handled.length > 0) letters.drop(handled.splice(0));
  };
  const work = gathered(() => {
    dropHandled();
    if (waiting.length > 0 && hasRoom()) {
      const sent = waiting.splice(0);
      letters.keep(sent.map(({ letter }) => letter));
      port.deliver({ kind: '\0kept', deliveries: sent.map(({ delivery }) => delivery) });
    }
    hands.pump();
  });
  return {
    letters,
    hasRoom,
    dropHandled,
    pump: hands.pump,
    resume: work,
    stopHanding: hands.close,
    keep: (sent: Sent): Promise<void> => {
      waiting.push(sent);
      return work();
    },
    rewind: (): Promise<void> => {
      hands.rewind();
      return work();
    },
    left: (seq: number): Promise<void> => {
      hands.ended(seq);
      return work();
    },
    ended: (seq: number): Promise<void> => {
      hands.ended(seq);
      handled.push(seq);
      return work();
    },
  };
};
export type Desk = ReturnType<typeof openDesk>;
