/** Converts the times of a flow to our clock. Exporters count from their boot, from 1970, or backwards from the packet's time. */
import type { Clock } from './domain.ts';
import { N } from './elements.ts';

/** Version 9 and IPFIX say whole seconds; beyond this a clock is wrong, and ours counts. */
const OFF_MAX_US = 5e6;

/** The difference of two clocks seems to vary by a second that is cut off, and by the time that a packet takes. */
const OFF_JITTER_US = 2e6;

/** `known` as long as what is measured anew agrees with it so well. */
const steady = (known: number | undefined, measured: number, jitter: number): number =>
  known !== undefined && Math.abs(measured - known) < jitter ? known : measured;

/**
 * The clock of a packet that came at `nowUs`; its head is complete. It goes on from that of the packet `before`: by whole seconds
 * alone, the flows of two packets would move against each other, and an answer could come before its question.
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

/** By our clock, until when a flow can have been that is told with this one. */
export const untilOf = ({ sentUs, offUs }: Clock): number => sentUs + offUs + OFF_MAX_US;

/** What the exporter's uptime was `then`, as a time; uptimes go round after 49 days. */
export const sinceStart = ({ sentUs, uptimeMs = 0 }: Clock, then: number): number =>
  sentUs - ((uptimeMs - then) | 0) * 1e3;

const ROUND_US = 2 ** 32 * 1e3;

type Times = {
  readonly firstUs: number;
  readonly lastUs: number;
  readonly isTimeUnknown: boolean;
};

/** One of the ways in which a moment is said, NaN where none of them is. `start`: of the exporter, NaN where that is not known. */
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
  // IPFIX counts from the start in 32 bits as well: the round that is closest to the packet is meant.
  const us = start + uptime * 1e3;
  return us + Math.round((clock.sentUs - us) / ROUND_US) * ROUND_US;
};

/** Times of the first and last packet of a record. Without any, the flow was when it was told. */
export const timesOf = (numbers: Float64Array, clock: Clock, bootUs: number | undefined): Times => {
  const { sentUs, offUs } = clock;
  const start = Number.isNaN(numbers[N.bootUs]) ? (bootUs ?? Number.NaN) : numbers[N.bootUs]!;
  const firstUptime = numbers[N.firstUptime]!;
  const lastUptime = numbers[N.lastUptime]!;
  const last = momentOf(numbers[N.lastUs]!, numbers[N.lastAgoUs]!, lastUptime, clock, start);
  const first = momentOf(numbers[N.firstUs]!, numbers[N.firstAgoUs]!, firstUptime, clock, start);
  if (!Number.isNaN(first) && !Number.isNaN(last)) {
    return { firstUs: first + offUs, lastUs: last + offUs, isTimeUnknown: false };
  }
  // How long it took is known even where the start of the exporter is not.
  const tookMs = lastUptime - firstUptime;
  const lastUs = (Number.isNaN(last) ? sentUs : last) + offUs;
  return { firstUs: lastUs - (tookMs > 0 ? tookMs * 1e3 : 0), lastUs, isTimeUnknown: true };
};
