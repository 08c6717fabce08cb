/**
 * Skips what was on the bus before the node's first start with this actor, and no more. The actor starts after detection has begun, and
 * the node or the bus may fail during that start, so the times of the records decide.
 */
import { BEGINNING } from '#runtime/bus/protocol.ts';
import type { BusRecord } from '#runtime/bus/record.ts';
import { drop, type FirstStart, type HeardTopic, keep, type State } from './state.ts';

/** Reading a longer topic from its beginning would delay the first alerts by more than the few seconds that it saves. */
const RECORDS_MAX = 100_000;

const firstStartOf = ({ kept }: State, topic: HeardTopic): FirstStart | undefined => {
  const found = kept.times.get(topic);
  return found !== undefined && 'firstMs' in found ? found : undefined;
};

/** Called for each request of a topic's end offsets. Only the answer to the first says where the topic ended at the first start. */
export const noteAttempt = (state: State, topic: HeardTopic): void => {
  const known = firstStartOf(state, topic);
  const firstMs = state.nodeStartMs;
  keep(state, 'times', topic, known === undefined ? { firstMs } : { ...known, ends: [] });
};

/** Returns the positions from which a topic with these end offsets is read. */
export const beginAt = (
  state: State,
  topic: HeardTopic,
  ends: readonly number[],
): readonly number[] => {
  const known = firstStartOf(state, topic);
  const records = ends.reduce((sum, end) => sum + end, 0);
  const isSkipped = known?.ends === undefined && records > RECORDS_MAX;
  if (known === undefined || isSkipped || records === 0) {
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
