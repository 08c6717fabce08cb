/**
 * One attack is one incident: all sightings of the same source, target and threat within the cool-down. It is reported when it first
 * has enough confidence. It is reported again, citing the first report, when its source becomes eligible for a drop, when it has
 * grown by the growth factor, or after `repeatS`.
 */
import { renew } from '#proto/bounded-map.ts';
import { unreachable } from '#proto/result.ts';
import type { Threat } from '#proto/threats.ts';
import type { EnsembleConfig } from './config.ts';
import { addFlow, addWindow, type Counted, countsOf, newCounted } from './counts.ts';
import { beganWithin } from './density.ts';
import { addName, onlyName, soleName } from './names.ts';
import { ENGINES, type Engine } from './protocol.ts';
import { isProven, type Subject } from './subjects.ts';
import { ACCUSES_FROM, type Vote } from './vote.ts';

export type Sighting = {
  readonly subject: Subject;
  readonly vote: Vote;
  readonly severity: number;
  /** Engines whose voice was recalled from what others did to the same target. */
  readonly ofOthers?: readonly Engine[];
};

export type Incident = {
  /** From 1, in the order of their beginning. */
  readonly number: number;
  threat: Threat;
  firstMs: number;
  lastMs: number;
  readonly counted: Counted;
  flowSightings: number;
  /** When the newest flows of a flood that has not been told began. */
  begins: readonly number[];
  windowSightings: number;
  /** Sources that what was sighted could not have come from unless they sent it: nobody forged them. */
  readonly proven: Set<string>;
  /** Of its sources, those behind which several clients were seen. */
  readonly shared: Set<string>;
  /** Passwords are only presumed to be guessed, by the sizes of flows. */
  isPresumed?: boolean;
  /** By source, the engines that have accused it. */
  readonly accusers: Map<string, Set<Engine>>;
  readonly sources: Map<string, number>;
  readonly targets: Map<string, number>;
  /** The targets again, with those of what is held against the source alone. */
  readonly peers: Map<string, number>;
  readonly ports: Set<number>;
  confidence: number;
  severity: number;
  /** Packets when it was told last; 0 = not told yet. */
  toldPackets: number;
  /** `lastMs` when it was told last. */
  toldMs: number;
  /** It has been told that its source may be dropped. */
  toldDroppable: boolean;
  tellings: number;
};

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
  begun: number;
  /** What was sighted last: in a flood it is the same each time, and already behind all others in the maps. */
  readonly newest: Newest;
};
export const newIncidents = (): Incidents => ({
  open: new Map(),
  named: new Map(),
  lone: new Map(),
  begun: 0,
  newest: {
    ...{ key: '', source: '', target: '' },
    ...{ about: undefined, threat: undefined, keys: undefined },
  },
});

export const ACCUSERS_MIN = 2;
/**
 * The model judges single flows and `math` a change of habit, so both agree that an API client which has become busier is a flood.
 * Only a rule knows how much is too much, and only from the score at which it reports by itself.
 */
const FLOOD_RULE_FROM = 0.9;

export const isDenial = (threat: Threat): boolean => threat === 'dos' || threat === 'ddos';

/** The engines that have accused this source; without one, those that have spoken for the incident at all. */
export const accusersOf = ({ accusers }: Incident, source: string): Engine[] =>
  ENGINES.filter((engine) =>
    source === ''
      ? accusers.values().some((engines) => engines.has(engine))
      : accusers.get(source)?.has(engine),
  );

/**
 * Whether everything of this source may be dropped: nobody forged its address, nobody else is behind it, and two engines
 * that know nothing of each other accuse it. Any of them can be wrong; who is blocked by mistake pays for it.
 */
export const isDroppable = (incident: Incident, source: string): boolean => {
  const { proven, shared, isPresumed } = incident;
  if (source === '' || !proven.has(source) || shared.has(source) || isPresumed) return false;
  const accusers = accusersOf(incident, source);
  if (isDenial(incident.threat) && !accusers.includes('rules')) return false;
  return accusers.length >= ACCUSERS_MIN;
};

const PORTS_MAX = 64;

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
      return { own: `${threat}|${source}`, others: [] };
    case 'malware_c2':
    case 'anomaly':
      return { own: `${threat}|${pair}`, others: [] };
    default:
      return unreachable(threat);
  }
};

