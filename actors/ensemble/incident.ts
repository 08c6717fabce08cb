/** What is known of one attack, and whether that is enough to drop its source. */
import { isDenial, type Threat } from '#proto/threats.ts';
import type { AttackVector } from './attack-vectors.ts';
import { addFlow, addWindow, type Counted, newCounted } from './counts.ts';
import { beganWithin } from './density.ts';
import { addName, onlyName, soleName } from './names.ts';
import { ENGINES, type Engine } from './protocol.ts';
import type { RateLimit } from './rate-limits.ts';
import { isProven, type Subject } from './subjects.ts';
import { ACCUSES_FROM, type Reason, statisticOf, type Vote } from './vote.ts';

export type Sighting = {
  readonly subject: Subject;
  readonly vote: Vote;
  readonly severity: number;
  /** Engines whose opinion was recalled from other sources' traffic to the same target. */
  readonly ofOthers?: readonly Engine[];
  /** The limits of rules that the subject has passed. */
  readonly reasons?: readonly Reason[];
  /** The vectors of a flood, as far as the sighting shows them. */
  readonly vectors?: readonly AttackVector[];
  /** Whether no other source searches the target. That takes a pass over the batch, so it is asked only during a flood. */
  readonly isAlone?: () => boolean;
  /** It comes from a recording, whose times may be out of order. */
  readonly isRecorded?: boolean;
  /** The capture time that the source has reached, if the batch shows it. */
  readonly clockMs?: number | undefined;
};

export type Incident = {
  /** Incidents are numbered from 1 in the order in which they begin. */
  readonly number: number;
  threat: Threat;
  firstMs: number;
  lastMs: number;
  readonly counted: Counted;
  flowSightings: number;
  /** The start times of a flood's newest flows, until the flood is first reported. */
  begins: readonly number[];
  windowSightings: number;
  /** Sources whose sighted traffic cannot have been spoofed. */
  readonly proven: Set<string>;
  /** Source addresses that several clients were seen to share. */
  readonly shared: Set<string>;
  /** Its first sighting had completed connections. Later windows of a flood may hold little but the server's other clients. */
  readonly hasConnections?: boolean;
  /** Password guessing is only presumed, for example from flow sizes. */
  isPresumed?: boolean;
  /** In its windows, the rules have counted only stalled or idle connections, and no flood. */
  isOnlySlow?: boolean;
  /** By source, the engines that have accused it. */
  readonly accusers: Map<string, Set<Engine>>;
  readonly sources: Map<string, number>;
  readonly targets: Map<string, number>;
  /** Like `targets`, but including the targets of findings that concern only the source. */
  readonly peers: Map<string, number>;
  /** By protocol, because a policy applies all ports of a report to its one protocol. Agents refuse a port for ICMP. */
  readonly ports: Map<string, Set<number>>;
  confidence: number;
  severity: number;
  /** The packet count at the last report; 0 before the first. */
  toldPackets: number;
  /** `lastMs` at the last report, not counting reports that only ask for a rate limit. */
  toldMs: number;
  /** `lastMs` of the newest report from which a policy may have come. */
  policyMs: number;
  /** The same for reports that are confident enough for a policy under the default genesis. */
  confidentMs: number;
  toldSeverity: number;
  /** The rate limit on its target that the newest report asks for. */
  limit: RateLimit | undefined;
  /** A report has already said that the source may be dropped. */
  toldDroppable: boolean;
  tellings: number;
};

export const ACCUSERS_MIN = 2;
/**
 * The model judges single flows and `math` a change of habit, so both agree that an API client which has become busier is a flood.
 * Only a rule knows how much is too much, and only from the score at which it reports by itself.
 */
const FLOOD_RULE_FROM = 0.9;

/** The calibrated score from which an engine counts towards a drop. */
export const accusesFrom = (engine: Engine, threat: Threat): number =>
  engine === 'rules' && isDenial(threat) ? FLOOD_RULE_FROM : ACCUSES_FROM;

/** In a server's window, `math` sees only that the traffic has risen. That is no evidence against a client while the server copes. */
export const isHarmlessRise = (engine: Engine, subject: Subject): boolean =>
  engine === 'math' && subject.isCoping === true;

