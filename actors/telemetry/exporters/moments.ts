/** Converts the times of a flow to our clock. Exporters count from their boot, from 1970, or backwards from the packet's time. */
import type { Clock } from './domain.ts';
import { N } from './elements.ts';

/** NetFlow v9 and IPFIX give whole seconds. Beyond this offset the exporter's clock is wrong, and ours is used. */
export const OFF_MAX_US = 5e6;

/** The measured clock offset varies by the truncated fraction of a second, and by the packet's transit time. */
const OFF_JITTER_US = 2e6;

/** Keeps `known` as long as the new measurement is within `jitter` of it. */
const steady = (known: number | undefined, measured: number, jitter: number): number =>
  known !== undefined && Math.abs(measured - known) < jitter ? known : measured;

/**
 * The clock of a packet that arrived at `nowUs` with a complete header. It continues the previous packet's clock, `before`. With whole
 * seconds alone, the flows of two packets would shift against each other, and a response could precede its request.
 */
export const clockOf = (
  view: DataView,
  version: 5 | 9 | 10,
  nowUs: number,
  before: Clock | undefined,
): Clock => {
  const secondUs = view.getUint32(version === 10 ? 4 : 8, false) * 1e6;
  const fractionUs = version === 5 ? Math.floor(view.getUint32(12, false) / 1e3) : 0;
  const uptimeMs = version === 10 ? undefined : view.getUint32(4, false);
  const byUptimeUs = uptimeMs === undefined ? undefined : before && sinceStart(before, uptimeMs);
  const sentUs = fractionUs > 0 ? secondUs + fractionUs : steady(byUptimeUs, secondUs, 1e6);
  const off = steady(before?.offUs || undefined, Math.round(nowUs - sentUs), OFF_JITTER_US);
  return { sentUs, uptimeMs, offUs: Math.abs(off) > OFF_MAX_US ? off : 0 };
};

/** Whether the clock was right before, or its offset has more than doubled or changed its sign. Drift does neither. */
export const hasGoneWrong = (before: Clock | undefined, now: Clock): boolean => {
  const knownUs = before?.offUs ?? 0;
  return Math.abs(now.offUs - knownUs) > Math.abs(knownUs);
};

/** The latest time, by our clock, at which a flow in this packet can have ended. */
export const untilOf = ({ sentUs, offUs }: Clock): number => sentUs + offUs + OFF_MAX_US;

/** Converts the exporter's uptime `then` to an absolute time. Uptimes wrap around after 49 days. */
export const sinceStart = ({ sentUs, uptimeMs = 0 }: Clock, then: number): number =>
  sentUs - ((uptimeMs - then) | 0) * 1e3;

/** Reordering and delays explain this much of an unexpected uptime. */
const ASTRAY_MS = 10_000;

/** Whether the uptime has gone back. After 25 days that looks like a wrap, but one that would need more time than has passed. */
export const hasRestarted = (before: Clock, now: Clock): boolean => {
  if (before.uptimeMs === undefined || now.uptimeMs === undefined) return false;
  const stepMs = (now.uptimeMs - before.uptimeMs) | 0;
  const passedMs = Math.max(0, untilOf(now) - untilOf(before)) / 1e3;
  return stepMs < -ASTRAY_MS || (now.uptimeMs < before.uptimeMs && stepMs > passedMs + ASTRAY_MS);
};

const ROUND_US = 2 ** 32 * 1e3;

type Times = {
  readonly firstUs: number;
  readonly lastUs: number;
  readonly isTimeUnknown: boolean;
};

/** Returns a time from whichever encoding the record uses, or NaN. `start` is the exporter's boot time, or NaN if unknown. */
const momentOf = (
  absoluteUs: number,
  agoUs: number,
  uptime: number,
  clock: Clock,
  start: number,
): number => {
  if (!Number.isNaN(absoluteUs)) return absoluteUs;
  if (!Number.isNaN(agoUs)) return clock.sentUs - agoUs;
  if (Number.isNaN(uptime)) return Number.NaN;
  if (clock.uptimeMs !== undefined) return sinceStart(clock, uptime);
  // IPFIX uptimes also wrap at 32 bits, so choose the period that is closest to the export time.
  const us = start + uptime * 1e3;
  return us + Math.round((clock.sentUs - us) / ROUND_US) * ROUND_US;
};

/** The times of a record's first and last packet. A record without times gets its export time. */
export const timesOf = (numbers: Float64Array, clock: Clock, bootUs: number | undefined): Times => {
  const { sentUs, offUs } = clock;
  const start = Number.isNaN(numbers[N.bootUs]) ? (bootUs ?? Number.NaN) : numbers[N.bootUs]!;
  const firstUptime = numbers[N.firstUptime]!;
  const lastUptime = numbers[N.lastUptime]!;
  const ended = momentOf(numbers[N.lastUs]!, numbers[N.lastAgoUs]!, lastUptime, clock, start);
  const began = momentOf(numbers[N.firstUs]!, numbers[N.firstAgoUs]!, firstUptime, clock, start);
  const durationUs = numbers[N.durationUs]!;
  const last = Number.isNaN(ended) ? began + durationUs : ended;
  const first = Number.isNaN(began) ? ended - durationUs : began;
  if (!Number.isNaN(first) && !Number.isNaN(last)) {
    return { firstUs: first + offUs, lastUs: last + offUs, isTimeUnknown: false };
  }
  // The duration is known even if the exporter's boot time is not.
  const tookUs = durationUs || ((lastUptime - firstUptime) | 0) * 1e3;
  const lastUs = (Number.isNaN(last) ? sentUs : last) + offUs;
  return { firstUs: lastUs - Math.max(0, tookUs), lastUs, isTimeUnknown: true };
};
