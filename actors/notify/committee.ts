/** Follows the validators' messages to find committed detections and to detect a lost quorum. */

import { type JsonObject, parseJsonObject } from '#proto/json.ts';
import { plain } from '#proto/text.ts';
import type { AnomalyEvent } from '#proto/wire/anomaly.ts';
import { raise, settle } from './matters.ts';
import { type Detection, drop, keep, type State } from './state.ts';

const DETECTIONS_MAX = 10_000;
const INCIDENT = 'incident/';
const NO_QUORUM = 'no-quorum';
const NO_QUORUM_SEVERITY = 10;
const MS_PER_S = 1000;

/** Returns f+1, the number of validators that includes at least one honest one. */
const believersNeeded = ({ roles }: State): number =>
  Math.floor(((roles?.validators ?? 1) - 1) / 3) + 1;

const newDetection = (): Detection => ({
  ...{ heardMs: 0, incident: '', type: '', severity: 0, facts: {} },
  ...{ committedBy: [], admitted: false, rejectedBy: [], isSettled: false },
});

const textIn = (payload: JsonObject, field: string): string => {
  const value = payload[field];
  return typeof value === 'string' ? plain(value, 64) : '';
};

const countIn = (payload: JsonObject, field: string): number => {
  const value = payload[field];
  return typeof value === 'number' ? value : 0;
};

const placesOf = (source: string, target: string): string =>
  `${source === '' ? ' from several sources (or a protected one)' : ` from ${source}`}${
    target === '' ? ' to several targets (or a protected one)' : ` to ${target}`
  }`;

/**
 * Finds the incident that a detection belongs to. A restarted detector reports an ongoing attack as new, but it counts as the same
 * incident unless it has paused.
 */
const incidentOf = ({ kept, config }: State, detection: Detection, atMs: number): string => {
  const { incident, type, facts } = detection;
  if (kept.matters.has(`${INCIDENT}${incident}`)) return incident;
  for (const [key, { kind, facts: known, changedMs, alias }] of kept.matters) {
    if (alias === incident) return key.slice(INCIDENT.length);
    const isAlike =
      known.type === type && known.source === facts.source && known.target === facts.target;
    if (kind === 'incident' && isAlike && atMs - changedMs < config.repeatMs) {
      return key.slice(INCIDENT.length);
    }
  }
  return incident;
};

/** Reports the incident once f+1 validators have committed the detection in the same block. */
const tellIncident = (state: State, height: string, detection: Detection, atMs: number): void => {
  const cited = detection.incident;
  detection.incident = incidentOf(state, detection, atMs);
  const { type, severity, facts, incident } = detection;
  const key = `${INCIDENT}${incident}`;
  const known = state.kept.matters.get(key);
  const worst = Math.max(severity, known?.severity ?? 0);
  const { source = '', target = '', packets = 0 } = facts;
  // The packet count is reported again only when its order of magnitude changes.
  const magnitude = Math.floor(Math.log10(Math.max(1, Number(packets))));
  const text = `${type}${placesOf(String(source), String(target))}, severity ${worst}`;
  const said = { ...facts, type, height: Number(height) };
  const sign = [type, source, target, worst, magnitude].join(' ');
  const news = { kind: 'incident', severity: worst, text, facts: said, sign } as const;
  raise(state, key, cited === incident ? news : { ...news, alias: cited }, atMs);
};

/**
 * Whether the detection waits and nothing has been committed since. One that no validator has admitted counts only while all validators
 * are silent, because some are rejected without a reply.
 */
const showsStall = (state: State, { heardMs, isSettled, admitted }: Detection): boolean =>
  !isSettled && state.committedMs < heardMs && (admitted || state.validatorMs < heardMs);

const forget = (state: State, id: string): void => {
  state.unheard.delete(id);
  drop(state, 'detections', id);
};

/**
 * Reports on unknown detections have a limit of their own. One on a forgotten detection would otherwise evict the next that waits, whose
 * reports would evict another, until none is left.
 */
const makeRoom = (state: State): void => {
  const { kept, unheard } = state;
  if (unheard.size > DETECTIONS_MAX) forget(state, unheard.values().next().value!);
  while (kept.detections.size - unheard.size > DETECTIONS_MAX) {
    const [oldest, next] = kept.detections;
    // The oldest is spared while it shows a stall. In a flood, none would otherwise be kept for `stallMs`.
    forget(state, showsStall(state, oldest![1]) ? next![0] : oldest![0]);
  }
};

