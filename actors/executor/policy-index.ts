/** An index of the committed policies in the order in which they were written, so that no query scans the whole state. */
import type { Change } from '#proto/merkle.ts';
import { searchable, searchFor } from '#proto/search.ts';
import { decodeState, policyKey } from '#proto/state.ts';

type Written = {
  /** The height of the block that last wrote the policy. */
  readonly height: number;
  /** When the policy expires, or 0 if it was removed. */
  readonly endsMs: number;
  /** The searchable text, in lower case. */
  readonly words: string;
};
/** The policies by id, oldest first. They are ordered by height, and by id within a block. */
export type PolicyIndex = Map<string, Written>;

const NAMESPACE = policyKey('');

/** Updates the index with the writes of a block, or with all values of a state. */
export const indexPolicies = (index: PolicyIndex, changes: Iterable<Change>): void => {
  const written: [string, Written][] = [];
  for (const [key, value] of changes) {
    if (!key.startsWith(NAMESPACE)) continue;
    const id = key.slice(NAMESPACE.length);
    index.delete(id);
    if (value === null) continue;
    const policy = decodeState(policyKey(id), value);
    const { status, height, expiresMs, action, targets, anomaly } = policy;
    const words = searchable([id, action, ...targets, anomaly]);
    written.push([id, { height, endsMs: status === 'active' ? expiresMs : 0, words }]);
  }
  written.sort(([a, one], [b, other]) => one.height - other.height || (a < b ? -1 : 1));
  for (const [id, one] of written) index.set(id, one);
};

type Page = {
  readonly beforeHeight: number;
  readonly beforeId: string;
  readonly which: 'all' | 'active' | 'over';
  readonly atMs: number;
  readonly limit: number;
  readonly search: string;
};

/** Returns the policy ids of a page, newest first. */
export const policiesOn = (index: PolicyIndex, page: Page): readonly string[] => {
  const { beforeHeight, beforeId, which, atMs, limit } = page;
  const isSought = searchFor(page.search);
  const ids: string[] = [];
  for (const [id, { height, endsMs, words }] of [...index].reverse()) {
    if (ids.length >= limit) break;
    const isBefore = height < beforeHeight || (height === beforeHeight && id < beforeId);
    if (beforeHeight > 0 && !isBefore) continue;
    if (which !== 'all' && (which === 'active') !== endsMs > atMs) continue;
    if (isSought(words)) ids.push(id);
  }
  return ids;
};
