import { EMPTY } from '../bytes.ts';
import { cybermesh } from '../generated/wire.js';
import type { Result } from '../result.ts';
import { aBatchSignature } from './batch-signature.ts';
import { decodeMessage, wireType } from './codec.ts';
import type { WireError } from './errors.ts';
import {
  aHash,
  aKey,
  anId,
  anOptionalId,
  anything,
  aSignature,
  aText,
  atMost,
  firstProblem,
  notNegative,
  oneOfTexts,
  type Rules,
  someBytes,
  theAlgorithm,
} from './structure.ts';
import { WIRE_LIMITS } from './topics.ts';

export const POLICY_UPDATE_ACTIONS = ['add', 'remove', 'update', 'enable', 'disable'] as const;
export type PolicyUpdateAction = (typeof POLICY_UPDATE_ACTIONS)[number];

/** An instruction to the enforcement agents (`cybermesh.control.v1.PolicyUpdateEvent`). */
export type PolicyUpdateEvent = {
  readonly policyId: string;
  readonly action: PolicyUpdateAction;
  /** "block". */
  readonly ruleType: string;
  /** UTF-8 JSON, see `proto/policy.ts`. */
  readonly ruleData: Uint8Array;
  /** SHA-256 of ruleData. */
  readonly ruleHash: Uint8Array;
  readonly requiresAck: boolean;
  /** The policy to return to when this one is undone; '' for none. */
  readonly rollbackPolicyId: string;
  /** Unix seconds. */
  readonly timestamp: number;
  readonly effectiveHeight: number;
  /** 0 = none. Policies expire at an absolute time, because the height of an idle chain does not grow. */
  readonly expirationHeight: number;
  /** The raw public key of the sender, 32 bytes. */
  readonly producerId: Uint8Array;
  readonly signature: Uint8Array;
  readonly pubkey: Uint8Array;
  readonly alg: string;
  /** See CommitProof; the enforcer refuses a policy without one. */
  readonly commitProof: Uint8Array;
  /** The signature of the batch, in addition to `signature`; empty if the message was signed alone. */
  readonly batchSignature: Uint8Array;
};

const RULES: Rules<PolicyUpdateEvent> = {
  policyId: anId,
  action: oneOfTexts(POLICY_UPDATE_ACTIONS),
  ruleType: aText,
  ruleData: someBytes,
  ruleHash: aHash,
  requiresAck: anything,
  rollbackPolicyId: anOptionalId,
  timestamp: notNegative,
  effectiveHeight: notNegative,
  expirationHeight: notNegative,
  producerId: aKey,
  signature: aSignature,
  pubkey: aKey,
  alg: theAlgorithm,
  commitProof: anything,
  batchSignature: aBatchSignature,
};

export const policyUpdateWire = wireType<PolicyUpdateEvent>({
  name: 'PolicyUpdateEvent',
  generated: cybermesh.control.v1.PolicyUpdateEvent,
  repeated: [],
  empty: {
    policyId: '',
    action: 'add',
    ruleType: '',
    ruleData: EMPTY,
    ruleHash: EMPTY,
    requiresAck: false,
    rollbackPolicyId: '',
    timestamp: 0,
    effectiveHeight: 0,
    expirationHeight: 0,
    producerId: EMPTY,
    signature: EMPTY,
    pubkey: EMPTY,
    alg: '',
    commitProof: EMPTY,
    batchSignature: EMPTY,
  },
  structure: (message) => firstProblem(message, RULES),
  limits: (message) => atMost('rule_data bytes', message.ruleData.length, WIRE_LIMITS.paramsBytes),
});

export const encodePolicyUpdate = policyUpdateWire.encode;

/** Checks only the structure and limits. `control.ts` authenticates the message. */
export const decodePolicyUpdate = (bytes: Uint8Array): Result<PolicyUpdateEvent, WireError> =>
  decodeMessage(policyUpdateWire, bytes);
