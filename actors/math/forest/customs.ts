/** The state of the isolation forest that takes a day to learn. It is saved with the habits. */
import { completed } from './conduct.ts';
import { newSample, type Sample } from './sample.ts';
import { newSpells, type Spells } from './spells.ts';

export type Customs = {
  readonly sample: Sample;
  readonly spells: Spells;
  /** Minutes since 1970 in capture time; 0 before the first window. */
  minute: number;
  watchedMinutes: number;
};

export const newCustoms = (): Customs => ({
  sample: newSample(),
  spells: newSpells(),
  minute: 0,
  watchedMinutes: 0,
});

/** Adds the missing traits to points that an earlier version saved. */
export const upgradeCustoms = ({ sample, spells }: Customs): void => {
  for (const points of [sample.rare, ...sample.hours.map((hour) => hour.points)]) {
    points.splice(0, points.length, ...points.map(completed));
  }
  for (const spell of spells.open.values()) spell.newest = completed(spell.newest);
  for (const [host, told] of spells.told) {
    spells.told.set(host, { ...told, points: told.points.map(completed) });
  }
};
