/**
 * Detects floods in sampled or one-way flows. These do not show which packet was answered, and the windows count only the
 * samples themselves, so a flood could fill a link without reaching the limit of a rule. Here the samples are scaled up, and the
 * totals of each host and network are compared with each other and with their past.
 */
import type { EstimatedFlood } from '#proto/estimated-flood.ts';
import { FLOW, FLOW_MARK, floatsOf, recordsOf } from '#proto/flow-batch.ts';
import { isGroup } from '#proto/group-address.ts';
import type { HomeNetworks } from '#proto/home-networks.ts';
import { isV4At } from '#proto/ip.ts';
import { addressAt, digitsAt } from '#proto/known-addresses.ts';
import { LATE_MAX_S } from '#proto/late-flows.ts';
import { peek } from '#proto/lru.ts';
import { isInternalAt } from '#proto/private-networks.ts';
import type { MathConfig } from '../config.ts';
import type { Accusation, Flows } from '../habits/habits.ts';
import { type Kept, keptAt, newKept, settleAt } from '../habits/kept.ts';
import { type Direction, directionOf, isPartial, MINUTE_S } from './direction.ts';
import {
  BLIND_SYMPTOMS,
  KIND,
  type Kind,
  receivedKindOf,
  SYMPTOMS,
  type Symptom,
  sentKindOf,
} from './packet-kinds.ts';
import {
  type Alarm,
  addTo,
  groupOf,
  isSpread,
  newSurge,
  portOf,
  restart,
  type Surge,
} from './surge.ts';
import { advanceTo, limitOf, newVolume, showsResponses, type Volume } from './volume.ts';

export type Volumes = {
  readonly packetsMin: number;
  /** By the digits of the receiver's address, or by those of its /24 or /64. */
  readonly receivers: Kept<Volume>;
  /** The end of the newest flow, and the time for which flows have been seen, without gaps and steps of the clock. */
  newestS: number;
  watchedS: number;
  hasPorts: boolean;
};

export const newVolumes = ({ floodPacketsMin, habitPairsMax }: MathConfig): Volumes => ({
  packetsMin: floodPacketsMin,
  receivers: newKept(habitPairsMax),
  ...{ newestS: 0, watchedS: 0, hasPorts: false },
});

/** By then, the hosts that were busy at the start have a baseline. */
const BASELINE_AFTER_S = 3 * MINUTE_S;
/** Most receivers are remote clients with a sample or two, and must not evict the servers. */
const SETTLED_SAMPLES = 8;
/** Senders and ports are followed from this share of the lowest limit. */
const FOLLOWED_SHARE = 1 / 16;
/** The ensemble needs several flows for a report. In the pause between two alarms, a large flood rises far above its limit. */
const ALARM = { flows: 16, lastsS: 30, everyS: 5 } as const;
/** A host that samples its own traffic sees a burst of segments as one packet. */
const SEGMENT_BYTES_MAX = 1_500;

/** A single sender of misplaced datagrams may be a tunnel, so it must reach this multiple of the limit. */
const ALONE_FACTOR = 10;

const minuteOf = ({ watchedS }: Volumes): number => Math.floor(watchedS / MINUTE_S);

const tick = (volumes: Volumes, atS: number): void => {
  const stepS = atS - volumes.newestS;
  if (stepS > 0 && volumes.newestS > 0) volumes.watchedS += Math.min(MINUTE_S, stepS);
  if (stepS > 0 || stepS < -LATE_MAX_S) volumes.newestS = atS;
};

/** The keys of the host at `at` and of its network. */
const keysAt = (view: DataView, at: number): readonly [string, string] => {
  const digits = digitsAt(view, at);
  return [digits, isV4At(view, at) ? digits.slice(24, 30) : digits.slice(0, 16)];
};

const count = (volumes: Volumes, volume: Volume, kind: Kind, way: Direction, times = 1): void => {
  advanceTo(volume, minuteOf(volumes));
  volume.current[kind]! += times * way.estimate;
  volume.sampling = Math.max(volume.sampling, way.sampling);
};

/** Only those who have received something are looked up, so that forged senders take no room. */
const countSent = (volumes: Volumes, home: HomeNetworks, way: Direction): void => {
  const { view, from, to, payloadBytes } = way;
  const kind = sentKindOf(way);
  if (kind === undefined || isInternalAt(home, view, to, from)) return;
  const { settled, fresh } = volumes.receivers;
  const segments = payloadBytes > SEGMENT_BYTES_MAX ? payloadBytes / SEGMENT_BYTES_MAX : 1;
  for (const key of keysAt(view, from)) {
    const volume = peek(settled, key) ?? peek(fresh, key);
    if (volume !== undefined) count(volumes, volume, kind, way, segments);
  }
};

const symptomOf = (volume: Volume, kind: Kind): Symptom | undefined => {
  if (SYMPTOMS[kind]?.needs !== 'responses' || showsResponses(volume)) return SYMPTOMS[kind];
  return volume.isNetwork ? undefined : BLIND_SYMPTOMS[kind];
};

