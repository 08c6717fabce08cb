/**
 * Parses received bytes, lists the signatures that have to be verified, and runs the checks of the
 * wire format.
 */
import { equal, hex } from '#proto/bytes.ts';
import type { Transaction } from '#proto/consensus/transaction.ts';
import type { Crypto, SignatureClaim } from '#proto/crypto.ts';
import { err, type Result } from '#proto/result.ts';
import { claimsOf, kindOfTopic } from '#proto/wire/ai-message.ts';
import { sizeProblem } from '#proto/wire/codec.ts';
import type { WireError } from '#proto/wire/errors.ts';
import { AI_TOPICS, type AiKind } from '#proto/wire/topics.ts';
import {
  parseSubject,
  shapeProblem,
  type VerificationContext,
  type VerifiedMessage,
  type Verify,
} from '#proto/wire/verification.ts';
import type { TopicPosition } from './mempool.ts';
import { nonceKey } from './nonces.ts';

/** A received message that has not been judged yet. */
export type Item = {
  readonly kind: AiKind;
  /** The original bytes. They are a copy that belongs to this item. */
  readonly bytes: Uint8Array;
  /** The key of the record. It is '' for a message that a peer forwarded. */
  readonly key: string;
  /** The position of the record on the bus. It is null for a message that a peer forwarded. */
  readonly place: TopicPosition | null;
  /**
   * When the bus appended the record, in Unix milliseconds. For a message that a peer forwarded it
   * is the timestamp of the message itself.
   */
  readonly sentMs: number;
  /** The timestamp that the message claims, in Unix milliseconds. 0 if it cannot be parsed. */
  readonly tsMs: number;
  /**
   * The 32 bytes that the message claims as its content hash. Undefined if the message cannot be
   * parsed.
   */
  readonly contentHash: Uint8Array | undefined;
  readonly claims: readonly SignatureClaim[];
  /** The `nonceKey` that follows from the message. Undefined if the message cannot be parsed. */
  readonly nonce?: string;
};

/**
 * A malformed message has no signatures to verify, because the checks reject it before they look at
 * any.
 */
export const itemOf = (
  topic: string,
  bytes: Uint8Array,
  key: string,
  place: TopicPosition | null,
  appendedMs?: number,
): Item => {
  const kind = kindOfTopic(topic);
  if (kind === undefined) throw new Error(`ingest reads no such topic: ${topic}`);
  const received = { kind, bytes, key, place };
  const shapeless = { ...received, sentMs: 0, tsMs: 0, contentHash: undefined, claims: [] };
  if (sizeProblem(bytes) !== undefined) return shapeless;
  const { subject, problem } = parseSubject(kind, bytes);
  const broken = problem ?? shapeProblem(subject, 'structure') ?? shapeProblem(subject, 'limits');
  if (broken !== undefined) return shapeless;
  const { contentHash, producerId, nonce: bare, ts } = subject.message;
  const tsMs = ts * 1000;
  const sentMs = appendedMs ?? tsMs;
  const nonce = nonceKey(hex(producerId), hex(bare));
  return { ...received, sentMs, tsMs, contentHash, claims: claimsOf(subject), nonce };
};

/** Answers `verify` with the results that the thread pool has found for exactly these claims. */
const answersOf = (item: Item, results: readonly boolean[], crypto: Crypto): Crypto => ({
  sha256: crypto.sha256,
  verify: (publicKey, message, signature) => {
    const at = item.claims.findIndex(
      (claim) =>
        equal(claim.signature, signature) &&
        equal(claim.publicKey, publicKey) &&
        equal(claim.message, message),
    );
    return results[at] ?? false;
  },
});

export type Surroundings = Omit<VerificationContext, 'crypto'> & { readonly crypto: Crypto };

export const judge = (
  item: Item,
  results: readonly boolean[],
  verify: Verify,
  context: Surroundings,
): Result<VerifiedMessage, WireError> => {
  if (item.claims.length !== results.length) {
    return err({ code: 'bad-signature', detail: 'not all signatures were looked at' });
  }
  const crypto = answersOf(item, results, context.crypto);
  try {
    return verify(AI_TOPICS[item.kind], item.bytes, { ...context, crypto });
  } catch (cause) {
    // A crash would not get rid of the record: every validator reads it again after its restart.
    return err({ code: 'bad-payload', detail: `cannot be checked: ${String(cause)}` });
  }
};

export const transactionOf = (item: Item): Transaction => ({ kind: item.kind, bytes: item.bytes });

/**
 * The priority in the mempool. An anomaly brings its own severity, and the policy of an operator
 * has the highest.
 */
export const severityOf = (message: VerifiedMessage): number => {
  switch (message.kind) {
    case 'anomaly':
      return message.message.severity;
    case 'policy':
      return 10;
    default:
      return 1;
  }
};

export const producerOf = ({ message }: VerifiedMessage): string => hex(message.producerId);
