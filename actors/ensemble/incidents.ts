/** One attack is one incident: all sightings of the same source, target and threat within the cool-down. */

import { admit, type CrowdedLru, newCrowdedLru } from '#proto/crowded-lru.ts';
import { holds, type Lru, newLru, peek, touch } from '#proto/lru.ts';
import { unreachable } from '#proto/result.ts';
import type { Threat } from '#proto/threats.ts';
import type { EnsembleConfig } from './config.ts';
import { accusersOf, add, type Incident, newIncident, type Sighting } from './incident.ts';
import { soleName } from './names.ts';
import type { RateLimits } from './rate-limits.ts';
import { reports } from './reporting.ts';
import { isProven, type Subject } from './subjects.ts';

type Newest = {
  about: Subject | undefined;
  threat: Threat | undefined;
  keys: Keys | undefined;
};

export type Incidents = {
  readonly open: CrowdedLru<Incident>;
  /** When an address was last part of an incident with a specific threat, in ms of capture time. */
  readonly named: CrowdedLru<number>;
  /** By target, the key of the newest single-source flood, and when it was last sighted. */
  readonly lone: CrowdedLru<{ readonly key: string; readonly lastMs: number }>;
  /** The targets of scans and password guessing that did not fit in their incident, by `furtherKey`. */
  readonly further: Lru<string, true>;
  readonly limits: RateLimits;
  begun: number;
  /** Incidents that were evicted while they went on, and that no metric has counted yet. */
  displaced: number;
  /** A cache of the last sighting. During a flood it repeats. */
  readonly newest: Newest;
};
export const newIncidents = (): Incidents => ({
  open: newCrowdedLru(),
  named: newCrowdedLru(),
  lone: newCrowdedLru(),
  further: newLru(),
  limits: newCrowdedLru(),
  begun: 0,
  displaced: 0,
  newest: { about: undefined, threat: undefined, keys: undefined },
});

/** `own` is the key of the sighting's own incident. If that is not open, the sighting joins one of `others` if it can. */
type Keys = { readonly own: string; readonly others: readonly string[] };

/**
 * Scans and password guessing are keyed by source, distributed floods by target, and single-source floods by both. A flow does not
 * show whether its source is the only one, so it joins the other flows to its target, or an incident found by windows. A window joins
 * those flows if they have its source, or if both have many sources.
 */
export const incidentKeys = (threat: Threat, subject: Subject): Keys => {
  const { kind, source, target } = subject;
  const pair = `${source || '*'}>${target || '*'}`;
  const flows = `denial|${target}`;
  switch (threat) {
    case 'ddos':
    case 'dos':
      if (kind === 'flow') return { own: flows, others: [`dos|${pair}`, `ddos|*>${target}`] };
      return { own: threat === 'ddos' ? `ddos|*>${target}` : `dos|${pair}`, others: [flows] };
    case 'port_scan':
    case 'brute_force':
    case 'data_exfil':
      return { own: `${threat}|${source || subject.sourceNetwork || pair}`, others: [] };
    case 'malware_c2':
    case 'anomaly':
      return { own: `${threat}|${pair}`, others: [] };
    default:
      return unreachable(threat);
  }
};

/** The keys of all floods that a window may continue, whether it is taken for `dos` or for `ddos`. */
export const floodKeysOf = ({ lone }: Incidents, subject: Subject): readonly string[] => {
  const { own, others } = incidentKeys('dos', subject);
  const ofFew = `dos|*>${subject.target}`;
  return [
    own,
    ...others,
    ofFew,
    peek(lone, subject.target)?.key ?? ofFew,
    incidentKeys('ddos', subject).own,
  ];
};

const coolDownMs = (config: EnsembleConfig, threat: Threat): number => {
  const isSlow = threat === 'malware_c2' || threat === 'data_exfil';
  return 1000 * (isSlow ? Math.max(config.slowCoolDownS, config.coolDownS) : config.coolDownS);
};

/** Time between an incident and a sighting, before it or after; 0 where they overlap. */
const gapMs = (incident: Incident, subject: Pick<Subject, 'firstMs' | 'lastMs'>): number =>
  Math.max(0, subject.firstMs - incident.lastMs, incident.firstMs - subject.lastMs);

