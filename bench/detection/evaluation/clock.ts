/** How long traffic lasted by its own clock. Recordings that were put together from several have years between them. */

/** A longer silence is not time in which anything was watched. */
const SILENCE_MAX_US = 600e6;

/** Logs tell a flow up to a quarter of an hour late, and its time has been counted by then. */
const BACK_MAX_US = 1_200e6;

export type Clock = { newestUs: number; watchedUs: number };

export const newClock = (): Clock => ({ newestUs: 0, watchedUs: 0 });

export const tick = (clock: Clock, timeUs: number): void => {
  if (clock.newestUs === 0) {
    clock.newestUs = timeUs;
    return;
  }
  const stepUs = timeUs - clock.newestUs;
  if (stepUs <= 0 && -stepUs <= BACK_MAX_US) return;
  if (stepUs > 0 && stepUs <= SILENCE_MAX_US) clock.watchedUs += stepUs;
  clock.newestUs = timeUs;
};
