/** The addresses at one end of an incident, each with the number of sightings that name it. */

/** Further addresses are counted under '', like sightings without an address, so that the total stays right. */
export const NAMES_MAX = 16;
/** The address behind this share of the sightings is the address of the incident. */
const SOLE_SHARE = 0.9;

export const addName = (names: Map<string, number>, name: string): void => {
  const key = names.size < NAMES_MAX || names.has(name) ? name : '';
  names.set(key, (names.get(key) ?? 0) + 1);
};

/** The one address that nearly all sightings name; '' where there are several. */
export const soleName = (names: ReadonlyMap<string, number>): string => {
  let total = 0;
  let best = '';
  let most = 0;
  for (const [name, count] of names) {
    total += count;
    if (count > most) {
      best = name;
      most = count;
    }
  }
  return most >= SOLE_SHARE * total ? best : '';
};

/** The only address that is named, ignoring sightings without one; '' if there are several. */
export const onlyName = (names: ReadonlyMap<string, number>): string => {
  if (names.size - Number(names.has('')) !== 1) return '';
  for (const name of names.keys()) if (name !== '') return name;
  return '';
};
