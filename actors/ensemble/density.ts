/**
 * Whether flows follow each other closely enough to keep a server busy. The model scores each flow alone, so it mistakes the pieces
 * of a quiet connection, which is cut every few minutes, for requests that never end. Five of those in ten minutes are no denial of
 * service.
 */
const SPAN_MS = 60_000;

/** Adds the beginning of one more flow to those that began within a minute of it; the others are forgotten. */
export const beganWithin = (begins: readonly number[], beganMs: number): readonly number[] => [
  ...begins.filter((before) => Math.abs(before - beganMs) <= SPAN_MS),
  beganMs,
];
