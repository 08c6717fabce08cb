/** Reads entries back, the newest first. */
import type { Sealed } from './entry.ts';
import { piecesOf, segmentsIn, throwIfKept } from './log-file.ts';

/** An empty text matches everything. `action` matches a prefix, and the others match the whole field. */
type Filter = { readonly [name in 'who' | 'via' | 'action' | 'target' | 'outcome']: string };

const fits = (entry: Sealed, filter: Filter): boolean =>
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

export type Wanted = Filter & {
  /** Only entries before this sequence number; 0 for all. */
  readonly before: number;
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
  { limit, ...wanted }: Wanted & { readonly limit: number },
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
