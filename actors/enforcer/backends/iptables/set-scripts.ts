/** Writes the scripts for `ipset restore`. Pure. */
import { ADDRESSES_MAX } from '../policy-effects.ts';
import type { Element, SetChange, SetSpec } from '../set-elements.ts';
import { createClientSets, inetOf } from './clients.ts';

const ELEMENTS_MAX = 1_048_576;
const MS_PER_S = 1000;

/** ipset counts whole seconds, so the remaining time is rounded up. A timeout of 0 means that the element never expires. */
const secondsLeft = (expiresMs: number, atMs: number): number =>
  Number.isFinite(expiresMs) ? Math.max(1, Math.ceil((expiresMs - atMs) / MS_PER_S)) : 0;

const create = (name: string, { shape, family }: SetSpec): string => {
  const type = shape === 'port' ? 'hash:net,port' : 'hash:net';
  return `create ${name} ${type} family ${inetOf(family)} timeout 0 maxelem ${ELEMENTS_MAX} -exist`;
};

const add = (name: string, { key, expiresMs }: Element, atMs: number): string =>
  `add ${name} ${key} timeout ${secondsLeft(expiresMs, atMs)} -exist`;

/** The name of the temporary set that is filled and then swapped with the live set. */
const shadow = (name: string): string => `${name}_`;

/**
 * A rate limit has two meters: `own` limits the target as an attacker, and `victim` limits each address that sends to the target.
 * Each meter has a set of the addresses whose packets it currently counts.
 */
const METERS = { own: '_o', victim: '_v' } as const;
export type Meter = keyof typeof METERS;

export const meterOf = ({ name }: SetSpec, meter: Meter): string => `${name}${METERS[meter]}`;

/** After two windows without a packet, the token bucket of an address is full again and can be forgotten. */
export const idleS = ({ effect }: SetSpec): number => Math.max(2, 2 * effect.windowS);

const metersOf = (set: SetSpec): readonly string[] => {
  if (set.effect.action !== 'rate_limit') return [];
  return set.direction === 'in'
    ? [meterOf(set, 'own'), meterOf(set, 'victim')]
    : [meterOf(set, 'own')];
};

/** The sets of the meters of the limits among `sets`. */
export const meterNames = (sets: readonly SetSpec[]): readonly string[] => sets.flatMap(metersOf);

/** Distinguishes the sets of limits, which the kernel fills, from the sets that hold the targets of policies. */
export const isMeter = (name: string): boolean => /_[aosv]$/.test(name);

const createMeters = (set: SetSpec): readonly string[] =>
  metersOf(set).map(
    (name) =>
      `create ${name} hash:ip family ${inetOf(set.family)} ` +
      `timeout ${idleS(set)} maxelem ${ADDRESSES_MAX} -exist`,
  );

/** Fills a temporary copy of every set and swaps it in, so that a live set is never briefly empty. */
export const fillScript = (sets: readonly SetChange[], atMs: number): string =>
  [
    ...createClientSets(),
    ...sets.flatMap(({ set, fresh }) => {
      const aside = shadow(set.name);
      return [
        ...createMeters(set),
        create(set.name, set),
        create(aside, set),
        `flush ${aside}`,
        ...fresh.map((element) => add(aside, element, atMs)),
        `swap ${aside} ${set.name}`,
        `destroy ${aside}`,
      ];
    }),
  ].join('\n');

export const elementScript = (changes: readonly SetChange[], atMs: number): string =>
  changes
    .flatMap(({ set, gone, fresh }) => {
      const staying = new Set(fresh.map((one) => one.key));
      return [
        ...gone.filter((key) => !staying.has(key)).map((key) => `del ${set.name} ${key} -exist`),
        ...fresh.map((element) => add(set.name, element, atMs)),
      ];
    })
    .join('\n');

/** Tests for each new element. ipset exits with an error at the first missing element. */
export const presenceScript = (changes: readonly SetChange[]): string =>
  changes.flatMap(({ set, fresh }) => fresh.map(({ key }) => `test ${set.name} ${key}`)).join('\n');

export const destroyScript = (names: readonly string[]): string =>
  names.map((name) => `destroy ${name}`).join('\n');

export const flushScript = (names: readonly string[]): string =>
  names.map((name) => `flush ${name}`).join('\n');
