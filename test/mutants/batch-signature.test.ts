/**
 * Several checks bind a message to the signature of its batch. A verifier that omits one, or confuses message and
 * batch signatures, accepts a forgery that ours refuses.
 */
import { expect, test } from 'vitest';
import { crypto } from '#native/crypto.ts';
import { concat, EMPTY, u32be, utf8 } from '#proto/bytes.ts';
import { signBatch, verifyInBatch } from '#proto/wire/batch-signature.ts';
import { CONTROL_CHECKS, controlVerifier, verifyControl } from '#proto/wire/control.ts';
import {
  type BatchKind,
  batchSigningBytes,
  CONTROL_WIRES,
  controlSigningBytes,
} from '#proto/wire/control-signature.ts';
import { CONTROL_DOMAINS } from '#proto/wire/topics.ts';
import { controlBatch, controlMessage } from '#test/kit/chain/control-messages.ts';
import { KEYS, roleOf } from '#test/kit/chain/wire-messages.ts';

const context = { crypto, roleOf };
const ACK = 'policy-ack';
const POLICY = 'policy-update';
const parse = (kind: BatchKind, bytes: Uint8Array) => CONTROL_WIRES[kind].wire.parse(bytes).message;
const hashOf = (kind: BatchKind, bytes: Uint8Array): Uint8Array => {
  const signed = batchSigningBytes(kind, bytes);
  if (!signed.ok) throw new Error(signed.error.detail);
  return crypto.sha256(signed.value);
};

/** A verifier, which returns whether it accepts the encoded message. */
type Reads = (kind: BatchKind, bytes: Uint8Array) => boolean;
const sealHolds = (bytes: Uint8Array, domain: string, hash: Uint8Array, key: Uint8Array): boolean =>
  verifyInBatch(bytes, domain, hash, key, crypto);

const [first, second] = controlBatch(ACK, 2) as [Uint8Array, Uint8Array];
const withSeal = (batchSignature: Uint8Array): Uint8Array =>
  CONTROL_WIRES[ACK].wire.encode({
    ...CONTROL_WIRES[ACK].wire.parse(first).message,
    batchSignature,
  });

type Mutant = { readonly name: string; readonly reads: Reads; readonly forgery: () => Uint8Array };

const MUTANTS: readonly (Mutant & { readonly kind: BatchKind })[] = [
  {
    name: 'looks at the signature of the batch and not at the path',
    kind: ACK,
    reads: (kind, bytes) => {
      const { batchSignature, pubkey } = parse(kind, bytes);
      const domain = CONTROL_DOMAINS[kind];
      return [first, second].some((one) =>
        sealHolds(batchSignature, domain, hashOf(kind, one), pubkey),
      );
    },
    forgery: () => withSeal(parse(ACK, second).batchSignature),
  },
  {
    name: 'believes the key that signed the batch, whoever sent the message',
    kind: ACK,
    reads: (kind, bytes) =>
      [KEYS.enforcer, KEYS.stranger].some(({ publicKey }) =>
        sealHolds(
          parse(kind, bytes).batchSignature,
          CONTROL_DOMAINS[kind],
          hashOf(kind, bytes),
          publicKey,
        ),
      ),
    forgery: () => {
      const hashes = [hashOf(ACK, first)];
      const [seal] = signBatch(CONTROL_DOMAINS[ACK], hashes, KEYS.stranger.sign, crypto);
      return withSeal(seal!);
    },
  },
  {
    name: 'does not ask of what kind the batch is',
    kind: ACK,
    reads: (kind, bytes) => {
      const { batchSignature, pubkey } = parse(kind, bytes);
      return Object.values(CONTROL_DOMAINS).some((domain) =>
        sealHolds(batchSignature, domain, hashOf(kind, bytes), pubkey),
      );
    },
    forgery: () => {
      const hashes = [hashOf(ACK, first)];
      const [seal] = signBatch(CONTROL_DOMAINS[POLICY], hashes, KEYS.enforcer.sign, crypto);
      return withSeal(seal!);
    },
  },
  {
    name: 'takes the own signature of a policy where that of its batch is wrong',
    kind: POLICY,
    reads: (kind, bytes) => {
      const { signature, pubkey } = parse(kind, bytes);
      const signed = controlSigningBytes(kind, bytes);
      return signed.ok && crypto.verify(pubkey, signed.value, signature);
    },
    forgery: () => {
      const { batchSignature } = parse(POLICY, controlBatch(POLICY, 2)[0]!);
      return controlMessage(POLICY, { batchSignature } as object);
    },
  },
];

test.each(MUTANTS)('a verifier that $name believes a forgery', ({ kind, reads, forgery }) => {
  const mutant = controlVerifier(
    CONTROL_CHECKS.map((check) =>
      check.name === 'batch-signature'
        ? { ...check, problem: (one) => (reads(kind, one.bytes) ? undefined : 'does not verify') }
        : check,
    ),
  );
  expect(mutant(kind, forgery(), context).ok).toBe(true);
  expect(verifyControl(kind, forgery(), context)).toMatchObject({
    error: { code: 'bad-signature' },
  });
  for (const bytes of controlBatch(kind, 2)) {
    expect(verifyControl(kind, bytes, context).ok).toBe(true);
  }
});

test('a node of the tree is no message, and its hash no message of a shorter batch', () => {
  const hashes = [1, 2, 3, 4].map((n) => crypto.sha256(Uint8Array.of(n)));
  const domain = CONTROL_DOMAINS[ACK];
  const [seal] = signBatch(domain, hashes, KEYS.enforcer.sign, crypto);
  const leaf = (hash: Uint8Array) => crypto.sha256(concat(utf8('LIST_LEAF_V1'), hash));
  const pair = concat(leaf(hashes[0]!), leaf(hashes[1]!));
  const shorter = concat(seal!.subarray(0, 64), u32be(2), u32be(0), seal!.subarray(-32));
  for (const claimed of [crypto.sha256(pair), crypto.sha256(concat(utf8('LIST_NODE_V1'), pair))]) {
    for (const bytes of [shorter, seal!, EMPTY]) {
      expect(sealHolds(bytes, domain, claimed, KEYS.enforcer.publicKey)).toBe(false);
    }
  }
});