/** Undefined if the surge is no flood. */
const scopeOf = (
  { isNetwork }: Volume,
  { packets, senders, receivers }: Surge,
  kind: Kind,
  { view, from }: Direction,
  limit: number,
): EstimatedFlood['scope'] | undefined => {
  if (packets < limit) return undefined;
  if (isNetwork)
    return isSpread(receivers, limit) && isSpread(senders, limit) ? 'network' : undefined;
  if (isSpread(senders, limit)) return 'host';
  const isAlone = kind === KIND.misplaced && senders[groupOf(view, from)]! >= ALONE_FACTOR * limit;
  return isAlone ? 'pair' : undefined;
};

/** Each alarm starts the count again, so the alarms end when the flood does. */
const follow = (
  { packetsMin, watchedS }: Volumes,
  volume: Volume,
  kind: Kind,
  way: Direction,
): void => {
  const symptom = symptomOf(volume, kind);
  if (symptom === undefined) return;
  // A flow that was there from the start is part of the baseline, however late the router exports it.
  if (symptom.needs !== undefined && watchedS - way.seconds < BASELINE_AFTER_S) return;
  const { minute, usual } = volume;
  volume.surges ??= new Map();
  const surge = volume.surges.get(kind) ?? newSurge(minute);
  volume.surges.set(kind, surge);
  if (surge.minute !== minute) restart(surge, minute);
  addTo(surge, way);
  if (surge.alarm !== undefined && watchedS < surge.alarm.atS + ALARM.everyS) return;
  const limit = Math.round(limitOf(volume, kind, symptom, packetsMin));
  const scope = scopeOf(volume, surge, kind, way, limit);
  if (scope === undefined) return;
  const reached = scope === 'pair' ? ALONE_FACTOR * limit : limit;
  surge.alarm = {
    reasons: [
      { feature: symptom.feature, value: Math.round(surge.packets), limit: reached },
      { feature: 'habit.volume.usual', value: Math.round(usual[kind]!), limit: 0 },
      { feature: 'habit.volume.sampling', value: way.sampling, limit: 0 },
    ],
    flood: { scope, port: portOf(surge, usual[kind]!) },
    ...{ sender: digitsAt(way.view, way.from), atS: watchedS, flows: ALARM.flows },
  };
  volume.floodedMinutes ??= new Map();
  volume.floodedMinutes.set(kind, minute);
  restart(surge, minute);
};

const isFlagged = ({ flood, sender, atS, flows }: Alarm, way: Direction, nowS: number): boolean =>
  flows > 0 &&
  nowS <= atS + ALARM.lastsS &&
  (flood.port === 0 || flood.port === way.toPort) &&
  (flood.scope !== 'pair' || sender === digitsAt(way.view, way.from));

/** Returns the alarm that these packets are flagged for. That of their host goes before that of its network. */
const countReceived = (volumes: Volumes, home: HomeNetworks, way: Direction): Alarm | undefined => {
  const { view, from, to } = way;
  if (isInternalAt(home, view, from, to)) return undefined;
  const { receivers, packetsMin, watchedS } = volumes;
  const kind = receivedKindOf(way, volumes.hasPorts);
  const keys = keysAt(view, to);
  let flagged: Alarm | undefined;
  for (const key of keys) {
    const volume = keptAt(receivers, key, () => newVolume(minuteOf(volumes), key === keys[1]));
    count(volumes, volume, kind, way);
    const packets = volume.current[kind]!;
    if (packets + volume.received >= SETTLED_SAMPLES * way.sampling) settleAt(receivers, key);
    if (packets >= FOLLOWED_SHARE * packetsMin && !isGroup(addressAt(view, to)))
      follow(volumes, volume, kind, way);
    const alarm = volume.surges?.get(kind)?.alarm;
    if (alarm !== undefined && isFlagged(alarm, way, watchedS)) flagged ??= alarm;
  }
  return flagged;
};

export const judgeVolumes = (volumes: Volumes, home: HomeNetworks, batch: Flows): Accusation[] => {
  const [view, vectors] = [recordsOf(batch.columns), floatsOf(batch.vectors)];
  const accusations: Accusation[] = [];
  for (let subject = 0; subject < batch.flows; subject += 1) {
    if (!isPartial(view, subject)) continue;
    tick(volumes, FLOW.get.lastUs(view, subject) / 1e6);
    const forward = directionOf(view, subject, vectors, false);
    volumes.hasPorts ||= forward.fromPort > 0;
    countSent(volumes, home, forward);
    if ((FLOW.get.marks(view, subject) & FLOW_MARK.oneWay) === 0) {
      const backward = directionOf(view, subject, vectors, true);
      countSent(volumes, home, backward);
      countReceived(volumes, home, backward);
    }
    const alarm = countReceived(volumes, home, forward);
    if (alarm === undefined) continue;
    alarm.flows -= 1;
    const { reasons, flood } = alarm;
    const about = flood.scope === 'pair' ? 'both' : 'target';
    accusations.push({ subject, threat: 'ddos', reasons, about, flood });
  }
  return accusations;
};
