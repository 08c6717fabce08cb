/** Reads entries back, the newest first. */
import type { Filter } from './core.ts';
import type { Sealed } from './entry.ts';
import { piecesOf, segmentsIn, throwIfKept } from './log-file.ts';

export const LISTED_MAX = 1000;

const fits = (entry: Sealed, filter: Omit<Filter, 'before' | 'limit'>): boolean =>
  entry.action.startsWith(filter.action) &&
  (['who', 'via', 'target', 'outcome'] as const).every(
    (name) => filter[name] === '' || entry[name] === filter[name],
  );

const TEXTS = ['at', 'who', 'via', 'from', 'action', 'target', 'outcome', 'reason'] as const;

/** Returns undefined for a damaged line, which verification reports. */
const entryIn = (line: string): Sealed | undefined => {
  try {
    const entry = JSON.parse(line) as Sealed;
    return TEXTS.every((name) => typeof entry[name] === 'string') ? entry : undefined;
  } catch {
    return undefined;
  }
};

export type Wanted = Omit<Filter, 'limit'> & {
  /** Excludes entries before this time, in Unix ms. */
  readonly sinceMs?: number;
};

/** Yields the matching entries of one file in pieces, in log order. */
async function* fittingIn(file: string, wanted: Wanted): AsyncGenerator<readonly Sealed[]> {
  const { before, sinceMs = 0, ...rest } = wanted;
  const isWanted = (one: Sealed): boolean =>
    fits(one, rest) && Date.parse(one.at) >= sinceMs && (before === 0 || one.seq < before);
  try {
    for await (const { lines } of piecesOf(file)) {
      yield lines.flatMap((line) => entryIn(line) ?? []).filter(isWanted);
    }
  } catch (fault) {
    throwIfKept(file, fault);
  }
}

const lastIn = async (file: string, wanted: Wanted, limit: number): Promise<readonly Sealed[]> => {
  let last: readonly Sealed[] = [];
  for await (const entries of fittingIn(file, wanted)) last = [...last, ...entries].slice(-limit);
  return last;
};

/** Returns at most `limit` matching entries, newest first. With `onUnread`, a file that cannot be read is skipped. */
export const newest = async (
  folder: string,
  { limit, ...wanted }: Wanted & Pick<Filter, 'limit'>,
  onUnread?: (fault: unknown) => void,
): Promise<readonly Sealed[]> => {
  const found: Sealed[] = [];
  for (const { file, firstSeq } of (await segmentsIn(folder)).toReversed()) {
    if (wanted.before > 0 && firstSeq >= wanted.before) continue;
    const entries = (await lastIn(file, wanted, limit).catch(onUnread)) ?? [];
    for (const entry of entries.toReversed()) found.push(entry);
    if (found.length >= limit) break;
  }
  return found.slice(0, limit);
};

/** Yields all matching entries, oldest first. */
export async function* every(folder: string, wanted: Wanted): AsyncGenerator<Sealed> {
  for (const { file } of await segmentsIn(folder)) {
    for await (const entries of fittingIn(file, wanted)) yield* entries;
  }
}