/** Whether the engine's score is no evidence against the source, although it counts for the report. */
export const isExcused = (engine: Engine, threat: Threat, subject: Subject): boolean =>
  isHarmlessRise(engine, subject) || (isDenial(threat) && subject.mayBeOutage === true);

const isPresumedGuessing = (threat: Threat, subject: Subject): boolean =>
  threat === 'brute_force' && subject.isPresumed === true;

/** Whether a window is too uncertain for a drop. That also holds for the flows which recall its scores. */
export const isDoubtful = (threat: Threat, subject: Subject): boolean =>
  subject.isForgeable === true || isPresumedGuessing(threat, subject);

/** The engines that flagged this source. If `source` is '', the engines that flagged any part of the incident. */
export const accusersOf = ({ accusers }: Incident, source: string): Engine[] =>
  ENGINES.filter((engine) =>
    source === ''
      ? accusers.values().some((engines) => engines.has(engine))
      : accusers.get(source)?.has(engine),
  );

/**
 * Whether all traffic from this source may be dropped. Its address must be neither spoofed nor shared, and two independent engines
 * must have flagged it, because any one engine can be wrong and a wrong block harms a legitimate user.
 */
export const isDroppable = (incident: Incident, source: string): boolean => {
  const { proven, shared, isPresumed } = incident;
  if (source === '' || !proven.has(source) || shared.has(source) || isPresumed) return false;
  const accusers = incident.accusers.get(source);
  if (accusers === undefined || accusers.size < ACCUSERS_MIN) return false;
  return !isDenial(incident.threat) || accusers.has('rules');
};

const PORTS_MAX = 64;

export const newIncident = (number: number, { subject, vote }: Sighting): Incident => ({
  number,
  threat: vote.threat,
  firstMs: subject.firstMs,
  lastMs: subject.lastMs,
  counted: newCounted(),
  flowSightings: 0,
  begins: [],
  windowSightings: 0,
  proven: new Set(),
  hasConnections: isProven(vote.threat, subject),
  shared: new Set(),
  accusers: new Map(),
  sources: new Map(),
  targets: new Map(),
  peers: new Map(),
  ports: new Map(),
  confidence: 0,
  severity: 0,
  toldPackets: 0,
  toldMs: 0,
  policyMs: 0,
  confidentMs: Number.NEGATIVE_INFINITY,
  toldSeverity: 0,
  limit: undefined,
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
    if (score < accusesFrom(engine, vote.threat) || ofOthers?.includes(engine)) continue;
    if (!isExcused(engine, vote.threat, subject)) accusers.add(engine);
  }
};

const addPorts = (incident: Incident, { protocol, ports }: Subject): void => {
  const known = incident.ports.get(protocol) ?? new Set();
  incident.ports.set(protocol, known);
  for (const port of ports) if (known.size < PORTS_MAX) known.add(port);
};

const SLOW_STATISTICS: ReadonlySet<string> = new Set([
  ...['stalls', 'splitStalls', 'slowRequests'],
  ...['heldConnections', 'splitHeldConnections'],
]);

const addPace = (incident: Incident, { reasons = [] }: Sighting): void => {
  if (reasons.length === 0 || incident.isOnlySlow === false) return;
  incident.isOnlySlow = reasons.every((reason) => SLOW_STATISTICS.has(statisticOf(reason)));
};

export const add = (incident: Incident, sighting: Sighting): void => {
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
    addPace(incident, sighting);
  }
  addName(incident.sources, subject.source);
  // A report can name only the sources that are kept, so no state is stored for the others.
  if (incident.sources.has(subject.source)) addStanding(incident, sighting);
  if (isPresumedGuessing(vote.threat, subject)) incident.isPresumed = true;
  addName(incident.targets, subject.target);
  addName(incident.peers, subject.peer ?? subject.target);
  addPorts(incident, subject);
  if (vote.confidence >= incident.confidence) {
    incident.confidence = vote.confidence;
    incident.threat = vote.threat;
  }
  incident.severity = Math.max(incident.severity, severity);
};

/** A target's windows name no source if several flood it. That must not hide a source that its own windows prove droppable. */
export const sourceOf = (incident: Incident): string => {
  const only = onlyName(incident.sources);
  return isDroppable(incident, only) ? only : soleName(incident.sources);
};

export const hasDroppable = (incident: Incident): boolean =>
  incident.proven.size > 0 && isDroppable(incident, sourceOf(incident));
