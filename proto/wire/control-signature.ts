import { concat, utf8 } from '../bytes.ts';
import { ok, type Result } from '../result.ts';
import { ackWire, type PolicyAckEvent } from './ack.ts';
import type { WireType } from './codec.ts';
import { type CommitEvent, commitWire } from './commit.ts';
import { type WireError, wireError } from './errors.ts';
import { type EvidenceRequestEvent, evidenceRequestWire } from './evidence-request.ts';
import { orderProblem, scanFields } from './fields.ts';
import { type PolicyUpdateEvent, policyUpdateWire } from './policy-update.ts';
import { type ReputationEvent, reputationWire } from './reputation.ts';
import { CONTROL_DOMAINS, type ControlKind } from './topics.ts';

export type ControlMessages = {
  readonly commit: CommitEvent;
  readonly 'policy-update': PolicyUpdateEvent;
  readonly 'policy-ack': PolicyAckEvent;
  readonly reputation: ReputationEvent;
  readonly 'evidence-request': EvidenceRequestEvent;
};

export type ControlMessage<K extends ControlKind> = ControlMessages[K];

export type ControlWire<T extends object> = {
  readonly wire: WireType<T>;
  /** Field numbers of signature, pubkey and alg: what the signature does not cover. */
  readonly cut: readonly number[];
  /** The `batch_signature` field, for kinds that are signed in batches. */
  readonly batch?: {
    readonly number: number;
    /** True if the batch signature accompanies the message's own signature, and false if it replaces it. */
    readonly isBeside: boolean;
  };
};

export type BatchKind = 'policy-update' | 'policy-ack';

export const CONTROL_WIRES: { readonly [K in ControlKind]: ControlWire<ControlMessages[K]> } = {
  commit: { wire: commitWire, cut: [10, 11, 12] },
  'policy-update': {
    wire: policyUpdateWire,
    cut: [12, 13, 14],
    batch: { number: 16, isBeside: true },
  },
  'policy-ack': { wire: ackWire, cut: [24, 25, 26], batch: { number: 27, isBeside: false } },
  reputation: { wire: reputationWire, cut: [14, 15, 16] },
  'evidence-request': { wire: evidenceRequestWire, cut: [16, 17, 18] },
};

/** Either `concat`, or `concatLent` if the caller does not keep the result. */
type Join = (...parts: readonly Uint8Array[]) => Uint8Array;

const signedBytes = (
  kind: ControlKind,
  received: Uint8Array,
  cut: readonly (number | undefined)[],
  join: Join,
): Result<Uint8Array, WireError> => {
  const scan = scanFields(received);
  const problem = scan.problem ?? orderProblem(scan.fields, CONTROL_WIRES[kind].wire.repeated);
  if (problem !== undefined) return wireError('malformed', problem);
  const kept = scan.fields.filter((field) => !cut.includes(field.number));
  const parts = kept.map((field) => received.subarray(field.start, field.end));
  return ok(join(utf8(CONTROL_DOMAINS[kind]), ...parts));
};

/**
 * Returns `domain || received bytes without signature, pubkey and alg`. Using the received bytes keeps unknown fields signed. A
 * duplicate or out-of-order field is `malformed`, because two readers could then see different messages under one signature.
 */
export const controlSigningBytes = (
  kind: ControlKind,
  received: Uint8Array,
  join: Join = concat,
): Result<Uint8Array, WireError> => signedBytes(kind, received, CONTROL_WIRES[kind].cut, join);

/**
 * Returns the bytes of a message that the batch signature covers: `controlSigningBytes` without `batch_signature`. The message's own
 * signature does cover that field, like any field that a reader may not know.
 */
export const batchSigningBytes = (
  kind: ControlKind,
  received: Uint8Array,
  join: Join = concat,
): Result<Uint8Array, WireError> => {
  const { cut, batch } = CONTROL_WIRES[kind];
  return signedBytes(kind, received, [...cut, batch?.number], join);
};
