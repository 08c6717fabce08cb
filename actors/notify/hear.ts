/** Verifies the signature and sender's role of each bus record, and passes the record to its handler. */
import { hex } from '#proto/bytes.ts';
import { rolesBy } from '#proto/roles.ts';
import { verifyControl } from '#proto/wire/control.ts';
import { verifyDetection } from '#proto/wire/detection-copy.ts';
import type { ControlKind } from '#proto/wire/topics.ts';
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

const heardDetection = (state: State, record: BusRecord, fx: Fx, atMs: number): void => {
  const { crypto, roles } = state;
  const verified = verifyDetection(record.value, { crypto, roleOf: rolesBy(roles!) });
  if (!verified.ok) return refused(fx, 'anomalies', verified.error.code);
  detected(state, verified.value, atMs);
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
      if (event?.action === 'add' && event.requiresAck) {
        expected(state, event.policyId, record.timestampMs, atMs);
      }
      return;
    }
    case 'policyAcks': {
      const event = control(state, 'policy-ack', topic, record, fx);
      if (event !== undefined) acknowledged(state, event, record.timestampMs, atMs);
    }
  }
};
