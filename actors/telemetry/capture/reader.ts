/** Turns the chunks of one capture file into batches of PACKET records, and counts every frame. */
import { PACKET } from '#proto/flow-batch.ts';
import { batchCopy } from '../batch-memory.ts';
import { correctStrays, newTimeline, PACKET_TIMES, YEAR_US } from '../stray-times.ts';
import { lastHeaders, newTunnels, readDatagram, type Tunnels } from './datagram.ts';
import { isDuplicate, newRecent, type Recent } from './duplicates.ts';
import { type Frame, framing, newFrame } from './framing.ts';
import { datagramOffset, NONE } from './link.ts';
import { type Neighbours, newNeighbours, readNeighbour } from './neighbours.ts';
import { append, unread } from './queue.ts';
import { trustIn } from './tunnel.ts';

export type CaptureCounts = {
  /** Packets in the file, as any reader of captures counts them. */
  packets: number;
  /** Frames that are not IP (ARP, LLDP ...), including those counted in `unknown` and `encrypted`. */
  notIp: number;
  /** The number of frames with an unknown link type, and the last such type (-1 if there was none). */
  unknown: number;
  unknownLink: number;
  /** Encrypted wireless frames. */
  encrypted: number;
  malformed: number;
  /** Copies of packets that were already counted (duplicates.ts). */
  duplicates: number;
  /** Tunnel packets that were not decapsulated because they could be forged (tunnel.ts). They count as ordinary packets. */
  closedTunnels: number;
  /** Packets that got the time of their neighbours (stray-times.ts). */
  strayTimes: number;
  /** The size of the longest frame with IP, and how many frames of that size end before their datagram does, as a snap length causes. */
  longestBytes: number;
  snapped: number;
};

export type Batch = { readonly count: number; readonly bytes: Uint8Array };

/** A malformed packet, for the log. */
export type Malformed = { readonly number: number; readonly timeUs: number };

export type ReaderState = 'reading' | 'not-a-capture' | 'corrupt';

export type CaptureReader = {
  readonly counts: CaptureCounts;
  /** Full batches that these bytes completed. */
  push(chunk: Uint8Array): Batch[];
  /** Takes a frame from a live capture, and returns the batch if that frame filled it. */
  see(frame: Frame): Batch | undefined;
  /** The last, shorter batch, if any; and whether the file ended within a record. */
  end(): { readonly batch: Batch | undefined; readonly truncated: boolean };
  state(): ReaderState;
  /** Time of the last packet of the file once it has ended, microseconds since 1970. */
  lastUs(): number;
};

const { offset: P } = PACKET;

const noCounts = (): CaptureCounts => ({
  ...{ packets: 0, notIp: 0, unknown: 0, unknownLink: -1 },
  ...{ encrypted: 0, malformed: 0, duplicates: 0, closedTunnels: 0, strayTimes: 0 },
  ...{ longestBytes: 0, snapped: 0 },
});

const DUPLICATE = 1;

/** `why`: DUPLICATE, or one of NONE. */
const countLeftOut = (counts: CaptureCounts, why: number, link: number): void => {
  if (why === DUPLICATE) counts.duplicates += 1;
  else counts.notIp += 1;
  if (why === NONE.encrypted) counts.encrypted += 1;
  if (why !== NONE.unknownLink) return;
  counts.unknown += 1;
  counts.unknownLink = link;
};

/** What a reader remembers from one frame to the next, and passes on to the next file of its recording. */
export type Memory = {
  readonly tunnels: Tunnels;
  readonly neighbours: Neighbours;
  readonly recent: Recent;
};

export const newMemory = (tunnelsFrom: readonly string[]): Memory => ({
  tunnels: newTunnels(trustIn(tunnelsFrom)),
  neighbours: newNeighbours(),
  recent: newRecent(),
});

/** The IP header decides, because a mirror that truncates packets leaves no trace of their length in the frame. */
const countSnapped = (counts: CaptureCounts, { at, captured }: Frame): void => {
  if (captured > counts.longestBytes) {
    counts.longestBytes = captured;
    counts.snapped = 0;
  }
  if (captured === counts.longestBytes && lastHeaders.endAt > at + captured) counts.snapped += 1;
};

/** Writes record `row`. Returns 0 if the record is to be kept, and otherwise DUPLICATE or one of NONE. */
const readFrame = (
  frame: Frame,
  view: DataView,
  row: number,
  { tunnels, neighbours, recent }: Memory,
  counts: CaptureCounts,
): number => {
  const at = datagramOffset(frame);
  if (at === NONE.notIp && readNeighbour(neighbours, frame, view, row)) return 0;
  if (at < 0) return at;
  const outcome = readDatagram(frame, at, view, row, tunnels);
  if (outcome !== 'packet') return outcome === 'not-ip' ? NONE.notIp : NONE.cut;
  countSnapped(counts, frame);
  return isDuplicate(recent, frame, lastHeaders, view, row) ? DUPLICATE : 0;
};

export const captureReader = (
  fileIndex: number,
  batchMax: number,
  onMalformed: (packet: Malformed) => void = () => undefined,
  memory: Memory = newMemory([]),
): CaptureReader => {
  const frames = framing();
  const frame = newFrame();
  const counts = noCounts();
  const timeline = newTimeline(PACKET_TIMES);
  let state: ReaderState = 'reading';
  const bytes = new Uint8Array(PACKET.size * batchMax);
  const view = new DataView(bytes.buffer);
  let count = 0;

  const cut = (mayWait: boolean): Batch => {
    const judged = correctStrays(timeline, view, count, mayWait);
    counts.strayTimes = timeline.strays;
    const batch = { count: judged, bytes: batchCopy(bytes.subarray(0, judged * PACKET.size)) };
    bytes.copyWithin(0, judged * PACKET.size, count * PACKET.size);
    count -= judged;
    return batch;
  };
  const malformed = ({ timeUs }: Frame): void => {
    counts.malformed += 1;
    onMalformed({ number: counts.packets, timeUs });
  };
  const take = (frame: Frame): void => {
    counts.packets += 1;
    const why = readFrame(frame, view, count, memory, counts);
    counts.closedTunnels = memory.tunnels.closed;
    if (why !== 0)
      return why === NONE.cut ? malformed(frame) : countLeftOut(counts, why, frame.link);
    const base = count * PACKET.size;
    view.setFloat64(base + P.timeUs, frame.timeUs, true);
    view.setFloat64(base + P.number, counts.packets, true);
    view.setUint32(base + P.fileIndex, fileIndex, true);
    count += 1;
  };
  const push = (chunk: Uint8Array): Batch[] => {
    const batches: Batch[] = [];
    append(frames.queue, chunk);
    while (state === 'reading') {
      const taken = frames.take(frame);
      if (taken === 'more') break;
      if (taken === 'frame') take(frame);
      else if (taken === 'bad-record') {
        counts.packets += 1;
        malformed(frame);
      } else state = taken;
      if (count === batchMax) batches.push(cut(true));
    }
    return batches;
  };
  const see = (one: Frame): Batch | undefined => {
    take(one);
    return count === batchMax ? cut(true) : undefined;
  };
  const end = () => {
    const truncated = unread(frames.queue) > 0 || frames.queue.skipBytes > 0;
    return { batch: count > 0 ? cut(false) : undefined, truncated };
  };
  const lastUs = (): number =>
    Math.abs(frame.timeUs - timeline.lastUs) > YEAR_US ? timeline.lastUs : frame.timeUs;
  return { counts, push, see, end, state: () => state, lastUs };
};
