/** The packets that one host or network exchanges with other sites in a minute, by kind, and how many it usually does. */
import { KIND, KINDS, type Kind, type Symptom } from './packet-kinds.ts';
import type { Surge } from './surge.ts';

export type Volume = {
  readonly isNetwork: boolean;
  minute: number;
  /** Estimated packets of each kind in this minute and in the last one, and their peak before that. */
  current: number[];
  previous: readonly number[];
  usual: readonly number[];
  /** The packets that it has received and sent in those earlier minutes. */
  received: number;
  sent: number;
  /** The highest sampling rate of its flows. */
  sampling: number;
  /** By kind, the last minute in which the host was flooded. */
  floodedMinutes: Map<Kind, number> | undefined;
  /** Only kinds that come near a limit have an entry. */
  surges: Map<Kind, Surge> | undefined;
};

const NONE: readonly number[] = Array(KINDS).fill(0);

export const newVolume = (minute: number, isNetwork: boolean): Volume => ({
  isNetwork,
  minute,
  current: [...NONE],
  previous: NONE,
  usual: NONE,
  received: 0,
  sent: 0,
  sampling: 1,
  floodedMinutes: undefined,
  surges: undefined,
});

/** What was learned halves in an hour, so a burst that comes every hour stays below the limit. */
const KEPT_PER_MINUTE = 0.5 ** (1 / 60);

/** A minute is learned only after the next, because a flood may have begun in it. Nor is the minute learned in which one has ended. */
const closeMinute = (volume: Volume, minutes: number): void => {
  const kept = KEPT_PER_MINUTE ** minutes;
  const { floodedMinutes, previous, minute } = volume;
  volume.received *= kept;
  volume.sent *= kept;
  volume.usual = volume.usual.map((peak, kind) => {
    if ((floodedMinutes?.get(kind as Kind) ?? Number.NEGATIVE_INFINITY) >= minute - 2) return peak;
    volume[kind < KIND.sentData ? 'received' : 'sent'] += previous[kind]!;
    return Math.max(kept * peak, previous[kind]!);
  });
  volume.previous = volume.current;
  volume.current = [...NONE];
  volume.minute += minutes;
  for (const [kind, { alarm }] of volume.surges ?? [])
    if (alarm === undefined) volume.surges?.delete(kind);
};

export const advanceTo = (volume: Volume, minute: number): void => {
  if (minute > volume.minute) closeMinute(volume, 1);
  if (minute > volume.minute) closeMinute(volume, minute - volume.minute);
};

const SENT_SAMPLES_MIN = 8;
const SENT_SHARE_MIN = 1 / 4;

/** Whether the samples usually include the host's responses. Many routers see only what comes in, or translate what goes out. */
export const showsResponses = ({ sent, received, sampling }: Volume): boolean =>
  sampling > 1 && sent >= Math.max(SENT_SAMPLES_MIN * sampling, SENT_SHARE_MIN * received);

const SURGE_FACTOR = 4;

/** The packets of a kind in one minute from which they are a flood. */
export const limitOf = (
  { current, previous, usual, sampling }: Volume,
  kind: Kind,
  { explainedBy, samplesMin, needs, factor = 1 }: Symptom,
  packetsMin: number,
): number => {
  const lowest = Math.max(factor * packetsMin, samplesMin * sampling);
  // A flood that grows slowly is learned, so the baseline counts only so far where other kinds explain all legitimate packets.
  const learned = needs === undefined ? Math.min(lowest, usual[kind]!) : usual[kind]!;
  let limit = lowest + SURGE_FACTOR * learned;
  for (const [other, weight] of explainedBy) {
    // The two directions of a long flow may be exported in different minutes.
    const recent = current[other]! + (other >= KIND.sentData ? previous[other]! : 0);
    // The earlier traffic counts too, because the clients of a server that has failed keep trying.
    limit += weight * Math.max(recent, previous[other]!, usual[other]!);
  }
  return limit;
};
