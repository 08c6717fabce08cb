/** Skips what was on the bus before the first start, and no more, even if the node or the bus fails during that start. */
import { BEGINNING } from '#runtime/bus/protocol.ts';
import type { BusRecord } from '#runtime/bus/record.ts';
import { drop, type FirstStart, type HeardTopic, keep, type State } from './state.ts';

const firstStartOf = ({ kept }: State, topic: HeardTopic): FirstStart | undefined => {
  const found = kept.times.get(topic);
  return found !== undefined && 'firstMs' in found ? found : undefined;
};

/** Called for each request of a topic's end offsets. Only the answer to the first says where the topic ended at the first start. */
export const noteAttempt = (state: State, topic: HeardTopic): void => {
  const known = firstStartOf(state, topic);
  const firstMs = state.latestMs - state.aheadMs;
  keep(state, 'times', topic, known === undefined ? { firstMs } : { ...known, ends: [] });
};

/** Returns the positions from which a topic with these end offsets is read. */
export const beginAt = (
  state: State,
  topic: HeardTopic,
  ends: readonly number[],
): readonly number[] => {
  const known = firstStartOf(state, topic);
  if (known?.ends === undefined) {
    drop(state, 'times', topic);
    return ends;
  }
  keep(state, 'times', topic, { ...known, ends });
  return ends.map(() => BEGINNING);
};

export const isHistory = (state: State, topic: HeardTopic, record: BusRecord): boolean => {
  const { firstMs = 0, ends } = firstStartOf(state, topic) ?? {};
  return record.offset < (ends?.[record.partition] ?? 0) && record.timestampMs < firstMs;
};
