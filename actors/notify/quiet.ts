/** Quiet hours, in the operators' time zone. */
import type { QuietHours } from './config.ts';

/** Such as 22:00. Times of the day in this form compare as text. */
const timeOfDay = (atMs: number, zone: string): string =>
  new Intl.DateTimeFormat('en-GB', {
    ...{ timeZone: zone, hour: '2-digit', minute: '2-digit', hourCycle: 'h23' },
  }).format(atMs);

/** Whether the time is in the quiet hours. They may span midnight, as 22:00 to 07:00 does, and are empty if `from` equals `to`. */
export const isQuiet = (hours: QuietHours | undefined, atMs: number): boolean => {
  if (hours === undefined) return false;
  const { from, to, zone } = hours;
  const now = timeOfDay(atMs, zone);
  return from <= to ? from <= now && now < to : from <= now || now < to;
};
