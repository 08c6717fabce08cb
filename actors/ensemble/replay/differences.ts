/** Lists the paths at which two JSON values differ. */
import { isJsonObject, type Json } from '#proto/json.ts';

export type Difference = {
  readonly at: string;
  /** Undefined if the value has nothing at this path. */
  readonly recorded: Json | undefined;
  readonly again: Json | undefined;
};

const DIFFERENCES_MAX = 100;

/** An engine is identified by its name, not by its position in the list. */
const nameOf = (value: Json | undefined, index: number): string =>
  isJsonObject(value) && typeof value.engine === 'string' ? value.engine : `${index}`;

const entriesOf = (value: Json | undefined): ReadonlyMap<string, Json> | undefined => {
  if (Array.isArray(value)) {
    return new Map((value as readonly Json[]).map((one, k) => [nameOf(one, k), one]));
  }
  return isJsonObject(value) ? new Map(Object.entries(value)) : undefined;
};

export const differencesIn = (
  recorded: Json | undefined,
  again: Json | undefined,
  at = '',
  found: Difference[] = [],
): readonly Difference[] => {
  const [before, after] = [entriesOf(recorded), entriesOf(again)];
  if (before === undefined || after === undefined) {
    if (recorded !== again && found.length < DIFFERENCES_MAX) found.push({ at, recorded, again });
    return found;
  }
  for (const name of new Set([...before.keys(), ...after.keys()])) {
    const place = at === '' ? name : `${at}.${name}`;
    differencesIn(before.get(name), after.get(name), place, found);
  }
  return found;
};
