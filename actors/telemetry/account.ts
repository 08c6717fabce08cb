/** Accounts for how much of a source was usable, and what was skipped for which reason. */
export type Account = {
  readonly what: 'packets' | 'rows';
  readonly read: number;
  readonly leftOut: number;
  /** The reasons with their counts, most frequent first; '' where nothing was left out. */
  readonly why: string;
  /** Why nothing could be read of the file at all. */
  readonly fault?: string | undefined;
};

export type Reason = readonly [count: number, words: string];

/** `264 of link type 147, 3 malformed`. */
export const reasonsOf = (reasons: readonly Reason[]): string =>
  reasons
    .filter(([count]) => count > 0)
    .toSorted(([a], [b]) => b - a)
    .map(([count, words]) => `${count} ${words}`)
    .join(', ');

/** An endless source has no final account. It warns after reading this many rows if none of them describes a flow. */
export const OTHER_ROWS_MIN = 100;

/** The maximum number of distinct reasons that are counted. */
const REASONS_MAX = 64;
const REASONS_SHOWN = 3;

/** Skipped rows, grouped by reason regardless of the values quoted in it. The first reason of a group serves as its example. */
export type Reasons = Map<string, { count: number; readonly example: string; isVaried: boolean }>;

/** Counts a reason, and returns whether it was added as a new one. */
export const countReason = (reasons: Reasons, why: string): boolean => {
  const kind = why.replace(/"(?:[^"\\]|\\.)*"|\d+(?:\.\d+)?/g, '');
  const known = reasons.get(kind);
  if (known !== undefined) {
    known.count += 1;
    known.isVaried ||= known.example !== why;
    return false;
  }
  if (reasons.size >= REASONS_MAX) return false;
  reasons.set(kind, { count: 1, example: why, isVaried: false });
  return true;
};

const LOGGED_MS = 3_600_000;

/** Returns a function that says whether a reason is to be logged. A source may never end, so each is logged again after an hour. */
export const onceAnHour = (now: () => number): ((why: string) => boolean) => {
  const logged: Reasons = new Map();
  let sinceMs = 0;
  return (why) => {
    if (Math.abs(now() - sinceMs) >= LOGGED_MS) logged.clear();
    if (logged.size === 0) sinceMs = now();
    return countReason(logged, why);
  };
};

/** Describes the most frequent reasons. `leftOut` is the total number of skipped rows. */
export const mostOf = (reasons: Reasons, leftOut: number): string => {
  const most = [...reasons.values()].toSorted((a, b) => b.count - a.count).slice(0, REASONS_SHOWN);
  const others = leftOut - most.reduce((sum, { count }) => sum + count, 0);
  return reasonsOf([
    ...most.map(
      ({ count, example, isVaried }): Reason => [
        count,
        `because ${isVaried ? 'for example ' : ''}${example}`,
      ],
    ),
    [others, 'for other reasons'],
  ]);
};

/** `264 of 264 packets (100 %) are left out: ...`. */
export const leftOutIn = ({ what, read, leftOut, why }: Account): string => {
  const percent = (leftOut / read) * 100;
  const share = percent >= 1 ? Math.floor(percent) : '< 1';
  return `${leftOut} of ${read} ${what} (${share} %) are left out: ${why}`;
};

/** Explains why nothing in a fully read source was usable. Returns undefined if something was usable or the source was empty. */
export const uselessness = (accounts: readonly Account[]): string | undefined => {
  const used = accounts.some(({ read, leftOut }) => read > leftOut);
  const lost = accounts.filter(({ read, fault }) => fault !== undefined || read > 0);
  const [first] = lost;
  if (used || first === undefined) return undefined;
  const others = lost.length === 1 ? '' : `; ${lost.length - 1} more files are like it`;
  return `nothing of the source could be used: ${first.fault ?? leftOutIn(first)}${others}`;
};
