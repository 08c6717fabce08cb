/**
 * Reads the options of `startSystem` that no schema checks. Programs take them from the environment and from files, so numbers may be
 * text or missing. Only values with which no system could run are refused, because programs that pass other odd ones must still start.
 */
import path from 'node:path';
import { inspect } from 'node:util';
import { TIMER_MS_MAX } from '#native/long-timer.ts';
import {
  OTLP_INTERVAL_MS,
  type OtlpSettings,
  SLAB_DEFAULTS,
  type SlabSettings,
  type SystemSpec,
  TRACE_DEFAULTS,
  type TraceSettings,
} from './spec.ts';

const NUMBERS = [
  'spinUs',
  'silentMs',
  'memoryMb',
  'offHeapMb',
  'spares',
  'seed',
  'flightMessages',
] as const;

/** The limits of a system, and what it records and exports. */
export type Tuning = Pick<
  SystemSpec,
  (typeof NUMBERS)[number] | 'lanes' | 'slabs' | 'trace' | 'otlp' | 'codeCache'
>;

/** The same as a program gives it. What it leaves out of `slabs` and `trace` has its default. */
export type TuningOptions = Omit<Tuning, 'slabs' | 'trace'> & {
  readonly slabs?: Partial<SlabSettings>;
  readonly trace?: Partial<TraceSettings>;
};

type Warn = (text: string) => void;

/** No thread can start with less, and V8 ends the whole process if not even its own objects fit. */
const HEAP_MIN_MB = 8;

const faultOf = (option: string, expected: string, given: unknown, remedy = ''): string =>
  `${option}: expected ${expected}, not ${inspect(given)}${remedy && `; ${remedy}`}`;

const refusal = (...fault: Parameters<typeof faultOf>): TypeError =>
  new TypeError(faultOf(...fault));

/** Converts the text of a number, and leaves any other value as it is. */
const numberOf = <T>(given: T): T | number =>
  typeof given === 'string' && given.trim() !== '' && !Number.isNaN(Number(given))
    ? Number(given)
    : given;

const isNumber = (value: unknown): boolean => typeof value === 'number' && !Number.isNaN(value);

const checkLimits = ({ memoryMb, offHeapMb, flightMessages }: Tuning): void => {
  if ((memoryMb ?? HEAP_MIN_MB) < HEAP_MIN_MB) {
    const remedy = "leave it out for V8's own limit";
    throw new TypeError(`memoryMb: a thread needs at least ${HEAP_MIN_MB} MiB; ${remedy}`);
  }
  if (offHeapMb !== undefined && !(offHeapMb > 0)) {
    throw refusal('offHeapMb', 'a number above 0', offHeapMb, 'Infinity sets no limit');
  }
  if (flightMessages === undefined) return;
  // The flight recorder rounds up to a power of two, which is no whole number up to 0.5 and no length of an array above 2³¹.
  if (flightMessages > 2 ** 31 || (flightMessages > 0 && flightMessages <= 0.5)) {
    throw refusal('flightMessages', 'the number of messages to keep', flightMessages);
  }
};

const numbersOf = (options: TuningOptions, warn: Warn): Tuning => {
  const given = NUMBERS.filter((option) => options[option] !== undefined);
  const numbers: Tuning = Object.fromEntries(given.map((one) => [one, numberOf(options[one])]));
  checkLimits(numbers);
  for (const option of given) {
    const value = numbers[option];
    if (value !== null && !isNumber(value)) warn(faultOf(option, 'a number', value));
  }
  return numbers;
};

const slabsOf = (given: Partial<SlabSettings>): SlabSettings => {
  const wholeAt = (key: keyof SlabSettings, fallback: number, unit: string): number => {
    const value = numberOf(given[key] ?? fallback);
    if (Number.isInteger(value) && value >= 0) return value;
    throw refusal(`slabs.${key}`, `a number of ${unit}`, value);
  };
  if (typeof given !== 'object') throw refusal('slabs', '{ count, bytes, reserve }', given);
  return {
    count: wholeAt('count', SLAB_DEFAULTS.count, 'blocks'),
    bytes: wholeAt('bytes', SLAB_DEFAULTS.bytes, 'bytes'),
    ...(given.reserve !== undefined && { reserve: wholeAt('reserve', 0, 'blocks') }),
  };
};

const traceOf = (given: Partial<TraceSettings>, warn: Warn): TraceSettings => {
  if (given && typeof given !== 'object') warn(faultOf('trace', '{ ratio }', given));
  const carried = given.carried ?? Boolean(given);
  const ratio = numberOf(given.ratio ?? TRACE_DEFAULTS.ratio);
  if (isNumber(ratio) && ratio >= 0 && ratio <= 1) return { carried, ratio };
  const used = ratio > 1 ? 1 : 0;
  warn(faultOf('trace.ratio', 'a share from 0 to 1', ratio, `${used} is used`));
  return { carried, ratio: used };
};

/** A service is not kept from running by a mistake in its monitoring. */
const otlpOf = (given: OtlpSettings, warn: Warn): OtlpSettings | undefined => {
  const url: unknown = given.url;
  if (typeof url !== 'string' && !(url instanceof URL)) {
    warn(faultOf('otlp.url', 'the URL of a collector', url, 'nothing is exported'));
    return undefined;
  }
  const intervalMs = numberOf(given.intervalMs ?? OTLP_INTERVAL_MS);
  const isValid = isNumber(intervalMs);
  if (!isValid) warn(faultOf('otlp.intervalMs', 'a number', intervalMs, 'the default is used'));
  return {
    url: String(url),
    headersFile: given.headersFile || undefined,
    // Node would replace a longer interval by one millisecond.
    intervalMs: isValid ? Math.min(intervalMs, TIMER_MS_MAX) : OTLP_INTERVAL_MS,
  };
};

const folderOf = (given: string): string => {
  if (typeof given === 'string') return path.resolve(given);
  throw refusal('codeCache', 'the path of a folder', given);
};

/** Throws a TypeError that names the option. `null` or `false` leaves out an option that is no number, as in `otlp: isOn && { url }`. */
export const tuningOf = (options: TuningOptions, warn: Warn): Tuning => {
  const { lanes, slabs, trace, otlp, codeCache } = options;
  return {
    ...numbersOf(options, warn),
    ...(lanes && { lanes: { words: numberOf(lanes.words) } }),
    ...(slabs && { slabs: slabsOf(slabs) }),
    ...(trace !== undefined && trace !== null && { trace: traceOf(trace, warn) }),
    ...(otlp && { otlp: otlpOf(otlp, warn) }),
    ...(codeCache && { codeCache: folderOf(codeCache) }),
  };
};
