/** Messages that were signed as a batch can each be verified alone, and none can be substituted for another. */
import { createHash, createPublicKey, verify as verifyWith } from 'node:crypto';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { crypto } from '#native/crypto.ts';
import { concat, u32be, utf8 } from '#proto/bytes.ts';
import { BATCH_MESSAGES_MAX, signBatch, verifyInBatch } from '#proto/wire/batch-signature.ts';
import { TOGETHER_MAX, verifyControl, verifyForAll } from '#proto/wire/control.ts';
import {
  type BatchKind,
  CONTROL_WIRES,
  type ControlMessage,
  controlSigningBytes,
} from '#proto/wire/control-signature.ts';
import { CONTROL_DOMAINS } from '#proto/wire/topics.ts';
import { controlBatch, controlMessage } from '#test/kit/chain/control-messages.ts';
import { octets } from '#test/kit/chain/protobuf-writer.ts';
import { KEYS, roleOf } from '#test/kit/chain/wire-messages.ts';

const SEED = 20_261_219;
const KINDS: readonly BatchKind[] = ['policy-update', 'policy-ack'];
const POLICY = 'policy-update';
const ACK = 'policy-ack';
const SENDER = { [POLICY]: KEYS.validator, [ACK]: KEYS.enforcer } as const;

const outcome = (kind: BatchKind, bytes: Uint8Array, verify = verifyControl): string => {
  // A copy of `crypto` has its own verification cache, so earlier calls have no effect.
  const result = verify(kind, bytes, { crypto: { ...crypto }, roleOf });
  return result.ok ? 'accepted' : result.error.code;
};

const parse = <K extends BatchKind>(kind: K, bytes: Uint8Array): ControlMessage<K> =>
  CONTROL_WIRES[kind].wire.parse(bytes).message;
const changed = <K extends BatchKind>(
  kind: K,
  bytes: Uint8Array,
  changes: Partial<ControlMessage<K>>,
): Uint8Array => CONTROL_WIRES[kind].wire.encode({ ...parse(kind, bytes), ...changes });

const flipped = (bytes: Uint8Array, at: number): Uint8Array =>
  bytes.map((byte, k) => (k === at ? byte ^ 1 : byte));

const sha256 = (...parts: readonly Uint8Array[]): Uint8Array =>
  new Uint8Array(
    createHash('sha256')
      .update(concat(...parts))
      .digest(),
  );

test('the signature stands over kind, number and root, and the path leads there', () => {
  const bytes = controlBatch(ACK, 2);
  const seals = bytes.map((one) => parse(ACK, one).batchSignature);
  const leaves = bytes.map((one) => {
    const bare = { pubkey: new Uint8Array(0), alg: '', batchSignature: new Uint8Array(0) };
    const hash = sha256(utf8('control.policy.ack.v1'), changed(ACK, one, bare));
    return sha256(utf8('LIST_LEAF_V1'), hash);
  });
  const root = sha256(utf8('LIST_NODE_V1'), ...leaves);
  const signed = concat(utf8('control.batch.v1control.policy.ack.v1'), u32be(2), root);
  const spki = Buffer.from('302a300506032b6570032100', 'hex');
  const der = Buffer.concat([spki, KEYS.enforcer.publicKey]);
  const key = createPublicKey({ key: der, format: 'der', type: 'spki' });
  for (const [k, seal] of seals.entries()) {
    expect(verifyWith(null, signed, key, seal.subarray(0, 64))).toBe(true);
    expect(seal.subarray(64)).toEqual(concat(u32be(2), u32be(k), leaves[1 - k]!));
  }
});

test.each(KINDS)('each %s of a batch of any size is believed alone', (kind) => {
  for (const count of [1, 2, 3, 100, 129, 300]) {
    const batch = controlBatch(kind, count);
    expect(batch.map((bytes) => parse(kind, bytes).policyId)).toHaveLength(count);
    for (const at of [0, count >> 1, count - 1]) {
      const bytes = batch[at]!;
      expect(parse(kind, bytes).policyId).toBe(`policy-${at}`);
      expect(outcome(kind, bytes)).toBe('accepted');
    }
  }
});

test.each(KINDS)('a %s that is signed alone is as it always was', (kind) => {
  const { signature, batchSignature } = parse(kind, controlBatch(kind, 1)[0]!);
  expect([signature.length, batchSignature.length]).toEqual([64, 0]);
});

