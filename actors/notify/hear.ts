/** What each record of the bus says, after its signature and its sender's role are checked. */
import { hex } from '#proto/bytes.ts';
import { rolesBy } from '#proto/roles.ts';
import { verifyControl } from '#proto/wire/control.ts';
import { type ControlKind, TOPICS } from '#proto/wire/topics.ts';
import { DETERMINISTIC_CHECKS, verifier } from '#proto/wire/verification.ts';
import type { BusRecord } from '#runtime/bus/record.ts';
import { acknowledged, expected } from './agents.ts';
import { committed, detected, validated } from './committee.ts';
import type { Fx, HeardTopic, State } from './state.ts';

const refused = (fx: Fx, topic: HeardTopic, code: string): undefined => {
  fx.emit('refused_messages', 1);
  fx.log('warn', 'a message of the bus is refused', { topic, code });
  return undefined;
};

const control = <K extends ControlKind>(
  state: State,
  kind: K,
  topic: HeardTopic,
  record: BusRecord,
  fx: Fx,
) => {
  const roles = rolesBy(state.roles!);
  const verified = verifyControl(kind, record.value, { crypto: state.crypto, roleOf: roles });
  return verified.ok ? verified.value : refused(fx, topic, verified.error.code);
};

/**
 * The committee's verdict tells whether a detection came in time. It says nothing of this copy's envelope, whose type and
 * severity are not signed: the validators may have committed another copy with the same id.
 */
const LEFT_TO_VALIDATORS = ['custody', 'timestamp'];
const verifyDetection = verifier(
  DETERMINISTIC_CHECKS.filter(({ name }) => !LEFT_TO_VALIDATORS.includes(name)),
);

const heardDetection = (state: State, record: BusRecord, fx: Fx, atMs: number): void => {
  const verified = verifyDetection(TOPICS.anomalies, record.value, {
    crypto: state.crypto,
    roleOf: rolesBy(state.roles!),
    nowMs: atMs,
    detectorsMayPropose: false,
    nonceSeen: () => undefined,
    contentKnown: () => false,
  });
  if (!verified.ok) return refused(fx, 'anomalies', verified.error.code);
  if (verified.value.kind === 'anomaly') detected(state, verified.value.message, atMs);
};

const heardVerdict = (state: State, record: BusRecord, fx: Fx, atMs: number): void => {
  const event = control(state, 'evidence-request', 'evidenceRequests', record, fx);
  if (event === undefined) return;
  state.validatorMs = atMs;
  if (event.requestType !== 'validation_result' || event.anomalyId === '') return;
  validated(state, event.anomalyId, event.evidenceAccepted, hex(event.producerId), atMs);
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
      return heardDetection(state, record, fx, atMs);
    case 'evidenceRequests':
      return heardVerdict(state, record, fx, atMs);
    case 'commits': {
      const event = control(state, 'commit', topic, record, fx);
      if (event === undefined) return;
      state.validatorMs = atMs;
      return committed(state, event.anomalyIds, event.height, hex(event.producerId), atMs);
    }
    case 'policyUpdates': {
      const event = control(state, 'policy-update', topic, record, fx);
      if (event?.action === 'add' && event.requiresAck) expected(state, event.policyId, atMs);
      return;
    }
    case 'policyAcks': {
      const event = control(state, 'policy-ack', topic, record, fx);
      if (event !== undefined) acknowledged(state, event, atMs);
    }
  }
};