const newIncident = (number: number, { subject, vote }: Sighting): Incident => ({
  number,
  threat: vote.threat,
  firstMs: subject.firstMs,
  lastMs: subject.lastMs,
  counted: newCounted(),
  flowSightings: 0,
  begins: [],
  windowSightings: 0,
  proven: new Set(),
  shared: new Set(),
  accusers: new Map(),
  sources: new Map(),
  targets: new Map(),
  peers: new Map(),
  ports: new Set(),
  confidence: 0,
  severity: 0,
  toldPackets: 0,
  toldMs: 0,
  toldDroppable: false,
  tellings: 0,
});

const addStanding = (incident: Incident, { subject, vote, ofOthers }: Sighting): void => {
  const { source } = subject;
  if (isProven(vote.threat, subject)) incident.proven.add(source);
  if (subject.isShared === true) incident.shared.add(source);
  if (subject.isForgeable === true) return;
  const accusers = incident.accusers.get(source) ?? new Set();
  incident.accusers.set(source, accusers);
  for (const { engine, score } of vote.voices) {
    const from = engine === 'rules' && isDenial(vote.threat) ? FLOOD_RULE_FROM : ACCUSES_FROM;
    if (score >= from && !ofOthers?.includes(engine)) accusers.add(engine);
  }
};

const add = (incident: Incident, sighting: Sighting): void => {
  const { subject, vote, severity } = sighting;
  incident.firstMs = Math.min(incident.firstMs, subject.firstMs);
  incident.lastMs = Math.max(incident.lastMs, subject.lastMs);
  if (subject.kind === 'flow') {
    addFlow(incident.counted, subject);
    incident.flowSightings += 1;
    if (isDenial(vote.threat) && incident.tellings === 0) {
      incident.begins = beganWithin(incident.begins, subject.firstMs);
    }
  } else {
    incident.windowSightings += 1;
    addWindow(incident.counted, subject);
  }
  addName(incident.sources, subject.source);
  // Only the sources that are kept can be named, and no others may take their places.
  if (incident.sources.has(subject.source)) addStanding(incident, sighting);
  if (vote.threat === 'brute_force' && subject.isPresumed === true) incident.isPresumed = true;
  addName(incident.targets, subject.target);
  addName(incident.peers, subject.peer ?? subject.target);
  for (const port of subject.ports) if (incident.ports.size < PORTS_MAX) incident.ports.add(port);
  if (vote.confidence >= incident.confidence) {
    incident.confidence = vote.confidence;
    incident.threat = vote.threat;
  }
  incident.severity = Math.max(incident.severity, severity);
};

/** Where several flood a target, its windows name none of them. They must not hide a source that its own windows convict. */
export const sourceOf = (incident: Incident): string => {
  const only = onlyName(incident.sources);
  return isDroppable(incident, only) ? only : soleName(incident.sources);
};

const hasDroppable = (incident: Incident): boolean =>
  incident.proven.size > 0 && isDroppable(incident, sourceOf(incident));

const isDue = (config: EnsembleConfig, incident: Incident, subject: Subject): boolean => {
  const { packets } = countsOf(incident.counted);
  if (incident.tellings > 0) {
    const goesOn = incident.lastMs - incident.toldMs >= config.repeatS * 1000;
    const hasGrown = packets >= incident.toldPackets * config.growthFactor;
    // Until then everybody who asks for the same is slowed down, too.
    return goesOn || hasGrown || (!incident.toldDroppable && hasDroppable(incident));
  }
  if (subject.kind === 'flow') {
    const { threat, begins, flowSightings } = incident;
    return (isDenial(threat) ? begins.length : flowSightings) >= config.flowsMin[threat];
  }
  return incident.threat !== 'anomaly' || incident.windowSightings >= config.anomalyWindowsMin;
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
  if (!isDue(config, incident, subject)) return undefined;
  incident.toldPackets = Math.max(1, countsOf(incident.counted).packets);
  incident.toldMs = incident.lastMs;
  incident.toldDroppable ||= hasDroppable(incident);
  incident.tellings += 1;
  return incident;
};
