/** Migrates the habits that an earlier version saved, which had fewer fields. */
import { lruOf } from '#proto/lru.ts';
import type { MathConfig } from '../config.ts';
import { upgradeCustoms } from '../forest/customs.ts';
import { newClock, watchedNow } from './clock.ts';
import { type Habits, newHabits } from './habits.ts';

const isRecord = (value: unknown): value is { [field: string]: unknown } =>
  typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;

/** Version 1 of the file has a Map, oldest entry first, wherever `empty` has an Lru. */
const convertMaps = (saved: unknown, empty: unknown): void => {
  if (!isRecord(saved) || !isRecord(empty)) return;
  for (const [field, value] of Object.entries(saved)) {
    // The table of favoured entries is made on demand, so `empty` has none.
    const isLru = field === 'favoured' || isRecord(empty[field]);
    if (value instanceof Map && isLru) saved[field] = lruOf(value);
    else convertMaps(value, empty[field]);
  }
};

/** A domain controller that was saved without a time counts from now. */
const dateControllers = ({ home, hosts: { clock } }: Habits): void => {
  const { values } = home.controllers;
  for (const [slot, atS] of values.entries()) {
    if (typeof atS !== 'number') values[slot] = watchedNow(clock);
  }
};

/** Missing fields start empty. A table that is added inside an existing kind of habit needs a line here. */
export const upgraded = (config: MathConfig, saved: Habits): Habits => {
  const empty = newHabits(config);
  convertMaps(saved, empty);
  const usedAt = saved.hosts.known.keys.map(() => 0);
  const known = { ...empty.hosts.known, ...{ usedAt }, ...saved.hosts.known };
  const habits = {
    ...empty,
    ...saved,
    home: { ...empty.home, ...saved.home },
    hosts: { ...empty.hosts, ...{ clock: newClock(saved.newestS) }, ...saved.hosts, known },
    thefts: { ...empty.thefts, ...saved.thefts },
  };
  dateControllers(habits);
  upgradeCustoms(habits.customs);
  return habits;
};
