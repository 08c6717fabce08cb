/** Builds valid signed control messages of every kind, singly or as a signed batch. */
import { crypto } from '#native/crypto.ts';
import type { KeyPair } from '#proto/crypto.ts';
import { encodePolicyRule } from '#proto/policy.ts';
import { signControl, signControls, type UnsignedControl } from '#proto/wire/control.ts';
import type { BatchKind } from '#proto/wire/control-signature.ts';
import type { ControlKind } from '#proto/wire/topics.ts';
import { KEYS, NOW_S, rule } from './wire-messages.ts';

const hash = new Uint8Array(32).fill(8);
const ruleData = encodePolicyRule(rule);

const BODIES: { readonly [K in ControlKind]: Omit<UnsignedControl<K>, 'producerId'> } = {
  commit: {
    ...{ height: 3, blockHash: hash, stateRoot: hash, txCount: 1, anomalyCount: 1 },
    ...{
      evidenceCount: 0,
      policyCount: 1,
      timestamp: NOW_S,
      anomalyIds: ['a'],
      derivedPolicyCount: 0,
    },
  },
  'policy-update': {
    ...{ policyId: rule.policy_id, action: 'add', ruleType: 'block', ruleData },
    ...{ ruleHash: crypto.sha256(ruleData), requiresAck: true, rollbackPolicyId: '' },
    ...{ timestamp: NOW_S, effectiveHeight: 3, expirationHeight: 0 },
    commitProof: new Uint8Array([1]),
  },
  'policy-ack': {
    ...{ policyId: rule.policy_id, scopeIdentifier: '', tenant: '', region: '' },
    ...{ result: 'applied', reason: 'noop', errorCode: '', appliedAt: NOW_S, ackedAt: NOW_S },
    ...{ qcReference: '', controllerInstance: 'agent-1', fastPath: false, ruleHash: hash },
    ...{ appliedAtMs: NOW_S * 1000, ackedAtMs: NOW_S * 1000, traceId: '', sourceEventId: '' },
    ...{ sentinelEventId: '', ackEventId: 'ack-1', requestId: '', commandId: '', workflowId: '' },
  },
  reputation: {
    ...{ aiMessageId: 'a', aiProducerId: hash, messageType: 'anomaly', score: -5, reason: '' },
    ...{ confirmed: false, falsePositive: true, analystNotes: '', incidentSeverity: 0 },
    ...{ preventedAttack: false, timestamp: NOW_S, blockHeight: 3 },
  },
  'evidence-request': {
    ...{ requestId: 'r', anomalyId: 'a', evidenceId: '', requestType: 'validation_result' },
    ...{ requestedTypes: [], requestReason: '', deadlineTs: 0, evidenceAccepted: true },
    ...{ rejectionReason: '', evidenceQualityScore: 0, challengeReason: '' },
    ...{ challengeData: new Uint8Array(0), timestamp: NOW_S, blockHeight: 3 },
  },
};

const SENDERS: Readonly<Record<ControlKind, KeyPair>> = {
  commit: KEYS.validator,
  'policy-update': KEYS.validator,
  'policy-ack': KEYS.enforcer,
  reputation: KEYS.operator,
  'evidence-request': KEYS.validator,
};

const bodyOf = <K extends ControlKind>(
  kind: K,
  changes: Partial<UnsignedControl<K>>,
  { publicKey }: KeyPair,
): UnsignedControl<K> =>
  ({ ...BODIES[kind], producerId: publicKey, ...changes }) as UnsignedControl<K>;

export const controlMessage = <K extends ControlKind>(
  kind: K,
  changes: Partial<UnsignedControl<K>> = {},
  key: KeyPair = SENDERS[kind],
): Uint8Array => signControl(kind, bodyOf(kind, changes, key), key.sign);

/** Good messages that differ in their id alone, signed as one batch. */
export const controlBatch = <K extends BatchKind>(
  kind: K,
  count: number,
  key: KeyPair = SENDERS[kind],
): readonly Uint8Array[] => {
  const bodies = Array.from({ length: count }, (_, k) =>
    bodyOf(kind, { policyId: `policy-${k}` } as Partial<UnsignedControl<K>>, key),
  );
  return signControls(kind, bodies, key.sign, crypto);
};
