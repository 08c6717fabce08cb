/**
 * Detects distributed floods in sampled or one-way flows. These do not show which packet was answered, and the windows count only the
 * samples themselves, so a flood could fill a link without reaching the limit of a rule. Here the samples are scaled up, and each
 * host's totals are compared with each other and with its past.
 */
import { isOfLog } from '#proto/context.ts';
import { F, FEATURE_COUNT, FLOW, FLOW_MARK, floatsOf, recordsOf } from '#proto/flow-batch.ts';
import { isGroup } from '#proto/group-address.ts';
import type { HomeNetworks } from '#proto/home-networks.ts';
import { TCP, UDP } from '#proto/ip.ts';
import { addressAt, digitsAt } from '#proto/known-addresses.ts';
import { LATE_MAX_S } from '#proto/late-flows.ts';
import { peek } from '#proto/lru.ts';
import { isInternalAt } from '#proto/private-networks.ts';
import type { MathConfig } from '../config.ts';
import type { Accusation, Flows } from '../habits/habits.ts';
import { type Kept, keptAt, newKept, settleAt } from '../habits/kept.ts';
import { type Direction, type Kind, receivedKindOf, SYMPTOMS, sentKindOf } from './packet-kinds.ts';
import { type Alarm, addTo, groupOf, newSurge, portOf, reaches, restart } from './surge.ts';
import { advanceTo, limitOf, newVolume, showsResponses, type Volume } from './volume.ts';

export type Volumes = {
  readonly packetsMin: number;
  /** By the address of the receiver. */
  readonly hosts: Kept<Volume>;
  /** The end of the newest flow, and the time for which flows have been seen, without gaps and steps of the clock. */
  newestS: number;
  watchedS: number;
  hasPorts: boolean;
};

export const newVolumes = ({ floodPacketsMin, habitPairsMax }: MathConfig): Volumes => ({
  packetsMin: floodPacketsMin,
  hosts: newKept(habitPairsMax),
  ...{ newestS: 0, watchedS: 0, hasPorts: false },
});

const MINUTE_S = 60;
/** By then, the hosts that were busy at the start have a baseline. */
const BASELINE_AFTER_S = 3 * MINUTE_S;
/** Most receivers are remote clients with a sample or two, and must not evict the servers. */
const SETTLED_SAMPLES = 8;
/** Senders and ports are followed from this share of the lowest limit. */
const FOLLOWED_SHARE = 1 / 16;
/** The ensemble needs several flows for a report. */
const ALARM = { flows: 16, lastsS: 30 } as const;
/** A host that samples its own traffic sees a burst of segments as one packet. */
const SEGMENT_BYTES_MAX = 1_500;

const { get, size, offset } = FLOW;

type Way = Direction & {
  /** The offsets of the addresses. */
  readonly from: number;
  readonly to: number;
  readonly sampling: number;
  /** The real packets, in at most one minute of the flow. */
  readonly estimate: number;
};

const wayOf = (view: DataView, row: number, vectors: Float32Array, isBack: boolean): Way => {
  const [source, destination] = [row * size + offset.source, row * size + offset.destination];
  const [sourcePort, destinationPort] = [get.sourcePort(view, row), get.destinationPort(view, row)];
  const first = row * FEATURE_COUNT;
  const packets = vectors[first + (isBack ? F.tot_bwd_pkts : F.tot_fwd_pkts)]!;
  const sampling = Math.max(1, get.sampling(view, row));
  const minutes = vectors[first + F.flow_duration]! / 1e6 / MINUTE_S;
  return {
    from: isBack ? destination : source,
    to: isBack ? source : destination,
    fromPort: isBack ? destinationPort : sourcePort,
    toPort: isBack ? sourcePort : destinationPort,
    protocol: get.protocol(view, row),
    packets,
    payloadBytes: vectors[first + (isBack ? F.bwd_pkt_len_mean : F.fwd_pkt_len_mean)]!,
    flags: isBack ? get.sampledBackwardFlags(view, row) : get.sampledForwardFlags(view, row),
    icmpType: isBack ? 0 : get.icmpType(view, row),
    sampling,
    estimate: (packets * sampling) / Math.max(1, minutes),
  };
};

const minuteOf = ({ watchedS }: Volumes): number => Math.floor(watchedS / MINUTE_S);

const tick = (volumes: Volumes, atS: number): void => {
  const stepS = atS - volumes.newestS;
  if (stepS > 0 && volumes.newestS > 0) volumes.watchedS += Math.min(MINUTE_S, stepS);
  if (stepS > 0 || stepS < -LATE_MAX_S) volumes.newestS = atS;
};

const count = (volumes: Volumes, host: Volume, kind: Kind, way: Way, packets: number): void => {
  advanceTo(host, minuteOf(volumes));
  host.current[kind]! += packets;
  host.sampling = Math.max(host.sampling, way.sampling);
};

