/** Parses the timestamp at the start of a line, as syslog, journalctl and the resolvers write it. */
import { microsecondsOf } from '../format.ts';

export type Stamp = {
  /** The original timestamp; undefined if the line does not begin with one. */
  readonly time: string | undefined;
  readonly rest: string;
};

const MONTHS = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec'];
const CLOCK = String.raw`(?<hour>\d\d):(?<minute>\d\d):(?<second>\d\d)(?<fraction>\.\d{1,9})?`;
const DATE = String.raw`(?<year>\d{4})-(?<month>\d\d)-(?<day>\d\d)`;

const FORMS: readonly RegExp[] = [
  // RFC 3164. Month names in other languages match too, and are then reported as unreadable times.
  String.raw`(?<name>[\p{L}.]{3,5}) {1,2}(?<day>\d\d?) ${CLOCK}`,
  // RFC 3339. BIND omits the zone.
  String.raw`${DATE}T${CLOCK}(?<zone>Z|[+-]\d\d:?\d\d)?`,
  // BIND's `print-time yes`.
  String.raw`(?<day>\d\d)-(?<name>\p{L}{3})-(?<year>\d{4}) ${CLOCK}`,
  // Unbound's own file, and `journalctl -o short-unix`.
  String.raw`\[?(?<epoch>\d{10})(?<fraction>\.\d{1,9})?\]?`,
  // `journalctl -o short-full`. Its zone abbreviations are ambiguous, except for UTC, GMT and offsets such as +03.
  String.raw`\p{L}{3} ${DATE} ${CLOCK} (?:(?<zone>UTC|GMT|[+-]\d\d(?:\d\d)?)|[A-Z]{3,5})`,
  // OpenWrt's `logread`.
  String.raw`\p{L}{3} (?<name>\p{L}{3}) {1,2}(?<day>\d\d?) ${CLOCK} (?<year>\d{4})`,
].map((form) => new RegExp(`^${form}(?= |$)`, 'u'));

const matchOf = (text: string): RegExpExecArray | undefined => {
  for (const form of FORMS) {
    const match = form.exec(text);
    if (match !== null) return match;
  }
  return undefined;
};

export const stampOf = (line: string): Stamp => {
  const time = matchOf(line)?.[0];
  return { time, rest: time === undefined ? line : line.slice(time.length + 1) };
};

type Parts = { readonly [part: string]: string | undefined };

const HOUR_MS = 3_600_000;
/** The writer of a log may be in a zone that is a day ahead of this machine's. */
const AHEAD_MS = 48 * HOUR_MS;
/** The longest gap between two leap days. */
const YEARS_BACK = 8;

/** Unix ms of a time in this machine's zone; NaN where that year has no such day. */
const localMs = (year: number, month: number, { day, hour, minute, second }: Parts): number => {
  const date = new Date(year, month, Number(day), Number(hour), Number(minute), Number(second));
  const isThere = date.getMonth() === month && date.getMinutes() === Number(minute);
  return isThere && date.getDate() === Number(day) ? date.getTime() : Number.NaN;
};

/** A time without a year gets the latest year that does not put it in the future. */
const latestMs = (month: number, parts: Parts, nowMs: number): number => {
  const newest = new Date(nowMs + AHEAD_MS).getFullYear();
  for (let year = newest; year >= newest - YEARS_BACK; year -= 1) {
    const ms = localMs(year, month, parts);
    if (ms <= nowMs + AHEAD_MS) return ms;
  }
  return Number.NaN;
};

/** When daylight saving time ends, one hour occurs twice. Returns the occurrence that is closer to `nearMs`. */
const closerMs = (ms: number, nearMs: number): number => {
  const isTwice = new Date(ms + HOUR_MS).getHours() === new Date(ms).getHours();
  return isTwice && nearMs > ms + HOUR_MS / 2 ? ms + HOUR_MS : ms;
};

/** The time without its fraction of a second, in Unix ms. `nearMs` is the time of the previous line. */
const secondMs = (parts: Parts, nowMs: number, nearMs: number): number => {
  const { epoch, year, month, name = '', day, hour, minute, second, zone } = parts;
  if (epoch !== undefined) return Number(epoch) * 1e3;
  if (zone !== undefined) {
    const offset = /^[+-]/.test(zone) ? zone.padEnd('+0000'.length, '0') : 'Z';
    return microsecondsOf(`${year}-${month}-${day}T${hour}:${minute}:${second}${offset}`) / 1e3;
  }
  const index = month === undefined ? MONTHS.indexOf(name) : Number(month) - 1;
  const ms =
    year === undefined ? latestMs(index, parts, nowMs) : localMs(Number(year), index, parts);
  return closerMs(ms, nearMs);
};

/**
 * A time without a fraction is placed in the middle of its second. Otherwise the engines would mistake times on the full minute for
 * those of a table without seconds, and skip them.
 */
const MIDDLE = '.5';

/** Parses the timestamps of one log, in order, to Unix us. An invalid time gives NaN. `now` returns Unix ms. */
export const stampReader = (now: () => number): ((time: string) => number) => {
  let newestMs: number | undefined;
  return (time) => {
    const parts = matchOf(time)?.groups ?? {};
    const nowMs = now();
    const ms = secondMs(parts, nowMs, newestMs ?? nowMs);
    if (!Number.isNaN(ms)) newestMs = ms;
    return ms * 1e3 + Math.floor(Number(parts.fraction ?? MIDDLE) * 1e6 + 1e-3);
  };
};