test.each(KINDS)('of the signatures of %s in a batch one is verified', (kind) => {
  let count = 0;
  const verify: typeof crypto.verify = (...given) => {
    count++;
    return crypto.verify(...given);
  };
  const context = { crypto: { ...crypto, verify }, roleOf };
  for (const bytes of controlBatch(kind, TOGETHER_MAX)) {
    expect(verifyControl(kind, bytes, context).ok).toBe(true);
  }
  expect(count).toBe(1);
});

test('a reader that knows no batches verifies a policy as before, field 16 included', () => {
  for (const bytes of controlBatch(POLICY, 3)) {
    const { signature, pubkey } = parse(POLICY, bytes);
    const signed = controlSigningBytes(POLICY, bytes);
    expect(signed.ok && crypto.verify(pubkey, signed.value, signature)).toBe(true);
    const bare = controlSigningBytes(
      POLICY,
      changed(POLICY, bytes, { batchSignature: new Uint8Array(0) }),
    );
    expect(bare.ok && crypto.verify(pubkey, bare.value, signature)).toBe(false);
  }
});

test('of two signatures no good one makes up for a wrong one where all have to agree', () => {
  const [one, other] = controlBatch(POLICY, 2) as [Uint8Array, Uint8Array];
  const ownWrong = changed(POLICY, one, { signature: parse(POLICY, other).signature });
  expect(outcome(POLICY, ownWrong)).toBe('accepted');
  expect(outcome(POLICY, ownWrong, verifyForAll)).toBe('bad-signature');

  // This message has a valid signature of its own over a wrong batch signature, which only its sender can produce.
  const { batchSignature } = parse(POLICY, other);
  const { signature: _, pubkey: __, alg: ___, ...body } = parse(POLICY, one);
  const batchWrong = controlMessage(POLICY, { ...body, batchSignature } as object);
  const signed = controlSigningBytes(POLICY, batchWrong);
  const { signature, pubkey } = parse(POLICY, batchWrong);
  expect(signed.ok && crypto.verify(pubkey, signed.value, signature)).toBe(true);
  for (const verify of [verifyControl, verifyForAll]) {
    expect(outcome(POLICY, batchWrong, verify)).toBe('bad-signature');
  }
  for (const verify of [verifyControl, verifyForAll]) {
    expect(outcome(POLICY, one, verify)).toBe('accepted');
    expect(outcome(POLICY, controlMessage(POLICY), verify)).toBe('accepted');
  }
});

test('a policy or an acknowledgement without the signature of its batch is refused', () => {
  const batchSignature = new Uint8Array(0);
  const policy = changed(POLICY, controlBatch(POLICY, 2)[0]!, { batchSignature });
  expect(outcome(POLICY, policy)).toBe('bad-signature');
  const ack = changed(ACK, controlBatch(ACK, 2)[0]!, { batchSignature });
  expect(outcome(ACK, ack)).toBe('bad-structure');
});

test('an acknowledgement has one signature, not two', () => {
  const { signature } = parse(ACK, controlMessage(ACK));
  expect(outcome(ACK, changed(ACK, controlBatch(ACK, 2)[0]!, { signature }))).toBe('bad-structure');
});

test.each(KINDS)('the place of one %s does not serve another, nor does another number', (kind) => {
  fc.assert(
    fc.property(fc.integer({ min: 2, max: 40 }), fc.nat(), fc.nat(), (count, a, b) => {
      const batch = controlBatch(kind, count);
      const [at, other] = [a % count, b % count];
      const seal = parse(kind, batch[other]!).batchSignature;
      const moved = changed(kind, batch[at]!, { batchSignature: seal } as object);
      expect(outcome(kind, moved)).toBe(at === other ? 'accepted' : 'bad-signature');
      for (const field of [64, 68]) {
        const numbered = seal.slice();
        numbered.set(u32be(b % 5000), field);
        const lies = changed(kind, batch[other]!, { batchSignature: numbered } as object);
        const isSame = numbered.every((byte, k) => byte === seal[k]);
        expect(outcome(kind, lies)).toBe(isSame ? 'accepted' : 'bad-signature');
      }
    }),
    { seed: SEED, numRuns: 40 },
  );
});

