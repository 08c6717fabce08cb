/**
 * Detects the unit of a table's times. CICFlowMeter writes microseconds, and its ports write seconds under the same column names. The
 * rows reveal the unit, because the packet rate times the duration must equal the packet count.
 */
import { F, FEATURE_NAMES } from '#proto/flow-batch.ts';
import { err, ok, type Result } from '#proto/result.ts';

/** Features that are times: all have the unit of the duration. */
export const TIMES: ReadonlySet<number> = new Set(
  FEATURE_NAMES.flatMap((name, index) =>
    /^(flow_duration|.*_iat_.*|active_.*|idle_.*)$/.test(name) ? [index] : [],
  ),
);

/** Features that are divided by the duration. For a duration of zero they are set to 0, as our own flow meter does. */
export const RATES: ReadonlySet<number> = new Set([
  F.flow_byts_s,
  F.flow_pkts_s,
  F.fwd_pkts_s,
  F.bwd_pkts_s,
]);

const UNITS = [
  { name: 'microseconds', us: 1 },
  { name: 'milliseconds', us: 1e3 },
  { name: 'seconds', us: 1e6 },
  { name: 'nanoseconds', us: 1e-3 },
] as const;

/** Rates and durations are rounded where they are written. */
const TOLERANCE = 0.02;

/** The features that are needed to determine the time unit. */
export const NEEDED = [F.flow_duration, F.tot_fwd_pkts, F.tot_bwd_pkts, F.flow_pkts_s];

/** The index in UNITS of the unit that makes this row consistent, or -1 if none does. Its times have been multiplied by `scale`. */
const unitIn = (vector: ArrayLike<number>, scale = 1): number => {
  const duration = (vector[F.flow_duration] ?? 0) / scale;
  const packets = (vector[F.tot_fwd_pkts] ?? 0) + (vector[F.tot_bwd_pkts] ?? 0);
  const seconds = packets / (vector[F.flow_pkts_s] ?? 0);
  if (!(duration > 0) || !(seconds > 0)) return -1;
  return UNITS.findIndex(({ us }) => Math.abs((duration * us) / 1e6 / seconds - 1) < TOLERANCE);
};

/** The number of rows that are consistent with each unit, and the number of all rows with a duration. */
export type UnitEvidence = { readonly votes: number[]; rows: number };
export const noUnitEvidence = (): UnitEvidence => ({ votes: UNITS.map(() => 0), rows: 0 });

export const seeUnit = (seen: UnitEvidence, vector: ArrayLike<number>): void => {
  if (!((vector[F.flow_duration] ?? 0) > 0)) return;
  seen.rows += 1;
  const unit = unitIn(vector);
  if (unit !== -1) seen.votes[unit]! += 1;
};

/** The unit in microseconds, and whether the rows revealed it. If they did, rows in another unit are rejected. */
export type Unit = { readonly us: number; readonly isTold: boolean };
export const MICROSECONDS: Unit = { us: 1, isTold: false };

/** Up to this share of the rows may match a unit by chance. */
const CHANCE = 0.1;

export const unitOf = ({ votes, rows }: UnitEvidence): Result<Unit, string> => {
  const told = UNITS.filter((_, index) => votes[index]! > rows * CHANCE);
  if (told.length > 1) {
    const [one, other] = told;
    return err(`its times are ${one!.name} in some rows and ${other!.name} in others: split it`);
  }
  return ok(told[0] === undefined ? MICROSECONDS : { us: told[0].us, isTold: true });
};

/** The unit of a row that belongs to no table. */
export const unitOfRow = (featureOf: (index: number) => number): Unit => {
  const vector: number[] = [];
  for (const index of NEEDED) vector[index] = featureOf(index);
  const unit = UNITS[unitIn(vector)];
  return unit === undefined ? MICROSECONDS : { us: unit.us, isTold: true };
};

/** Whether a row, after conversion to microseconds, is consistent only with a different unit from its table's. */
export const isForeign = (vector: ArrayLike<number>, unit: Unit): boolean =>
  unit.isTold && (UNITS[unitIn(vector, unit.us)] ?? unit).us !== unit.us;
