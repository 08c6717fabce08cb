/** How figures, spans and times are written: always with a unit, in the reader's zone, and never a zero for what is missing. */

const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const fine = new Intl.NumberFormat('en', { maximumSignificantDigits: 2 });

/** Formats a number with only its meaningful digits: 48,210 · 9.4 · 0.31. */
export const figure = (value: number): string =>
  Math.abs(value) >= 10 || Number.isInteger(value) ? whole.format(value) : fine.format(value);

export const percent = (fraction: number): string =>
  // Never round up to 100 %.
  `${fraction >= 1 ? 100 : Math.min(99.9, Math.floor(fraction * 1000) / 10)} %`;

export const count = (n: number, one: string, many = `${one}s`): string =>
  `${whole.format(n)} ${n === 1 ? one : many}`;

const SMALL = ['No', 'One', 'Two', 'Three', 'Four', 'Five', 'Six', 'Seven', 'Eight', 'Nine'];
/** A number at the start of a sentence. */
export const inWords = (n: number): string => SMALL[n] ?? whole.format(n);

const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
] as const;

/** 0.4 s · 9 min · 2 h · 3 d */
export const span = (ms: number): string => {
  const lasts = Math.max(0, ms);
  if (lasts < 9950) return `${fine.format(Math.round(lasts / 10) / 100)} s`;
  if (lasts < 100_000) return `${Math.round(lasts / 1000)} s`;
  const [unit, size] = UNITS.find(([, one]) => lasts >= one * 1.5) ?? UNITS[2];
  return `${Math.round(lasts / size)} ${unit}`;
};

/** Formats an age that is refreshed every second. A negative age, caused by clock skew, is shown as "just now". */
export const ago = (ms: number): string => (ms < 1500 ? 'just now' : `${span(ms)} ago`);

const BYTES = ['bytes', 'KiB', 'MiB', 'GiB', 'TiB'];
export const bytes = (n: number): string => {
  const power = n < 1024 ? 0 : Math.min(BYTES.length - 1, Math.floor(Math.log2(n) / 10));
  return `${figure(n / 1024 ** power)} ${BYTES[power]}`;
};

/** Formats times in the user's time zone, unless a test sets another. */
export type Clock = {
  /** 14:02, with the date if it differs from that of `nowMs`. */
  readonly short: (ms: number, nowMs: number) => string;
  /** 14:02:11, with the date if it differs from that of `nowMs`. */
  readonly second: (ms: number, nowMs: number) => string;
  /** The full date and time, with milliseconds and time zone. */
  readonly exact: (ms: number) => string;
};

type Formatting = Pick<Intl.DateTimeFormat, 'format'>;

/** Further from now than this, a date without its year would be taken for the nearer one, or even for today. */
const HALF_YEAR_MS = 182 * 86_400_000;

export const clockOf = (locale?: string, timeZone?: string): Clock => {
  const zone = timeZone === undefined ? {} : { timeZone };
  /** Creates a formatter on first use, because each takes tens of milliseconds, which would delay the page load. */
  const make = (options: Intl.DateTimeFormatOptions): Formatting => {
    let made: Intl.DateTimeFormat | undefined;
    return {
      format: (ms) => {
        made ??= new Intl.DateTimeFormat(locale, { ...zone, ...options });
        return made.format(ms);
      },
    };
  };
  const time = make({ timeStyle: 'short' });
  const day = make({ day: 'numeric', month: 'short' });
  const date = make({ day: 'numeric', month: 'short', year: 'numeric' });
  const second = make({ timeStyle: 'medium' });
  const exact = make({
    ...{ year: 'numeric', month: 'short', day: 'numeric' },
    ...{ hour: '2-digit', minute: '2-digit', second: '2-digit' },
    ...{ fractionalSecondDigits: 3, timeZoneName: 'short' },
  });
  const withDay =
    (part: Formatting) =>
    (ms: number, nowMs: number): string => {
      if (Math.abs(ms - nowMs) > HALF_YEAR_MS) return `${date.format(ms)}, ${part.format(ms)}`;
      return day.format(ms) === day.format(nowMs)
        ? part.format(ms)
        : `${day.format(ms)}, ${part.format(ms)}`;
    };
  return {
    short: withDay(time),
    second: withDay(second),
    exact: (ms) => exact.format(ms),
  };
};
