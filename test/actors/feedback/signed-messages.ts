import { crypto, keyPairFromSeed } from '#native/crypto.ts';
import { hex, utf8 } from '#proto/bytes.ts';
import { defaultNeverBlock, defaultParameters, type Genesis } from '#proto/genesis.ts';
import type { PolicyAckEvent } from '#proto/wire/ack.ts';
import { messageId, signingBytes } from '#proto/wire/ai-signature.ts';
import { type AnomalyEvent, encodeAnomaly } from '#proto/wire/anomaly.ts';
import type { CommitEvent } from '#proto/wire/commit.ts';
import { signControl } from '#proto/wire/control.ts';

export const key = (n: number) => keyPairFromSeed(new Uint8Array(32).fill(n));
export const validators = [1, 2, 3, 4].map(key);
const detector = key(10);
export const enforcer = key(11);
export const genesis: Genesis = {
  chainId: 'test',
  timeMs: 0,
  validators: validators.map((pair, k) => ({
    name: `v${k + 1}`,
    publicKey: hex(pair.publicKey),
    weight: 1,
  })),
  producers: [
    { name: 'd', publicKey: hex(detector.publicKey), role: 'detector', quotaPerMinute: 1000 },
    { name: 'e', publicKey: hex(enforcer.publicKey), role: 'enforcer', quotaPerMinute: 1000 },
  ],
  parameters: defaultParameters,
  neverBlock: [...defaultNeverBlock],
};

const FACTS = { type: 'port_scan', source: 'detector', severity: 5, confidence: 0.9 };
const payload = utf8(
  JSON.stringify({ ...FACTS, model_version: 'm1', src_ip: '203.0.113.9', dst_ip: '10.0.0.1' }),
);
const contentHash = crypto.sha256(payload);
export const id = messageId(detector.publicKey, contentHash, crypto);
export const anomaly = (pair = detector, altered: Partial<AnomalyEvent> = {}): Uint8Array => {
  const signed = { ts: 1, producerId: pair.publicKey, nonce: new Uint8Array(16), contentHash };
  return encodeAnomaly({
    ...signed,
    id,
    ...FACTS,
    payload,
    modelVersion: 'm1',
    signature: pair.sign(signingBytes('anomaly', signed)),
    pubkey: pair.publicKey,
    alg: 'Ed25519',
    ...altered,
  });
};
/** A valid detection with other fields in its payload. */
export const anomalyWith = (fields: object): Uint8Array => {
  const payload = utf8(JSON.stringify({ ...fields, ...FACTS, model_version: 'm1' }));
  const { publicKey: producerId, sign } = detector;
  const contentHash = crypto.sha256(payload);
  const signed = { ts: 1, producerId, nonce: new Uint8Array(16), contentHash };
  const signature = sign(signingBytes('anomaly', signed));
  const id = messageId(producerId, contentHash, crypto);
  return anomaly(detector, { id, payload, contentHash, signature });
};
/** Without an anomaly it is about evidence. */
export const verdict = (
  validator: number,
  accepted: boolean,
  reason = '',
  anomalyId = id,
): Uint8Array => {
  const pair = validators[validator]!;
  return signControl(
    'evidence-request',
    {
      requestId: `r${validator}`,
      anomalyId,
      evidenceId: anomalyId === '' ? id : '',
      requestType: 'validation_result',
      requestedTypes: [],
      requestReason: '',
      deadlineTs: 0,
      evidenceAccepted: accepted,
      rejectionReason: reason,
      evidenceQualityScore: 0,
      challengeReason: '',
      challengeData: new Uint8Array(0),
      timestamp: 1,
      blockHeight: 0,
      producerId: pair.publicKey,
    },
    pair.sign,
  );
};
/** `counts`: of policies, by hand and derived; a release before the second was counted apart sent one number. */
export const commit = (
  validator: number,
  derived = 0,
  counts = [0, derived],
  said: Partial<CommitEvent> = {},
): Uint8Array => {
  const pair = validators[validator]!;
  return signControl(
    'commit',
    {
      height: 1,
      blockHash: new Uint8Array(32).fill(7),
      stateRoot: new Uint8Array(32).fill(8),
      txCount: 1,
      anomalyCount: 1,
      evidenceCount: 0,
      policyCount: counts[0] ?? 0,
      derivedPolicyCount: counts[1] ?? null,
      timestamp: 1,
      anomalyIds: [id],
      producerId: pair.publicKey,
      ...said,
    },
    pair.sign,
  );
};

export const policy = signControl(
  'policy-update',
  {
    policyId: 'p1',
    action: 'add',
    ruleType: 'block',
    ruleData: utf8('{}'),
    ruleHash: crypto.sha256(utf8('{}')),
    requiresAck: true,
    rollbackPolicyId: '',
    timestamp: 1,
    effectiveHeight: 1,
    expirationHeight: 0,
    producerId: validators[0]!.publicKey,
    commitProof: new Uint8Array([1]),
  },
  validators[0]!.sign,
);
export const ackAt = (appliedAtMs: number, said: Partial<PolicyAckEvent> = {}): Uint8Array =>
  signControl(
    'policy-ack',
    {
      policyId: 'p1',
      scopeIdentifier: '',
      tenant: '',
      region: '',
      result: 'applied',
      reason: 'noop',
      errorCode: '',
      appliedAt: 1,
      ackedAt: 1,
      qcReference: '',
      controllerInstance: 'agent',
      fastPath: false,
      ruleHash: crypto.sha256(utf8('{}')),
      producerId: enforcer.publicKey,
      appliedAtMs,
      ackedAtMs: 1,
      traceId: '',
      sourceEventId: id,
      sentinelEventId: '',
      ackEventId: 'a1',
      requestId: '',
      commandId: '',
      workflowId: '',
      ...said,
    },
    enforcer.sign,
  );
