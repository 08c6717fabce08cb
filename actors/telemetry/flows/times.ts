/**
 * Parses timestamps as programs and spreadsheets write them. A single cell does not show whether 5/7/2017 is in May or July, so the
 * column is surveyed, and a day above 12 decides. CICFlowMeter itself writes two digits each, day first.
 */
import { err, ok, type Result } from '#proto/result.ts';

export const DATE_ORDERS = ['day-first', 'month-first'] as const;
export type DateOrder = (typeof DATE_ORDERS)[number];

const DATE = /^(\d{1,4})([-/.])(\d{1,2})\2(\d{1,4})(?![\d.])/;
const NAMED =
  /^(?:(\d{1,2})[ /-]([a-z]{3})[a-z]*\.?,?[ /-](\d{2,4})|([a-z]{3})[a-z]*\.? (\d{1,2}),? (\d{4}))/i;
const CLOCK =
  /^[ T,:]*(\d{1,2}):(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)?\s*(?:([ap])\.?\s?m\.?)?\s*(Z|UTC|GMT|[+-]\d\d(?::?\d\d)?)?$/i;
/** A Unix time in s, ms, us or ns. Other digit counts, and compact dates such as 201707141505, do not match. */
const EPOCH = /^(?!(?:19|20)\d{10}$)(?:\d{9,10}|\d{12,13}|\d{15,16}|\d{18,19})(?:\.\d+)?$/;
/** 20170714150502 and 20170714T1505. */
const COMPACT = /^(\d{4})(\d\d)(\d\d)[T ]?(\d\d)(\d\d)(\d\d)?/;
/** As the function ctime of C writes it, with the year at the end. */
const CTIME = /^([a-z]{3} [\d ]?\d) ([\d:.]+) (\d{4})$/i;
const WEEKDAY = /^(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? /i;
/** Days since the end of 1899, as spreadsheets keep a point in time: 1982 to 2064. */
const SERIAL = /^[3-5]\d{4}(?:[.,]\d+)?$/;
const SERIAL_OF_1970 = 25_569;
const DAY_MS = 86_400e3;
const MONTHS = 'janfebmaraprmayjunjulaugsepoctnovdec';
/** As CICFlowMeter writes it. */
const ITS_OWN = /^\d\d\/\d\d\/\d{4} \d\d:\d\d:\d\d [AP]M$/;

type Numbers = { readonly year: number; readonly month: number; readonly day: number };
type Dated = { readonly date: Numbers; readonly rest: string };

const fullYear = (text: string): number => Number(text) + (text.length <= 2 ? 2000 : 0);

const namedDate = (text: string): Dated | undefined => {
  const match = NAMED.exec(text);
  if (match === null) return undefined;
  const [all, day, month, year, monthFirst, dayAfter, yearAfter] = match;
  const at = MONTHS.indexOf((month ?? monthFirst)!.toLowerCase());
  const date = {
    year: fullYear((year ?? yearAfter)!),
    month: at % 3 === 0 ? at / 3 + 1 : 0,
    day: Number(day ?? dayAfter),
  };
  return { date, rest: text.slice(all.length) };
};

const numericDate = (text: string, order: DateOrder): Dated | undefined => {
  const match = DATE.exec(text);
  if (match === null) return undefined;
  const [all, first, separator, second, third] = match;
  const rest = text.slice(all.length);
  if (first!.length > 2) {
    return { date: { year: Number(first), month: Number(second), day: Number(third) }, rest };
  }
  const isDayFirst = separator === '.' || order === 'day-first';
  const [day, month] = isDayFirst ? [first, second] : [second, first];
  return { date: { year: fullYear(third!), month: Number(month), day: Number(day) }, rest };
};

/** Microseconds since midnight, minus the zone offset; NaN if the text is not a time. */
const clockUs = (text: string): number => {
  if (text === '') return 0;
  const match = CLOCK.exec(text);
  if (match === null) return Number.NaN;
  const [, hour, minute, second = '0', fraction = '', half, zone = ''] = match;
  let hours = Number(hour);
  if (half !== undefined) {
    if (hours < 1 || hours > 12) return Number.NaN;
    hours = (hours % 12) + (half.toLowerCase() === 'p' ? 12 : 0);
  }
  if (hours > 23 || Number(minute) > 59 || Number(second) > 60) return Number.NaN;
  const [, sign, zoneHours = '0', zoneMinutes = '0'] = /^([+-])(\d\d):?(\d\d)?$/.exec(zone) ?? [];
  const east = (Number(zoneHours) * 60 + Number(zoneMinutes)) * (sign === '-' ? -1 : 1);
  const seconds = (hours * 60 + Number(minute) - east) * 60 + Number(second);
  return seconds * 1e6 + Number(fraction.slice(0, 6).padEnd(6, '0'));
};

/** Seconds, milliseconds, microseconds or nanoseconds since 1970, told apart by size. */
const fromEpoch = (text: string): number => {
  const value = Number(text);
  if (value < 1e11) return Math.floor(value * 1e6);
  if (value < 1e14) return Math.floor(value * 1e3);
  return value < 1e17 ? Math.floor(value) : Math.floor(value / 1e3);
};

const midnightUs = ({ year, month, day }: Numbers): number => {
  const date = new Date(Date.UTC(year, month - 1, day));
  // 31 February would be in March.
  const isReal = date.getUTCMonth() === month - 1 && date.getUTCDate() === day;
  return isReal ? date.getTime() * 1000 : Number.NaN;
};

/** Parses two digits; NaN if either character is not a digit. */
const pairAt = (text: string, at: number): number => {
  const tens = text.charCodeAt(at) - 0x30;
  const ones = text.charCodeAt(at + 1) - 0x30;
  return tens >= 0 && tens <= 9 && ones >= 0 && ones <= 9 ? tens * 10 + ones : Number.NaN;
};

/** Caches the last date, because most rows of a table are from the same day. */
const newest = { date: '', midnightUs: Number.NaN };

/** The fast path for the common ISO 8601 form without a zone, 2017-07-14 15:05:02.25; NaN for everything else. */
const isoUs = (text: string): number => {
  const [dash, gap, colon] = [text.charCodeAt(4), text.charCodeAt(10), text.charCodeAt(13)];
  if (dash !== 0x2d || (gap !== 0x20 && gap !== 0x54) || colon !== 0x3a) return Number.NaN;
  if (text.length < 19 || text.length > 26 || text.charCodeAt(16) !== 0x3a) return Number.NaN;
  const [hours, minutes, seconds] = [pairAt(text, 11), pairAt(text, 14), pairAt(text, 17)];
  if (!(hours < 24 && minutes < 60 && seconds < 60)) return Number.NaN;
  let fraction = 0;
  if (text.length > 19) {
    if (text.charCodeAt(19) !== 0x2e || text.length === 20) return Number.NaN;
    for (let at = 20; at < 26; at += 1) {
      const digit = at < text.length ? text.charCodeAt(at) - 0x30 : 0;
      if (!(digit >= 0 && digit <= 9)) return Number.NaN;
      fraction = fraction * 10 + digit;
    }
  }
  if (!text.startsWith(newest.date) || newest.date === '') {
    newest.date = text.slice(0, 10);
    const dated = numericDate(newest.date, 'day-first');
    newest.midnightUs = dated?.rest === '' ? midnightUs(dated.date) : Number.NaN;
  }
  return newest.midnightUs + ((hours * 60 + minutes) * 60 + seconds) * 1e6 + fraction;
};

/** Parses compact dates, ctime dates and dates with a weekday. */
const otherDate = (text: string): Dated | undefined => {
  const match = COMPACT.exec(text);
  if (match === null) return namedDate(text.replace(WEEKDAY, '').replace(CTIME, '$1, $3 $2'));
  const [all, year, month, day, hour, minute, second = '00'] = match;
  const date = { year: Number(year), month: Number(month), day: Number(day) };
  return { date, rest: `${hour}:${minute}:${second}${text.slice(all.length)}` };
};

/** Spreadsheets save cells as they display them, which can lose the date: 57:44.8, ########, 1.5E+15. */
const SHORTENED = /^(?:#+|\d{1,2}:\d\d(?::\d\d)?(?:[.,]\d+)?(?: [ap]m)?|\d+[.,]\d+e\+\d+)$/i;

/** A hint to append to the error for a cell that `timeOf` cannot parse; '' if the cause is unknown. */
export const lossOf = (cell: string): string =>
  SHORTENED.test(cell.trim())
    ? ', which has lost its date: let the spreadsheet show the whole column before it saves it'
    : '';

/** Microseconds since 1970 (UTC where no zone is given), or NaN. */
export const timeOf = (cell: string, order: DateOrder = 'day-first'): number => {
  const iso = isoUs(cell);
  if (!Number.isNaN(iso)) return iso;
  const text = cell.trim().replace(/[\u00a0\u202f]/g, ' ');
  if (EPOCH.test(text)) return fromEpoch(text);
  if (SERIAL.test(text)) {
    // Spreadsheets have millisecond precision, so anything finer is rounding error.
    return Math.round((Number(text.replace(',', '.')) - SERIAL_OF_1970) * DAY_MS) * 1000;
  }
  const dated = numericDate(text, order) ?? namedDate(text) ?? otherDate(text);
  return dated === undefined ? Number.NaN : midnightUs(dated.date) + clockUs(dated.rest);
};

export type DateEvidence = {
  dayFirst: string;
  monthFirst: string;
  open: string;
  clear: boolean;
  itsOwn: boolean;
};
export const noDateEvidence = (): DateEvidence => ({
  ...{ dayFirst: '', monthFirst: '', open: '', clear: false, itsOwn: false },
});

/** Keeps an example of each date order that occurs in the column. */
export const seeDate = (seen: DateEvidence, cell: string): void => {
  const text = cell.trim();
  const [, first = '', separator, second = ''] = DATE.exec(text) ?? [];
  // A damaged cell says nothing about the others.
  const sound = (order: DateOrder): string => (Number.isNaN(timeOf(text, order)) ? '' : text);
  if (separator === undefined || separator === '.' || first.length > 2) {
    seen.clear ||= sound('day-first') !== '';
  } else if (Number(first) > 12) seen.dayFirst ||= sound('day-first');
  else if (Number(second) > 12) seen.monthFirst ||= sound('month-first');
  else if (ITS_OWN.test(text)) seen.itsOwn ||= sound('day-first') !== '';
  else if (Number(first) !== Number(second)) seen.open ||= sound('day-first');
};

/** CICFlowMeter's own form decides only if the rows are due, because a later row may still show that the month is first. */
export const isOrderKnown = (seen: DateEvidence, isDue: boolean): boolean =>
  seen.dayFirst !== '' ||
  seen.monthFirst !== '' ||
  ((seen.clear || (isDue && seen.itsOwn)) && seen.open === '');

/** `given` is the configured order, which applies if the column is ambiguous. */
export const dateOrderOf = (
  seen: DateEvidence,
  given: DateOrder | undefined,
): Result<DateOrder, string> => {
  const { dayFirst, monthFirst, open } = seen;
  if (dayFirst !== '' && monthFirst !== '') {
    return err(`${dayFirst} and ${monthFirst} are in one column: write its dates in one way`);
  }
  if (dayFirst !== '') return ok('day-first');
  if (monthFirst !== '') return ok('month-first');
  if (given === undefined && open !== '') {
    return err(
      `${open} is an ambiguous date, and no other row decides it: set dates of the source to day-first or month-first`,
    );
  }
  return ok(given ?? 'day-first');
};
