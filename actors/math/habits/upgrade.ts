/** Migrates the habits that an earlier version saved, which had fewer fields. */
import type { MathConfig } from '../config.ts';
import { upgradeCustoms } from '../forest/customs.ts';
import { newClock } from './clock.ts';
import { type Habits, newHabits } from './habits.ts';

/** Missing fields start empty. A table that is added inside an existing kind of habit needs a line here. */
export const upgraded = (config: MathConfig, saved: Habits): Habits => {
  const empty = newHabits(config);
  const habits = {
    ...empty,
    ...saved,
    home: { ...empty.home, ...saved.home },
    hosts: { ...empty.hosts, ...{ clock: newClock(saved.newestS) }, ...saved.hosts },
    thefts: { ...empty.thefts, ...saved.thefts },
  };
  upgradeCustoms(habits.customs);
  return habits;
};
