/** Applies each record of the bus to feedback's state, after checking its signature and its sender's role. */

import { HARMS_CLIENTS, isOfBadCopy } from '#proto/ack-codes.ts';
import { checkAnomalyPayload, uncappedScoreOf } from '#proto/anomaly-payload.ts';
import { hex } from '#proto/bytes.ts';
import type { JsonObject } from '#proto/json.ts';
import { holds } from '#proto/lru.ts';
import { rolesBy } from '#proto/roles.ts';
import { messageId } from '#proto/wire/ai-signature.ts';
import { decodeControl, verifyControl } from '#proto/wire/control.ts';
import { verifyDetection } from '#proto/wire/detection-copy.ts';
import type { ControlKind } from '#proto/wire/topics.ts';
import type { BusRecord } from '#runtime/bus/record.ts';
import { disputes, finish, recount, sawAck, sawPolicy, say, sayHeight, touched } from './ledger.ts';
import { type Anomaly, type Report, report } from './lifecycle.ts';
import { shortText } from './protocol.ts';
import type { Fx, HeardTopic, Missed, State } from './state.ts';

const MS_PER_S = 1000;
/** Commit times are kept for this many blocks. No latency is measured for the policies of older blocks. */
const HEIGHTS_MAX = 4096;

const refused = (fx: Fx, topic: HeardTopic, code: string): void => {
  fx.emit(`refused_${topic}`, 1);
  fx.log('warn', 'a message of the bus is refused', { topic, code });
};

const control = <K extends ControlKind>(
  state: State,
  kind: K,
  topic: HeardTopic,
  record: BusRecord,
  fx: Fx,
) => {
  const verified = verifyControl(kind, record.value, {
    crypto: state.crypto,
    roleOf: rolesBy(state.roles!),
  });
  if (verified.ok) return verified.value;
  refused(fx, topic, verified.error.code);
  return undefined;
};

const context = (state: State, atMs: number) => ({
  validators: state.roles!.validators,
  windowMax: state.config.acceptanceWindow,
  atMs,
});

/** Applies a validator's report on an anomaly, and emits counters and latencies for the resulting transitions. */
const tell = (state: State, id: string, word: Report, record: BusRecord, fx: Fx, atMs: number) => {
  const before = state.ledger.open.get(id);
  if (disputes(state.ledger, id, word)) {
    const { kind: said, validator } = word;
    fx.emit('words_against_final_states', 1);
    fx.log('info', 'a validator contradicts the final state of a detection, which is kept', {
      ...{ anomaly: id, state: 'COMMITTED', said, validator },
    });
  }
  for (const moved of say(state.ledger, id, word, context(state, atMs))) {
    fx.emit(`anomalies_${moved.toLowerCase()}`, 1);
    if (moved !== 'COMMITTED' || before === undefined) continue;
    fx.emit('flow_to_commit_seconds', Math.max(0, atMs - before.detectedAtMs) / MS_PER_S);
    fx.emit('commit_to_feedback_seconds', Math.max(0, atMs - record.timestampMs) / MS_PER_S);
  }
};

/** Applies the answers that the store has kept. The records behind them were verified when they were read. */
export const recall = (state: State, missed: Missed, fx: Fx, atMs: number): void => {
  const { ledger } = state;
  const { reports, acks, repeated, committedLate, outcomes } = missed;
  for (const [id, final] of repeated) finish(ledger, id, final);
  for (const id of committedLate) {
    if (holds(ledger.finished, id)) finish(ledger, id, 'COMMITTED');
    fx.emit('anomalies_committed', 1);
  }
  if (outcomes !== undefined) recount(ledger, outcomes, state.config.acceptanceWindow);
  for (const { id, word } of reports) {
    for (const moved of say(ledger, id, word, context(state, atMs))) {
      fx.emit(`anomalies_${moved.toLowerCase()}`, 1);
    }
  }
  for (const { id, acked } of acks) {
    const track = ledger.policies.get(id);
    if (track?.acked === '') track.acked = acked;
  }
};

const textOf = (payload: JsonObject, field: string): string => {
  const value = payload[field];
  return typeof value === 'string' ? value : '';
};

/** A valid anomaly of another implementation may have a payload that is not of our kind, and then has only its confidence. */
const scoreIn = (payload: JsonObject): Pick<Anomaly, 'score'> => {
  const parsed = checkAnomalyPayload(payload);
  const score = parsed.ok ? uncappedScoreOf(parsed.value) : undefined;
  return score === undefined ? {} : { score };
};

