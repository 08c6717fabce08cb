/** Quiet hours, in the operators' time zone. */
import type { QuietHours } from './config.ts';

/** Such as 22:00. Times of the day in this form compare as text. */
const timeOfDay = (atMs: number, zone: string): string =>
  new Intl.DateTimeFormat('en-GB', {
    ...{ timeZone: zone, hour: '2-digit', minute: '2-digit', hourCycle: 'h23' },
  }).format(atMs);

/** Whether it is a quiet hour. Hours from 22:00 to 07:00 go over midnight; from and to alike are no hours at all. */
export const isQuiet = (hours: QuietHours | undefined, atMs: number): boolean => {
  if (hours === undefined) return false;
  const { from, to, zone } = hours;
  const now = timeOfDay(atMs, zone);
  return from <= to ? from <= now && now < to : from <= now || now < to;
};
