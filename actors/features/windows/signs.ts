/** The most recent signs of intrusion that single segments have shown for a host. */
import { withIntrusion } from '#proto/intrusions.ts';

const SIGNS_KEPT = 32;

/** A ring of a host's newest signs of intrusion. Very few hosts have one. */
export type Signs = {
  readonly codes: Uint8Array;
  readonly prints: Uint32Array;
  readonly seconds: Float64Array;
  next: number;
};

export const newSigns = (): Signs => ({
  codes: new Uint8Array(SIGNS_KEPT),
  prints: new Uint32Array(SIGNS_KEPT),
  seconds: new Float64Array(SIGNS_KEPT),
  next: 0,
});

/** A repeated request counts only once. */
export const addSign = (signs: Signs, code: number, print: number, second: number): void => {
  const { codes, prints, seconds, next } = signs;
  for (let i = 0; i < SIGNS_KEPT; i += 1) {
    if (codes[i] !== code || prints[i] !== print) continue;
    seconds[i] = second;
    return;
  }
  codes[next] = code;
  prints[next] = print;
  seconds[next] = second;
  signs.next = (next + 1) % SIGNS_KEPT;
};

/** The counts by kind since `fromSecond`, packed as in a WINDOW record. */
export const signsSince = (signs: Signs | undefined, fromSecond: number): number => {
  if (signs === undefined) return 0;
  let counts = 0;
  signs.codes.forEach((code, i) => {
    if (code > 0 && (signs.seconds[i] ?? 0) >= fromSecond) counts = withIntrusion(counts, code);
  });
  return counts;
};
