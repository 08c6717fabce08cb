/**
 * Limits the API to a share of one core, however many clients call, because detection and consensus need the rest. The CPU time of the
 * API's thread adds to a debt, which is repaid at that share of the elapsed time. Pure.
 */

/** The allowed burst, which is enough for several pages that are opened together. */
const BURST_MS = 1000;
/** Urgent requests are still served when ordinary reads are already refused. */
const URGENT_MS = 2 * BURST_MS;

export type Budget = {
  /** `usedMs` is the processor time of the thread since its start. */
  readonly pass: (atMs: number, usedMs: number) => void;
  readonly allows: (isUrgent: boolean) => boolean;
};

export const newBudget = (percent: number): Budget => {
  let last: { readonly atMs: number; readonly usedMs: number } | undefined;
  let owedMs = 0;
  return {
    pass: (atMs, usedMs) => {
      const { atMs: fromMs, usedMs: before } = last ?? { atMs, usedMs };
      const paidMs = ((atMs - fromMs) * percent) / 100;
      owedMs = Math.min(URGENT_MS, Math.max(0, owedMs + usedMs - before - paidMs));
      last = { atMs, usedMs };
    },
    allows: (isUrgent) => owedMs < (isUrgent ? URGENT_MS : BURST_MS),
  };
};
