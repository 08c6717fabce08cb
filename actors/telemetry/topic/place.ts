/**
 * The position in each partition of a topic. Flows leave in time order, so some still wait when later ones are done. The position
 * lists those, and only they are read again after a restart.
 */
import { z } from 'zod';

export type Origin = { readonly partition: number; readonly offset: number };

const offset = z.int().min(-1);

const schema = z.strictObject({
  /** The first record that was never read. */
  next: z.array(offset),
  /** Inclusive ranges of earlier offsets that have not been analysed yet. */
  left: z.array(z.array(z.tuple([offset, offset]))),
  /** How long the flows of routers waited for their other direction, if the topic has any. */
  pairingS: z.int().min(0).optional(),
});
export type TopicPlace = z.output<typeof schema>;

export const parseTopicPlace = (text: string | undefined): TopicPlace =>
  text === undefined ? { next: [], left: [] } : schema.parse(JSON.parse(text));

const runsOf = (offsets: Iterable<number>): [number, number][] => {
  const runs: [number, number][] = [];
  for (const one of [...offsets].sort((a, b) => a - b)) {
    const last = runs.at(-1);
    if (last !== undefined && last[1] + 1 === one) last[1] = one;
    else runs.push([one, one]);
  }
  return runs;
};

export const topicPlaceOf = (
  next: readonly number[],
  open: readonly ReadonlySet<number>[],
): TopicPlace => ({ next: [...next], left: next.map((_, part) => runsOf(open[part] ?? [])) });

/** The offsets at which reading resumes. If the list is empty, the consumer group's offsets apply. */
export const startsOf = ({ next, left }: TopicPlace): readonly number[] =>
  next.map((end, part) => left[part]?.[0]?.[0] ?? end);

/**
 * Extends a position with what an earlier run had read beyond it, and this run has not reached yet. `anew` lists the partitions that
 * were recreated, for which the earlier position is void.
 */
export const withEarlier = (
  { next, left }: TopicPlace,
  earlier: TopicPlace,
  anew: ReadonlySet<number>,
): TopicPlace => {
  const place = { next: [...next], left: [...left] };
  for (const [part, start] of startsOf(earlier).entries()) {
    const [at = -1, end = -1] = [next[part], earlier.next[part]];
    if (anew.has(part) || at < start || at >= end) continue;
    const unread = (earlier.left[part] ?? [])
      .filter(([, last]) => last >= at)
      .map(([first, last]): [number, number] => [Math.max(first, at), last]);
    place.next[part] = end;
    place.left[part] = [...(left[part] ?? []), ...unread];
  }
  return place;
};

/** A binary search, because a restart checks every record that it rereads, and a busy topic has tens of thousands of ranges. */
const isIn = (runs: TopicPlace['left'][number], at: number): boolean => {
  let [low, high] = [0, runs.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (runs[middle]![1] < at) low = middle + 1;
    else high = middle;
  }
  return at >= (runs[low]?.[0] ?? Infinity);
};

export const isDone = ({ next, left }: TopicPlace, partition: number, at: number): boolean =>
  at < (next[partition] ?? -1) && !isIn(left[partition] ?? [], at);
