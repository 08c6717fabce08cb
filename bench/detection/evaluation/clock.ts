/** Measures the duration of traffic by its timestamps. Merged captures can have gaps of years. */

/** Longer gaps do not count as observed time. */
const SILENCE_MAX_US = 600e6;

/**
 * Smaller steps back are ignored: logs report a flow up to 15 minutes late, when its time has
 * already been counted.
 */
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