/** The reported incidents that have not ended by this capture time. The table keeps the others too, for flows that arrive late. */
export const countOngoing = (config: EnsembleConfig, { open }: Incidents, atMs: number): number => {
  const now = { firstMs: atMs, lastMs: atMs };
  let count = 0;
  for (const one of open.values) {
    if (one.tellings > 0 && gapMs(one, now) <= coolDownMs(config, one.threat)) count += 1;
  }
  return count;
};

/** Whether the rules reported this source for flooding this target, or several, before this flow began. A mere burst is over by then. */
export const isFlooding = (
  config: EnsembleConfig,
  { open }: Incidents,
  subject: Subject,
): boolean =>
  [subject.target, '*'].some((target) => {
    const flood = peek(open, `dos|${subject.source}>${target}`);
    if (flood === undefined || !accusersOf(flood, '').includes('rules')) return false;
    // A few dozen stalled connections say nothing about the other flows of their address.
    if (flood.isOnlySlow === true) return false;
    return subject.firstMs > flood.toldMs && gapMs(flood, subject) <= config.coolDownS * 1000;
  });

const isRecent = (config: EnsembleConfig, atMs: number, { lastMs }: Subject): boolean =>
  Math.abs(lastMs - atMs) <= config.coolDownS * 1000;

/** A host in an incident with a specific threat is not also reported as a generic anomaly. */
const isNamed = (config: EnsembleConfig, incidents: Incidents, subject: Subject): boolean =>
  [subject.source, subject.target].some((address) => {
    const atMs = peek(incidents.named, address);
    return atMs !== undefined && isRecent(config, atMs, subject);
  });

/**
 * Each host in a flood on random ports looks like a scanner, but belongs to the known flood. A host that completes connections
 * meanwhile really is scanning, and the flood must not hide that. Only in a flood of connections may a web scanner be one of the bots.
 */
const isPartOfFlood = (
  config: EnsembleConfig,
  { open }: Incidents,
  { subject, vote }: Sighting,
): boolean => {
  if (vote.threat !== 'port_scan' || subject.target === '') return false;
  if (isProven(vote.threat, subject)) return false;
  // Carpet bombing has no target, and its senders together look like one scanner of the network.
  const carpet = subject.sourceNetwork === undefined ? [] : ['ddos|*>'];
  return [`ddos|*>${subject.target}`, `dos|*>${subject.target}`, ...carpet].some((key) => {
    const flood = peek(open, key);
    if (flood === undefined || gapMs(flood, subject) > config.coolDownS * 1000) return false;
    return flood.hasConnections === true || !isProven(flood.threat, subject);
  });
};

const furtherKey = ({ number }: Incident, target: string): string => `${number}>${target}`;

const noteTarget = (
  config: EnsembleConfig,
  { further }: Incidents,
  incident: Incident,
  { target }: Subject,
): void => {
  if (incident.threat !== 'port_scan' && incident.threat !== 'brute_force') return;
  if (incident.targets.has(target)) return;
  touch(further, furtherKey(incident, target), true, config.incidentsMax);
};

/** Password guessing, scans and floods also look like beaconing, but their target is not a C2 server. */
const isKnownAttack = (
  config: EnsembleConfig,
  { open, further }: Incidents,
  { subject, vote }: Sighting,
): boolean => {
  const { source, target } = subject;
  if (vote.threat !== 'malware_c2' || source === '' || target === '') return false;
  return [`brute_force|${source}`, `port_scan|${source}`, `dos|${source}>${target}`].some((key) => {
    const known = peek(open, key);
    if (known === undefined) return false;
    if (!known.targets.has(target) && !holds(further, furtherKey(known, target))) return false;
    return gapMs(known, subject) <= config.coolDownS * 1000;
  });
};

/** Windows arrive in the order of their ends, give or take their span of at most a minute. */
const WINDOW_LATE_MAX_MS = 120_000;

/**
 * Whether the sighting continues the incident. After the clock was set back it does not, because the incident would not be reported
 * again until the clock has caught up. Flows may arrive much later than they end, so their own times do not show such a step.
 */
const continues = (config: EnsembleConfig, incident: Incident, sighting: Sighting): boolean => {
  const { subject, vote, isRecorded, clockMs = Number.POSITIVE_INFINITY } = sighting;
  if (gapMs(incident, subject) > coolDownMs(config, vote.threat)) return false;
  if (isRecorded === true) return true;
  if (subject.kind === 'flow') return incident.lastMs - clockMs <= WINDOW_LATE_MAX_MS;
  return (incident.counted.totals.at(-1)?.endsMs ?? 0) - subject.lastMs <= WINDOW_LATE_MAX_MS;
};

