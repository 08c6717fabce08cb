/**
 * The marks of one group in partitions that it has had to read anew, because their topic was recreated. Elsewhere the highest mark
 * is the newest. Here a higher one may belong to the old topic, so these marks replace all others.
 */

/** By partition. `readTo` is the offset up to which the new partition has been handed out. */
export type Rewinds = Map<number, { mark: number; readTo: number }>;

export const rewind = (rewinds: Rewinds, partition: number, offset: number): void =>
  void rewinds.set(partition, { mark: offset, readTo: offset });

export const noteRead = (rewinds: Rewinds, positions: readonly number[]): void => {
  for (const [partition, one] of rewinds) {
    one.readTo = Math.max(one.readTo, positions[partition] ?? one.readTo);
  }
};

/** A commit beyond what has been handed out was meant for the old topic, and is ignored. */
export const noteCommit = (rewinds: Rewinds, positions: readonly number[]): void => {
  for (const [partition, one] of rewinds) {
    const mark = positions[partition] ?? one.mark;
    if (mark <= one.readTo) one.mark = Math.max(one.mark, mark);
  }
};

export const rewound = (rewinds: Rewinds, marks: readonly number[]): readonly number[] =>
  marks.map((mark, partition) => rewinds.get(partition)?.mark ?? mark);
