/** What passed each stage lately, from counters that only grow. */

type Frame<S extends string> = {
  readonly atMs: number;
  readonly stages: { readonly [N in S]: number };
};

export type Flow = {
  /** The count since the first frame. */
  readonly passed: number;
  readonly perSecond: number;
  /** How long the frames cover, ms. */
  readonly overMs: number;
};

/** undefined until there are two frames to compare. */
export const flowOf = <S extends string>(
  frames: readonly Frame<S>[],
  stage: S,
): Flow | undefined => {
  const [first, last] = [frames[0], frames.at(-1)];
  if (first === undefined || last === undefined || last.atMs <= first.atMs) return undefined;
  const passed = last.stages[stage] - first.stages[stage];
  const overMs = last.atMs - first.atMs;
  return { passed, overMs, perSecond: (passed * 1000) / overMs };
};

/** An item should reach the next stage within this time. */
const DUE_MS = 20_000;

/** Whether something reached `from` a while ago, and nothing has passed any stage of `to` since. */
export const standsStill = <S extends string>(
  frames: readonly Frame<S>[],
  from: S,
  to: readonly S[],
): boolean => {
  const [first, last] = [frames[0], frames.at(-1)];
  if (first === undefined || last === undefined) return false;
  const due = frames.findLast((one) => last.atMs - one.atMs >= DUE_MS);
  const hasCome = due !== undefined && due.stages[from] > first.stages[from];
  return hasCome && to.every((stage) => last.stages[stage] === first.stages[stage]);
};

/** Returns undefined for an empty list. */
export const median = (values: readonly number[]): number | undefined =>
  values.toSorted((a, b) => a - b)[values.length >> 1];
