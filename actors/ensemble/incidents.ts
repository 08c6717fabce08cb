/** One attack is one incident: all sightings of the same source, target and threat within the cool-down. */
import { renew } from '#proto/bounded-map.ts';
import { unreachable } from '#proto/result.ts';
import type { Threat } from '#proto/threats.ts';
import type { EnsembleConfig } from './config.ts';
import { accusersOf, add, type Incident, newIncident, type Sighting } from './incident.ts';
import { soleName } from './names.ts';
import type { RateLimits } from './rate-limits.ts';
import { reports } from './reporting.ts';
import { isProven, type Subject } from './subjects.ts';

type Newest = {
  key: string;
  /** Both ends, as they were named. */
  source: string;
  target: string;
  about: Subject | undefined;
  threat: Threat | undefined;
  keys: Keys | undefined;
};

export type Incidents = {
  readonly open: Map<string, Incident>;
  /** When an address was last part of an incident with a name, capture time, ms. */
  readonly named: Map<string, number>;
  /** Key of the newest flood of one source, by target. */
  readonly lone: Map<string, string>;
  readonly limits: RateLimits;
  begun: number;
  /** What was sighted last: in a flood it is the same each time, and already behind all others in the maps. */
  readonly newest: Newest;
};
export const newIncidents = (): Incidents => ({
  open: new Map(),
  named: new Map(),
  lone: new Map(),
  limits: new Map(),
  begun: 0,
  newest: {
    ...{ key: '', source: '', target: '' },
    ...{ about: undefined, threat: undefined, keys: undefined },
  },
});

/** `own`: the incident that a sighting begins; `others`: those that it joins first, where they are open. */
type Keys = { readonly own: string; readonly others: readonly string[] };

/**
 * Scans and guessing have a source in common, floods of many sources a target, those of one source both. A single flow
 * cannot tell whether its source is the only one: it joins what windows found, or the flows of its target; and
 * a window joins those flows where they have its source, or are of many as it is.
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
      return { own: `${threat}|${source || pair}`, others: [] };
    case 'malware_c2':
    case 'anomaly':
      return { own: `${threat}|${pair}`, others: [] };
    default:
      return unreachable(threat);
  }
};

const coolDownMs = (config: EnsembleConfig, threat: Threat): number => {
  const isSlow = threat === 'malware_c2' || threat === 'data_exfil';
  return 1000 * (isSlow ? Math.max(config.slowCoolDownS, config.coolDownS) : config.coolDownS);
};

/** Time between an incident and a sighting, before it or after; 0 where they overlap. */
const gapMs = (incident: Incident, subject: Subject): number =>
  Math.max(0, subject.firstMs - incident.lastMs, incident.firstMs - subject.lastMs);

/** Whether the rules have reported that this source floods this target, and it has begun this flow since: a burst is over by then. */
export const isFlooding = (
  config: EnsembleConfig,
  { open }: Incidents,
  subject: Subject,
): boolean => {
  const flood = open.get(`dos|${subject.source}>${subject.target}`);
  if (flood === undefined || !accusersOf(flood, '').includes('rules')) return false;
  return subject.firstMs > flood.toldMs && gapMs(flood, subject) <= config.coolDownS * 1000;
};

/** What has a name already is not reported as a nameless anomaly, too. */
const isNamed = (config: EnsembleConfig, incidents: Incidents, subject: Subject): boolean =>
  [subject.source, subject.target].some((address) => {
    const atMs = incidents.named.get(address);
    return atMs !== undefined && Math.abs(subject.lastMs - atMs) <= config.coolDownS * 1000;
  });

/**
 * Each of many hosts that flood a target at any port looks like somebody who scans it. It is one attack, which has its name
 * already. Who completes connections meanwhile scans: a flood must not hide that.
 */
const isPartOfFlood = (
  config: EnsembleConfig,
  { open }: Incidents,
  { subject, vote }: Sighting,
): boolean => {
  if (vote.threat !== 'port_scan' || subject.target === '') return false;
  const flood = open.get(`ddos|*>${subject.target}`) ?? open.get(`dos|*>${subject.target}`);
  if (flood === undefined || isProven(vote.threat, subject)) return false;
  return gapMs(flood, subject) <= config.coolDownS * 1000;
};