test('no single flipped bit of an acknowledgement of a batch is accepted', () => {
  const bytes = controlBatch(ACK, 5)[3]!;
  fc.assert(
    fc.property(fc.nat(bytes.length - 1), (at) => {
      expect(outcome(ACK, flipped(bytes, at))).not.toBe('accepted');
    }),
    { seed: SEED, numRuns: 300 },
  );
});

test('no single flipped bit of a policy is accepted, but for those of the signature that does not count', () => {
  const bytes = controlBatch(POLICY, 5)[3]!;
  const start = Buffer.from(bytes).indexOf(parse(POLICY, bytes).signature);
  fc.assert(
    fc.property(fc.nat(bytes.length - 1), (at) => {
      const isOwn = at >= start && at < start + 64;
      expect(outcome(POLICY, flipped(bytes, at)) === 'accepted').toBe(isOwn);
      expect(outcome(POLICY, flipped(bytes, at), verifyForAll)).not.toBe('accepted');
    }),
    { seed: SEED, numRuns: 300 },
  );
});

test.each(KINDS)('a batch of a key without the role is refused for a %s', (kind) => {
  for (const key of [KEYS.stranger, KEYS.detector]) {
    expect(outcome(kind, controlBatch(kind, 2, key)[0]!)).toBe('unknown-producer');
  }
  const foreign = parse(kind, controlBatch(kind, 2, KEYS.stranger)[0]!).batchSignature;
  const bytes = changed(kind, controlBatch(kind, 2)[0]!, { batchSignature: foreign } as object);
  expect(outcome(kind, bytes)).toBe('bad-signature');
});

test('too short, too long, a hash too many: refused by their length or their place', () => {
  const bytes = controlBatch(ACK, 4)[1]!;
  const seal = parse(ACK, bytes).batchSignature;
  const sibling = seal.slice(-32);
  const withSeal = (batchSignature: Uint8Array) =>
    outcome(ACK, changed(ACK, bytes, { batchSignature }));
  expect(withSeal(seal)).toBe('accepted');
  expect(withSeal(concat(seal, Uint8Array.of(0)))).toBe('bad-structure');
  expect(withSeal(seal.subarray(0, 71))).toBe('bad-structure');
  expect(withSeal(concat(seal, ...Array<Uint8Array>(11).fill(sibling)))).toBe('bad-structure');
  expect(withSeal(concat(seal, sibling))).toBe('bad-signature');
  expect(withSeal(seal.subarray(0, -32))).toBe('bad-signature');
  expect(withSeal(seal.subarray(0, 72))).toBe('bad-signature');
  const twice = concat(bytes, Uint8Array.from(octets(27, seal)));
  expect(outcome(ACK, twice)).toBe('malformed');
});

test('a batch has at most 4,096 messages', () => {
  const domain = CONTROL_DOMAINS[ACK];
  const hashes = Array.from({ length: BATCH_MESSAGES_MAX + 1 }, (_, k) => sha256(u32be(k)));
  const { sign, publicKey } = SENDER[ACK];
  expect(() => signBatch(domain, hashes, sign, crypto)).toThrow('a batch of 4097 messages');
  const most = signBatch(domain, hashes.slice(1), sign, crypto);
  expect(verifyInBatch(most.at(-1)!, domain, hashes.at(-1)!, publicKey, crypto)).toBe(true);
});

test('a root that is known to be good is that of its own kind, number and key alone', () => {
  const hashes = [sha256(u32be(1)), sha256(u32be(2))];
  const { sign, publicKey } = KEYS.validator;
  const own = CONTROL_DOMAINS[POLICY];
  const [seal] = signBatch(own, hashes, sign, crypto) as [Uint8Array];
  const holds = (domain: string, key: Uint8Array, bytes = seal) =>
    verifyInBatch(bytes, domain, hashes[0]!, key, crypto);
  expect(holds(own, publicKey)).toBe(true);
  expect(holds(CONTROL_DOMAINS[ACK], publicKey)).toBe(false);
  expect(holds(own, KEYS.enforcer.publicKey)).toBe(false);
  const resigned = seal.slice();
  resigned[63]! ^= 1;
  expect(holds(own, publicKey, resigned)).toBe(false);
  expect(holds(own, publicKey)).toBe(true);
});
