/** The topic names of the wire protocol. A deployment may rename a topic on its bus, but the signed domains never change. */
export const TOPICS = {
  anomalies: 'ai.anomalies.v1',
  evidence: 'ai.evidence.v1',
  policy: 'ai.policy.v1',
  commits: 'control.commits.v1',
  policyUpdates: 'control.policy.v1',
  reputation: 'control.reputation.v1',
  evidenceRequests: 'control.evidence.v1',
  policyAcks: 'control.policy.ack.v1',
  dlq: 'ai.dlq.v1',
} as const;

/**
 * Carries the heads of the nodes' audit logs. It is not in TOPICS because a broker need not have it: a node uses it only if its bus
 * lists it in `topics`.
 */
export const AUDIT_TOPIC = 'control.audit.v1';

export type TopicName = keyof typeof TOPICS;
export type Topic = (typeof TOPICS)[TopicName];

/** The position of a record in its topic. */
export type BusPosition = { readonly partition: number; readonly offset: number };

/** Kinds of messages that detection and operators send to the validators. */
export type AiKind = 'anomaly' | 'evidence' | 'policy';

export const AI_TOPICS: Readonly<Record<AiKind, Topic>> = {
  anomaly: TOPICS.anomalies,
  evidence: TOPICS.evidence,
  policy: TOPICS.policy,
};

/** The domain separators that prefix the signed bytes of ai.* messages. They are singular, and are not the topic names. */
export const AI_DOMAINS: Readonly<Record<AiKind, string>> = {
  anomaly: 'ai.anomaly.v1',
  evidence: 'ai.evidence.v1',
  policy: 'ai.policy.v1',
};

export const CUSTODY_DOMAIN = 'ai.custody.v1';

export type ControlKind =
  | 'commit'
  | 'policy-update'
  | 'policy-ack'
  | 'reputation'
  | 'evidence-request';

/** The domain separators that prefix the signed bytes of control.* messages. They stay the same if a topic is renamed. */
export const CONTROL_DOMAINS: Readonly<Record<ControlKind, Topic>> = {
  commit: TOPICS.commits,
  'policy-update': TOPICS.policyUpdates,
  'policy-ack': TOPICS.policyAcks,
  reputation: TOPICS.reputation,
  'evidence-request': TOPICS.evidenceRequests,
};

export const SIGNATURE_ALGORITHM = 'Ed25519';

/** Limits of a message on a topic. */
export const WIRE_LIMITS = {
  messageBytes: 1024 * 1024,
  payloadBytes: 512 * 1024,
  paramsBytes: 512 * 1024,
  proofBlobBytes: 256 * 1024,
  refsCount: 1000,
  custodyCount: 100,
  idBytes: 128,
  stringBytes: 256,
} as const;

/** The maximum clock skew between a producer and the verifier, in either direction. */
export const TIMESTAMP_TOLERANCE_S = 300;
/** The confidence may differ by this much between the envelope (a double) and the payload (decimal text). */
export const CONFIDENCE_TOLERANCE = 1e-6;

/** Headers of a record on ai.dlq.v1; the value is the original bytes. */
export const DLQ_HEADERS = {
  code: 'error-code',
  detail: 'error-detail',
  topic: 'source-topic',
  partition: 'source-partition',
  offset: 'source-offset',
} as const;

/** Marks a dead letter that was too large for the bus, and has no value. */
export const TRUNCATED_HEADER = 'truncated';