/** Only hosts that have received something are looked up, so that forged senders take no room. */
const countSent = (volumes: Volumes, home: HomeNetworks, view: DataView, way: Way): void => {
  const kind = sentKindOf(way);
  if (kind === undefined || isInternalAt(home, view, way.to, way.from)) return;
  const key = digitsAt(view, way.from);
  const host = peek(volumes.hosts.settled, key) ?? peek(volumes.hosts.fresh, key);
  const segments = way.payloadBytes > SEGMENT_BYTES_MAX ? way.payloadBytes / SEGMENT_BYTES_MAX : 1;
  if (host !== undefined) count(volumes, host, kind, way, segments * way.estimate);
};

/** Each alarm starts the count again, so the alarms end when the flood does. */
const follow = (volumes: Volumes, host: Volume, kind: Kind, group: number, way: Way): void => {
  const { packetsMin, watchedS } = volumes;
  const symptom = SYMPTOMS[kind];
  if (symptom === undefined) return;
  if (symptom.needs === 'baseline' && watchedS < BASELINE_AFTER_S) return;
  if (symptom.needs === 'responses' && !showsResponses(host)) return;
  host.surges ??= new Map();
  const surge = host.surges.get(kind) ?? newSurge(host.minute);
  host.surges.set(kind, surge);
  if (surge.minute !== host.minute) restart(surge, host.minute);
  const port = way.protocol === TCP || way.protocol === UDP ? way.toPort : 0;
  addTo(surge, group, port, way.estimate);
  const limit = Math.round(limitOf(host, kind, symptom, packetsMin));
  if (!reaches(surge, limit)) return;
  const reasons = [
    { feature: symptom.feature, value: Math.round(surge.packets), limit },
    { feature: 'habit.volume.usual', value: Math.round(host.usual[kind]!), limit: 0 },
    { feature: 'habit.volume.sampling', value: way.sampling, limit: 0 },
  ] as const;
  surge.alarm = {
    reasons,
    port: portOf(surge),
    untilS: watchedS + ALARM.lastsS,
    flows: ALARM.flows,
  };
  host.floodedMinutes ??= new Map();
  host.floodedMinutes.set(kind, host.minute);
  restart(surge, host.minute);
};

/** Returns the newest alarm for such packets at their receiver. */
const countReceived = (
  volumes: Volumes,
  home: HomeNetworks,
  view: DataView,
  way: Way,
): Alarm | undefined => {
  if (isInternalAt(home, view, way.from, way.to)) return undefined;
  const key = digitsAt(view, way.to);
  const host = keptAt(volumes.hosts, key, () => newVolume(minuteOf(volumes)));
  const kind = receivedKindOf(way, volumes.hasPorts);
  count(volumes, host, kind, way, way.estimate);
  const packets = host.current[kind]!;
  if (packets + host.received >= SETTLED_SAMPLES * way.sampling) settleAt(volumes.hosts, key);
  if (packets >= FOLLOWED_SHARE * volumes.packetsMin && !isGroup(addressAt(view, way.to)))
    follow(volumes, host, kind, groupOf(view, way.from), way);
  return host.surges?.get(kind)?.alarm;
};

const UNUSABLE = FLOW_MARK.addressUnknown | FLOW_MARK.excerpt;

const isPartial = (view: DataView, row: number): boolean => {
  const marks = get.marks(view, row);
  if ((marks & (FLOW_MARK.sampled | FLOW_MARK.oneWay)) === 0) return false;
  return (marks & (FLOW_MARK.exported | UNUSABLE)) === FLOW_MARK.exported && !isOfLog(view, row);
};

export const judgeVolumes = (volumes: Volumes, home: HomeNetworks, batch: Flows): Accusation[] => {
  const [view, vectors] = [recordsOf(batch.columns), floatsOf(batch.vectors)];
  const accusations: Accusation[] = [];
  for (let subject = 0; subject < batch.flows; subject += 1) {
    if (!isPartial(view, subject)) continue;
    tick(volumes, get.lastUs(view, subject) / 1e6);
    const way = wayOf(view, subject, vectors, false);
    volumes.hasPorts ||= way.fromPort > 0;
    countSent(volumes, home, view, way);
    if ((get.marks(view, subject) & FLOW_MARK.oneWay) === 0) {
      const back = wayOf(view, subject, vectors, true);
      countSent(volumes, home, view, back);
      countReceived(volumes, home, view, back);
    }
    const alarm = countReceived(volumes, home, view, way);
    if (alarm === undefined || alarm.flows === 0 || volumes.watchedS > alarm.untilS) continue;
    const { reasons, port } = alarm;
    if (port !== 0 && port !== way.toPort) continue;
    alarm.flows -= 1;
    accusations.push({ subject, threat: 'ddos', reasons, about: 'target', floodedPort: port });
  }
  return accusations;
};
