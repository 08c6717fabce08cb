/** Acknowledgements of policies: how they are made and signed. */
import { fromHex, utf8Lent } from '#proto/bytes.ts';
import type { Crypto, KeyPair } from '#proto/crypto.ts';
import { uuidOf } from '#proto/wire/ai-signature.ts';
import { signControls, type UnsignedControl } from '#proto/wire/control.ts';
import { WIRE_LIMITS } from '#proto/wire/topics.ts';
import type { Outgoing } from '#runtime/bus/publisher.ts';
import type { Entry } from '../policies/registry.ts';
import type { Refusal } from '../proof/verification.ts';

/** One signed acknowledgement. `id` makes it idempotent: the same fact always has the same id. */
export type Ack = { readonly id: string; readonly policyId: string; readonly bytes: Uint8Array };

/** An acknowledgement on its way to the bus, with its id in the store. */
export type PostedAck = Outgoing & { readonly id: string };

/** An acknowledgement that is not signed yet. `signAcks` signs all acknowledgements of a batch together. */
export type UnsignedAck = UnsignedControl<'policy-ack'>;

export type Signer = {
  readonly pair: KeyPair;
  readonly instance: string;
  readonly crypto: Crypto;
};

type AckContent = {
  readonly policyId: string;
  readonly result: 'applied' | 'failed';
  readonly reason: string;
  readonly errorCode: string;
  readonly appliedAtMs: number;
  readonly anchorHash: string;
  readonly ruleHash: string;
  readonly anomaly: string;
  /** See Entry. */
  readonly turn: number;
  /** See Refusal. */
  readonly occasion?: string | undefined;
};

const MS_PER_S = 1000;
const HASH_BYTES = 32;

const encoder = new TextEncoder();
const room = new Uint8Array(WIRE_LIMITS.stringBytes);

/** Readers discard an acknowledgement if one of its texts has too many bytes or half a character. */
const fitted = (text: string): string =>
  text.slice(0, encoder.encodeInto(text, room).read).toWellFormed();

const draftOf = (said: AckContent, signer: Signer, atMs: number): UnsignedAck => {
  const { pair, instance, crypto } = signer;
  const { policyId, anchorHash, result, errorCode, turn, occasion = turn } = said;
  const fact = [policyId, anchorHash, result, errorCode, instance, occasion].join('|');
  const id = uuidOf(crypto.sha256(utf8Lent(fact)));
  return {
    policyId: said.policyId,
    scopeIdentifier: '',
    tenant: '',
    region: '',
    result: said.result,
    reason: fitted(said.reason),
    errorCode: said.errorCode,
    appliedAt: Math.floor(said.appliedAtMs / MS_PER_S),
    ackedAt: Math.floor(atMs / MS_PER_S),
    qcReference: said.anchorHash,
    controllerInstance: fitted(instance),
    fastPath: false,
    ruleHash: said.ruleHash === '' ? new Uint8Array(HASH_BYTES) : fromHex(said.ruleHash),
    producerId: pair.publicKey,
    appliedAtMs: said.appliedAtMs,
    ackedAtMs: atMs,
    traceId: '',
    sourceEventId: said.anomaly,
    sentinelEventId: '',
    ackEventId: id,
    requestId: '',
    commandId: '',
    workflowId: '',
  };
};

/** Signs the drafts and returns the acknowledgements in the same order. */
export const signAcks = (
  drafts: readonly UnsignedAck[],
  { pair, crypto }: Signer,
): readonly Ack[] =>
  signControls('policy-ack', drafts, pair.sign, crypto).map((bytes, k) => {
    const { ackEventId: id, policyId } = drafts[k]!;
    return { id, policyId, bytes };
  });

export const ackApplied = (entry: Entry, signer: Signer, atMs: number): UnsignedAck =>
  draftOf(
    {
      policyId: entry.id,
      result: 'applied',
      reason: entry.reason,
      errorCode: '',
      appliedAtMs: entry.appliedAtMs,
      anchorHash: entry.anchorHash,
      ruleHash: entry.ruleHash,
      anomaly: entry.anomaly,
      turn: entry.turn,
    },
    signer,
    atMs,
  );

export const ackFailed = (
  refusal: Refusal & {
    readonly anchorHash?: string;
    readonly turn?: number;
  },
  signer: Signer,
  atMs: number,
): UnsignedAck =>
  draftOf(
    {
      policyId: refusal.policyId,
      result: 'failed',
      reason: refusal.reason,
      errorCode: refusal.code,
      appliedAtMs: 0,
      anchorHash: refusal.anchorHash ?? '',
      ruleHash: refusal.ruleHash,
      anomaly: refusal.anomaly ?? '',
      turn: refusal.turn ?? 0,
      occasion: refusal.occasion,
    },
    signer,
    atMs,
  );