/** The height at which f+1 validators have committed the detection, if they have. */
const agreedHeight = (state: State, { committedBy }: Detection): string | undefined => {
  const needed = believersNeeded(state);
  const heights = committedBy.map((word) => word.split(':', 1)[0]!);
  return heights.find((one) => heights.filter((other) => other === one).length >= needed);
};

const judge = (state: State, id: string, detection: Detection, atMs: number): void => {
  keep(state, 'detections', id, detection);
  if (detection.heardMs === 0) state.unheard.add(id);
  else state.unheard.delete(id);
  makeRoom(state);
  if (detection.heardMs === 0) return;
  const height = agreedHeight(state, detection);
  if (height !== undefined) {
    detection.isSettled = true;
    state.committedMs = atMs;
    settle(state, NO_QUORUM, 'the validators commit again', atMs);
    tellIncident(state, height, detection, atMs);
  } else if (detection.rejectedBy.length >= believersNeeded(state)) detection.isSettled = true;
};

const detectionOf = ({ kept }: State, id: string): Detection =>
  kept.detections.get(id) ?? newDetection();

/** The caller has verified the signature, role and hashes. */
export const detected = (state: State, event: AnomalyEvent, atMs: number): void => {
  const detection = detectionOf(state, event.id);
  if (detection.heardMs > 0) return;
  const parsed = parseJsonObject(event.payload);
  const payload = parsed.ok ? parsed.value : {};
  const previous = textIn(payload, 'previous');
  const first = state.kept.detections.get(previous)?.incident ?? '';
  detection.heardMs = atMs;
  detection.incident = first || previous || event.id;
  detection.type = plain(event.type, 64).replaceAll('_', ' ');
  detection.severity = event.severity;
  detection.facts = {
    ...{ source: textIn(payload, 'src_ip'), target: textIn(payload, 'dst_ip') },
    ...{ packets: countIn(payload, 'packets'), flows: countIn(payload, 'flows') },
    ...{ detector: plain(event.source, 64), detection: event.id },
  };
  judge(state, event.id, detection, atMs);
};

const said = (words: string[], word: string): string[] =>
  words.includes(word) ? words : [...words, word];

export const committed = (
  state: State,
  ids: readonly string[],
  height: number,
  validator: string,
  atMs: number,
): void => {
  for (const id of ids) {
    const detection = detectionOf(state, id);
    // An honest validator names one height; a faulty one must not make the list grow.
    const hasSpoken = detection.committedBy.some((word) => word.endsWith(`:${validator}`));
    // A rejection is not final: the signer sends a detection that came too late again, under the same id.
    const isTold = detection.isSettled && agreedHeight(state, detection) !== undefined;
    if (isTold || hasSpoken) continue;
    detection.committedBy = [...detection.committedBy, `${height}:${validator}`];
    judge(state, id, detection, atMs);
  }
};

export const validated = (
  state: State,
  id: string,
  accepted: boolean,
  validator: string,
  atMs: number,
): void => {
  const detection = detectionOf(state, id);
  if (detection.isSettled) return;
  if (accepted) detection.admitted = true;
  else detection.rejectedBy = said(detection.rejectedBy, validator);
  judge(state, id, detection, atMs);
};

/**
 * Reports a lost quorum if detections wait and nothing is committed. Waiting time counts only up to when the topics were last read to
 * their end.
 */
export const watchQuorum = (state: State, atMs: number): void => {
  const { kept, caughtUpMs, config, openedMs } = state;
  if (kept.matters.get(NO_QUORUM)?.isOver === false) return;
  const readMs = Math.min(caughtUpMs.commits, caughtUpMs.evidenceRequests);
  let waiting = 0;
  for (const detection of kept.detections.values()) {
    const isOld = readMs - Math.max(detection.heardMs, openedMs) >= config.stallMs;
    if (isOld && showsStall(state, detection)) waiting++;
  }
  if (waiting === 0) return;
  const seconds = Math.round(config.stallMs / MS_PER_S);
  const text = `the validators have committed nothing for ${seconds} s, though detections wait: there is no quorum, or this node does not hear them`;
  const news = { kind: NO_QUORUM, severity: NO_QUORUM_SEVERITY, text, sign: 'stalled' } as const;
  raise(state, NO_QUORUM, { ...news, facts: { waiting } }, atMs);
};