/** Guessing, scanning and flooding are regular calls, too: what they hit is no master of theirs. */
const isKnownAttack = (
  config: EnsembleConfig,
  { open }: Incidents,
  { subject, vote }: Sighting,
): boolean => {
  const { source, target } = subject;
  if (vote.threat !== 'malware_c2' || source === '' || target === '') return false;
  return [`brute_force|${source}`, `port_scan|${source}`, `dos|${source}>${target}`].some((key) => {
    const known = open.get(key);
    if (known === undefined || !known.targets.has(target)) return false;
    return gapMs(known, subject) <= config.coolDownS * 1000;
  });
};

const find = (
  config: EnsembleConfig,
  incidents: Incidents,
  { own, others }: Keys,
  { subject, vote }: Sighting,
): string | undefined => {
  const isOpen = (key: string): boolean => {
    const known = incidents.open.get(key);
    return known !== undefined && gapMs(known, subject) <= coolDownMs(config, vote.threat);
  };
  if (isOpen(own)) return own;
  return others.find((key) => {
    if (!isOpen(key)) return false;
    if (subject.kind === 'flow') return true;
    const sole = soleName(incidents.open.get(key)?.sources ?? new Map());
    return sole === (vote.threat === 'ddos' ? '' : subject.source);
  });
};

/** Those of the sighting before, where it was about the same. */
const keysLike = (newest: Incidents['newest'], threat: Threat, subject: Subject): Keys => {
  const { kind, source, target } = subject;
  const { about, keys } = newest;
  const isSame = about?.kind === kind && about.source === source && about.target === target;
  if (isSame && keys !== undefined && newest.threat === threat) return keys;
  newest.about = subject;
  newest.threat = threat;
  newest.keys = incidentKeys(threat, subject);
  return newest.keys;
};

/** A flood whose source is not plain for once belongs to the one whose source was. */
const keysOf = (
  config: EnsembleConfig,
  incidents: Incidents,
  { subject, vote }: Sighting,
): Keys => {
  const keys = keysLike(incidents.newest, vote.threat, subject);
  if (vote.threat !== 'dos' || subject.kind === 'flow') return keys;
  const { source, target } = subject;
  if (source !== '' && target !== '') {
    renew(incidents.lone, target, keys.own, config.incidentsMax);
    return keys;
  }
  const lone = incidents.lone.get(target);
  const known = lone === undefined ? undefined : incidents.open.get(lone);
  // The drop of one source does not end a flood that others take part in.
  const hasOthers = known?.toldDroppable === true && soleName(known.sources) === '';
  return lone === undefined || hasOthers ? keys : { own: lone, others: keys.others };
};

/** Notes that both ends are part of an incident with a name. */
const name = (config: EnsembleConfig, incidents: Incidents, subject: Subject): void => {
  const { named, newest } = incidents;
  const { source, target, lastMs } = subject;
  const isKnown = newest.source === source && newest.target === target;
  for (const address of [source, target]) {
    if (address === '') continue;
    if (isKnown) named.set(address, lastMs);
    else renew(named, address, lastMs, config.incidentsMax);
  }
  newest.source = source;
  newest.target = target;
};

/** Adds a sighting; returns the incident when it is to be told (again). */
export const sight = (
  config: EnsembleConfig,
  incidents: Incidents,
  sighting: Sighting,
): Incident | undefined => {
  const { subject, vote } = sighting;
  if (isPartOfFlood(config, incidents, sighting)) return undefined;
  if (isKnownAttack(config, incidents, sighting)) return undefined;
  if (vote.threat === 'anomaly') {
    if (isNamed(config, incidents, subject)) return undefined;
  } else {
    name(config, incidents, subject);
  }
  const keys = keysOf(config, incidents, sighting);
  const found = find(config, incidents, keys, sighting);
  const key = found ?? keys.own;
  const known = found === undefined ? undefined : incidents.open.get(found);
  if (known === undefined) incidents.begun += 1;
  const incident = known ?? newIncident(incidents.begun, sighting);
  if (known === undefined || key !== incidents.newest.key) {
    renew(incidents.open, key, incident, config.incidentsMax);
    incidents.newest.key = key;
  }
  add(incident, sighting);
  return reports(config, incidents.limits, incident, sighting) ? incident : undefined;
};
