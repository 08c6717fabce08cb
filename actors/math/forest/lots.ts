/** A seeded random generator (mulberry32) whose state is plain data, so that it is saved together with its sample. */
export type Lots = { state: number };

/** Uniform in [0, 1). */
export const draw = (lots: Lots): number => {
  lots.state = (lots.state + 0x6d2b79f5) | 0;
  let mixed = Math.imul(lots.state ^ (lots.state >>> 15), lots.state | 1);
  mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
  return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
};
