/** What the forest takes a day to learn. It is saved with the habits. */
import { newSample, type Sample } from './sample.ts';
import { newSpells, type Spells } from './spells.ts';

export type Customs = {
  readonly sample: Sample;
  readonly spells: Spells;
  /** Since 1970, by the clock of the traffic; 0 before the first window. */
  minute: number;
  watchedMinutes: number;
};

export const newCustoms = (): Customs => ({
  sample: newSample(),
  spells: newSpells(),
  minute: 0,
  watchedMinutes: 0,
});