const published = (state: State, record: BusRecord, fx: Fx, atMs: number): void => {
  const { crypto, roles } = state;
  const verified = verifyDetection(record.value, { crypto, roleOf: rolesBy(roles!) });
  if (!verified.ok) return refused(fx, 'anomalies', verified.error.code);
  const event = verified.value;
  const id = messageId(event.producerId, event.contentHash, state.crypto);
  if (state.ledger.open.has(id) || holds(state.ledger.finished, id)) return;
  const detectedAtMs = state.detected.get(hex(event.contentHash)) ?? record.timestampMs;
  // The payload has been verified, so it is a JSON object.
  const payload: JsonObject = JSON.parse(new TextDecoder().decode(event.payload));
  const anomaly: Anomaly = {
    id,
    type: event.type,
    source: event.source,
    srcIp: shortText(textOf(payload, 'src_ip')),
    dstIp: shortText(textOf(payload, 'dst_ip')),
    severity: event.severity,
    confidence: event.confidence,
    ...scoreIn(payload),
    detectedAtMs,
    state: 'PUBLISHED',
    transitions: [
      { state: 'DETECTED', atMs: detectedAtMs, cause: 'detection' },
      { state: 'PUBLISHED', atMs: record.timestampMs, cause: 'bus' },
    ],
    admittedBy: [],
    rejectedBy: [],
    committedBy: [],
    height: 0,
  };
  state.ledger.open.set(id, anomaly);
  fx.emit('anomalies_published', 1);
  const early = state.ledger.early.get(id) ?? [];
  state.ledger.early.delete(id);
  for (const word of early) {
    for (const moved of report(anomaly, word, state.roles!.validators, atMs)) {
      fx.emit(`anomalies_${moved.toLowerCase()}`, 1);
    }
  }
  touched(state.ledger, anomaly, state.config.acceptanceWindow);
};

const validated = (state: State, record: BusRecord, fx: Fx, atMs: number): void => {
  // Half of these records concern evidence, which is not tracked. They are skipped before the costly signature check.
  const said = decodeControl('evidence-request', record.value);
  if (said.ok && said.value.anomalyId === '') return;
  const event = control(state, 'evidence-request', 'evidenceRequests', record, fx);
  if (event === undefined || event.requestType !== 'validation_result') return;
  const validator = hex(event.producerId);
  const word: Report = event.evidenceAccepted
    ? { kind: 'admitted', validator }
    : { kind: 'rejected', validator, reason: event.rejectionReason };
  tell(state, event.anomalyId, word, record, fx, atMs);
};

/**
 * A bus may still hold the messages of an earlier chain with the same keys, and they do not name their chain. But every block is
 * later than its genesis, and `timestamp` is the time of a block, so no clock can make a message of this chain look older.
 */
const isOfEarlierChain = (
  { genesisS }: State,
  { timestamp }: { readonly timestamp: number },
): boolean => timestamp < genesisS;

const committed = (state: State, record: BusRecord, fx: Fx, atMs: number): void => {
  const event = control(state, 'commit', 'commits', record, fx);
  if (event === undefined) return;
  const validator = hex(event.producerId);
  const said = `${hex(event.blockHash)} ${hex(event.stateRoot)}`;
  // A run waits only for derived policies, because an operator's policies are not caused by its source.
  const word = { validator, said, policies: event.derivedPolicyCount ?? event.policyCount };
  if (!isOfEarlierChain(state, event)) {
    sayHeight(state.ledger, event.height, word, state.roles!.validators);
    noteCommit(state, event.height, record.timestampMs);
  }
  // The anomalies of an earlier chain are on the bus as well, and would stay open without their commits.
  for (const id of event.anomalyIds) {
    tell(state, id, { kind: 'committed', validator, height: event.height }, record, fx, atMs);
  }
};

const noteCommit = ({ committedAtMs }: State, height: number, atMs: number): void => {
  if (committedAtMs.has(height)) return;
  committedAtMs.set(height, atMs);
  if (committedAtMs.size > HEIGHTS_MAX) committedAtMs.delete(committedAtMs.keys().next().value!);
};

/** Records an acknowledgement. Its latency is measured with the agent's clock, which must agree with that of the bus. */
const acknowledged = (state: State, record: BusRecord, fx: Fx, atMs: number): void => {
  const event = control(state, 'policy-ack', 'policyAcks', record, fx);
  if (event === undefined) return;
  const { policyId, result, appliedAtMs } = event;
  const key = hex(event.producerId);
  const { controllerInstance: agent, errorCode: code, reason } = event;
  // An agent that does not send `ackedAtMs` reports only whole seconds.
  const ackedAtMs = event.ackedAtMs || event.ackedAt * MS_PER_S;
  const [{ acks }, place] = [state.ledger.changes, `${policyId} ${key} ${agent}`];
  if (!acks.has(place) || !isOfBadCopy(code, reason)) {
    acks.set(place, {
      ...{ policy: policyId, key, agent, result, code, reason, atMs: ackedAtMs, heardAtMs: atMs },
    });
  }
  if (code === HARMS_CLIENTS && event.sourceEventId !== '') {
    state.ledger.changes.harms.set(event.sourceEventId, atMs);
  }
  const track = state.ledger.policies.get(policyId);
  const sinceMs = track?.acked === '' ? state.committedAtMs.get(track.height) : undefined;
  if (result === 'applied' && sinceMs !== undefined) {
    fx.emit('commit_to_applied_seconds', Math.max(0, appliedAtMs - sinceMs) / MS_PER_S);
  }
  sawAck(state.ledger, policyId, event, atMs);
};

export const hear = (
  state: State,
  topic: HeardTopic,
  record: BusRecord,
  fx: Fx,
  atMs: number,
): void => {
  switch (topic) {
    case 'anomalies':
      return published(state, record, fx, atMs);
    case 'evidenceRequests':
      return validated(state, record, fx, atMs);
    case 'commits':
      return committed(state, record, fx, atMs);
    case 'policyUpdates': {
      const event = control(state, 'policy-update', topic, record, fx);
      if (event?.action !== 'add' || isOfEarlierChain(state, event)) return;
      return sawPolicy(state.ledger, event.policyId, event.effectiveHeight, atMs);
    }
    case 'policyAcks':
      return acknowledged(state, record, fx, atMs);
  }
};
