/**
 * Whether flows follow each other closely enough to keep a server busy. The model scores each flow alone, so it mistakes the pieces
 * of a quiet connection, which is cut every few minutes, for requests that never end. Five of those in ten minutes are no denial of
 * service.
 */
const SPAN_MS = 60_000;

/** Adds the start time of a flow, and discards the start times that are more than a minute away from it. */
export const beganWithin = (begins: readonly number[], beganMs: number): readonly number[] => [
  ...begins.filter((before) => Math.abs(before - beganMs) <= SPAN_MS),
  beganMs,
];
