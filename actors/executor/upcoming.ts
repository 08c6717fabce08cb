/**
 * Reads the expiry times of anomalies and evidence from disk ahead of time. A block whose time is
 * beyond the range that was read, such as the first block after an outage, waits for the next read.
 */
import { knownDues, noteDues } from './agenda.ts';
import type { Ask, Chain } from './chain.ts';
import { SWEEP_MAX } from './housekeeping.ts';
import type { Fx, Self } from './messages.ts';

const AHEAD_MS = 600_000;
/** After a long outage much of the state is overdue. It stays on disk while enough for a hundred blocks is in memory. */
const AHEAD_DUES_MAX = 100 * SWEEP_MAX.retention;
/** The limit on waiting requests. The replica sends one at a time, or a few while it catches up. */
const EARLY_MAX = 64;

const readUntil = ({ ledger }: Chain, toMs: number, fx: Fx): void => {
  const { book } = ledger;
  // Only one read runs at a time. Records that are committed meanwhile are added to the agenda directly.
  if (toMs <= book.notedMs || book.notedMs > book.knownMs) return;
  fx.io('dues', { fromMs: book.knownMs, toMs });
  book.notedMs = toMs;
};

export const readAhead = (chain: Chain, fx: Fx): void => {
  const { head, book } = chain.ledger;
  if (head.header.timeMs + AHEAD_MS / 2 > book.notedMs && knownDues(book) < AHEAD_DUES_MAX) {
    readUntil(chain, head.header.timeMs + AHEAD_MS, fx);
  }
};

type Later = Ask<'build'> | Ask<'execute'> | Ask<'commit'>;

/**
 * A block sweeps a bounded number of keys, earliest first, so later expiries do not matter once enough are known. A
 * leader therefore cannot make validators read the whole state by proposing a time in the far future.
 */
const isKnown = ({ ledger: { book }, executed }: Chain, timeMs: number): boolean => {
  // Each uncommitted block may have swept known keys, and each of its transactions may have renewed an offence among them.
  const lapsed = executed.size * (SWEEP_MAX.retention + book.parameters.blockTxMax);
  return timeMs <= book.knownMs || knownDues(book) >= lapsed + SWEEP_MAX.retention;
};

/** Queues the message and returns true if it must wait. `timeMs` is its block's time. Later messages queue behind it. */
export const hasToWait = (chain: Chain, message: Later, timeMs: number, fx: Fx): boolean => {
  if (chain.early.length === 0 && isKnown(chain, timeMs)) return false;
  if (chain.early.length >= EARLY_MAX) {
    fx.log('warn', 'a block is dropped: too many wait for the disk', { kind: message.kind });
    return true;
  }
  chain.early.push(message);
  readUntil(chain, timeMs + AHEAD_MS, fx);
  return true;
};

/** Adds the expiries that were read to the agenda, and returns the waiting messages so that they are tried again. */
export const duesRead = (
  { ledger, early }: Chain,
  { dues, toMs }: Extract<Self, { kind: 'dues' }>,
): readonly Later[] => {
  noteDues(ledger.book, dues);
  ledger.book.knownMs = toMs;
  ledger.book.notedMs = toMs;
  return early.splice(0);
};
