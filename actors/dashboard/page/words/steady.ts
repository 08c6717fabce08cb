/**
 * Smooths over late components. A busy node returns an overview without them, so their previous values are kept for a moment, and
 * one late answer does not mark a component as silent.
 */

type Frame = {
  readonly atMs: number;
  readonly consensus: { readonly silent: readonly string[] } | null;
};

const HOLDS_MS = 10_000;
const SILENT_MS = 5000;

/** Whether the validator has been silent in all frames for at least `SILENT_MS`. */
const isSilent = (name: string, frames: readonly Frame[], atMs: number): boolean => {
  const heard = frames.findLastIndex(({ consensus }) => consensus?.silent.includes(name) === false);
  const since = frames[heard + 1]?.atMs ?? atMs;
  return atMs - since >= SILENT_MS;
};

/** `before` holds the earlier frames, unmodified and oldest first. */
export const steady = <F extends Frame>(now: F, before: readonly F[]): F => {
  const recent = before.filter(({ atMs }) => now.atMs - atMs < HOLDS_MS);
  const known = Object.fromEntries(
    Object.entries(now).map(([name, value]) => [
      name,
      value ?? recent.findLast((one) => one[name as keyof F] !== null)?.[name as keyof F] ?? null,
    ]),
  ) as F;
  if (known.consensus === null) return known;
  // With a long `api.liveMs`, no earlier frame is recent.
  const silent = known.consensus.silent.filter((name) =>
    isSilent(name, [...before, now], now.atMs),
  );
  return { ...known, consensus: { ...known.consensus, silent } };
};
