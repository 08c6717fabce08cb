/** Reports consumer lag as gauges: one for each group, summed over its topics, and one for the largest lag of any group. */
const LARGEST = 'lag_records';
const GROUPS_MAX = 64;
/** The name of a metric can have at most 56 bytes. */
const NAME_MAX = 48;

const word = (name: string): string => name.replaceAll(/[^A-Za-z0-9]+/g, '_');

const sum = (values: Iterable<number>): number => {
  let all = 0;
  for (const value of values) all += value;
  return all;
};

/** Calls `gauge` when a lag changes. Groups after the first 64 count only for the gauge of the largest lag. */
export const lagGauges = (gauge: (name: string, value: number) => void) => {
  const groups = new Map<string, Map<string, number>>();
  const sums = new Map<string, number>();
  const shown = new Map<string, string>();
  return (topic: string, group: string, records: number): void => {
    const topics = groups.get(group) ?? new Map<string, number>();
    groups.set(group, topics);
    if (topics.get(topic) === records) return;
    topics.set(topic, records);
    const behind = sum(topics.values());
    sums.set(group, behind);
    const name = `${LARGEST}_${word(group)}`.slice(0, NAME_MAX);
    if (shown.size < GROUPS_MAX) shown.set(group, name);
    // Groups with similar names share a gauge, in which one that keeps up must not hide one that lags.
    const sharing = [...shown].filter(([, other]) => other === name);
    if (shown.has(group)) gauge(name, Math.max(...sharing.map(([one]) => sums.get(one)!)));
    gauge(LARGEST, Math.max(...sums.values()));
  };
};

/**
 * Computes the lag of each group on each topic from the driver's end offsets and the consumers'
 * positions. The lag therefore grows with the topic even while a consumer does not fetch.
 */
export const lagsOf = (tell: (topic: string, group: string, records: number) => void) => {
  const known = new Map<string, readonly number[]>();
  const consumers = new Map<string, Map<string, readonly number[]>>();
  const look = (topic: string, group: string, positions: readonly number[]): void => {
    const ends = known.get(topic);
    if (ends === undefined) return;
    tell(topic, group, sum(ends.map((end, part) => Math.max(0, end - (positions[part] ?? 0)))));
  };
  return {
    ends: (topic: string, ends: readonly number[]): void => {
      known.set(topic, [...ends]);
      for (const [group, positions] of consumers.get(topic) ?? []) look(topic, group, positions);
    },
    reached: (topic: string, group: string, positions: readonly number[]): void => {
      const groups = consumers.get(topic) ?? new Map<string, readonly number[]>();
      consumers.set(topic, groups.set(group, positions));
      look(topic, group, positions);
    },
  };
};

export type Lags = ReturnType<typeof lagsOf>;
