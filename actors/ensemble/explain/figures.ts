/** Numbers and times as people read them. */

const figures = new Intl.NumberFormat('en-US', { maximumFractionDigits: 2 });
/** Larger numbers are shown in exponential notation. */
const DIGITS_TO = 1e15;
export const figure = (value: number): string =>
  Math.abs(value) < DIGITS_TO ? figures.format(value) : value.toExponential(2);
export const percent = (fraction: number): string => `${figure(fraction * 100)} %`;

/** `2026-12-20 03:12:09 UTC` */
export const moment = (ms: number): string => {
  const date = new Date(ms);
  if (Number.isNaN(date.getTime())) return `${ms} ms`;
  return `${date.toISOString().slice(0, 19).replace('T', ' ')} UTC`;
};

/** `2026-12-20 03:12:09.250 UTC`, which is precise enough to find a packet. */
export const instant = (ms: number): string =>
  moment(ms).replace(' UTC', `.${String(Math.floor(ms) % 1000).padStart(3, '0')} UTC`);

const UNITS = [
  ['day', 86_400],
  ['hour', 3600],
  ['minute', 60],
] as const;

/** Formats a duration in the largest unit whose remainder is at most a tenth of the duration. */
export const lasting = (ms: number): string => {
  const seconds = Math.max(0, Math.round(ms / 1000));
  const [name, size] = UNITS.find(
    ([, one]) => seconds >= one && (seconds % one) * 10 <= seconds,
  ) ?? ['second', 1];
  const whole = Math.round(seconds / size);
  return `${whole} ${name}${whole === 1 ? '' : 's'}`;
};