/** The key of the open incident that the sighting belongs to. */
const find = (
  config: EnsembleConfig,
  { open }: Incidents,
  { own, others }: Keys,
  sighting: Sighting,
): string | undefined => {
  const { subject, vote } = sighting;
  const known = peek(open, own);
  if (known !== undefined && continues(config, known, sighting)) return own;
  const source = vote.threat === 'ddos' ? '' : subject.source;
  for (const key of others) {
    const other = peek(open, key);
    if (other === undefined || !continues(config, other, sighting)) continue;
    if (subject.kind === 'flow' || soleName(other.sources) === source) return key;
  }
  return undefined;
};

/** Reuses the keys of the previous sighting if it had the same kind, addresses and threat. */
const keysLike = (newest: Incidents['newest'], threat: Threat, subject: Subject): Keys => {
  const { kind, source, target } = subject;
  if (subject.sourceNetwork !== undefined) return incidentKeys(threat, subject);
  const { about, keys } = newest;
  const isSame = about?.kind === kind && about.source === source && about.target === target;
  if (isSame && keys !== undefined && newest.threat === threat) return keys;
  newest.about = subject;
  newest.threat = threat;
  newest.keys = incidentKeys(threat, subject);
  return newest.keys;
};

/** A `dos` window without a clear source joins the single-source flood on the same target, unless that has ended. */
const keysOf = (
  config: EnsembleConfig,
  incidents: Incidents,
  { subject, vote }: Sighting,
): Keys => {
  const keys = keysLike(incidents.newest, vote.threat, subject);
  if (vote.threat !== 'dos' || subject.kind === 'flow') return keys;
  const { source, target } = subject;
  if (source !== '' && target !== '') {
    const flood = { key: keys.own, lastMs: subject.lastMs };
    const goesOn = ({ lastMs }: typeof flood): boolean => isRecent(config, lastMs, subject);
    admit(incidents.lone, target, flood, config.incidentsMax, goesOn);
    return keys;
  }
  const lone = peek(incidents.lone, target)?.key;
  const known = lone === undefined ? undefined : peek(incidents.open, lone);
  // The drop of one source does not end a flood that others take part in.
  const hasOthers = known?.toldDroppable === true && soleName(known.sources) === '';
  const hasEnded = known !== undefined && gapMs(known, subject) > config.coolDownS * 1000;
  return lone === undefined || hasOthers || hasEnded ? keys : { own: lone, others: keys.others };
};

/** Records that both addresses are part of an incident with a specific threat. The table has room for two for each incident. */
const name = (config: EnsembleConfig, incidents: Incidents, subject: Subject): void => {
  const { source, target, lastMs } = subject;
  const goesOn = (atMs: number): boolean => isRecent(config, atMs, subject);
  if (source !== '') admit(incidents.named, source, lastMs, 2 * config.incidentsMax, goesOn);
  if (target !== '') admit(incidents.named, target, lastMs, 2 * config.incidentsMax, goesOn);
};

/** Adds a sighting, and returns the incident if a report is due. */
export const sight = (
  config: EnsembleConfig,
  incidents: Incidents,
  sighting: Sighting,
): Incident | undefined => {
  const { subject, vote } = sighting;
  if (isPartOfFlood(config, incidents, sighting) && !sighting.isAlone?.()) return undefined;
  if (isKnownAttack(config, incidents, sighting)) return undefined;
  if (vote.threat === 'anomaly') {
    if (isNamed(config, incidents, subject)) return undefined;
  } else {
    name(config, incidents, subject);
  }
  const keys = keysOf(config, incidents, sighting);
  const found = find(config, incidents, keys, sighting);
  const key = found ?? keys.own;
  const known = found === undefined ? undefined : peek(incidents.open, found);
  if (known === undefined) incidents.begun += 1;
  const incident = known ?? newIncident(incidents.begun, sighting);
  const goesOn = (one: Incident): boolean => gapMs(one, subject) <= config.coolDownS * 1000;
  const gone = admit(incidents.open, key, incident, config.incidentsMax, goesOn);
  if (gone?.wasInUse === true) incidents.displaced += 1;
  add(incident, sighting);
  noteTarget(config, incidents, incident, subject);
  return reports(config, incidents.limits, incident, sighting) ? incident : undefined;
};
