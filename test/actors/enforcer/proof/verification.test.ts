/** The worker pool gives the same result for each message as the agent's own thread, and trusts only the pinned genesis. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { sharedBlocks } from '#actors/enforcer/proof/shared-blocks.ts';
import { updateVerifier } from '#actors/enforcer/proof/verification.ts';
import verificationTask, {
  parseVerifications,
  type VerificationTask,
} from '#actors/enforcer/proof/verification-task.ts';
import { crypto } from '#native/crypto.ts';
import { hex, utf8 } from '#proto/bytes.ts';
import { configHash, encodeGenesis, type Genesis, genesisCommittee } from '#proto/genesis.ts';
import { controlClaim } from '#proto/wire/control.ts';
import { encodeRecords } from '#runtime/bus/record.ts';
import { openPool } from '#runtime/pool.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { committedBlock, laterPolicy, updateOf } from '../policies.ts';

const genesis = testGenesis({ policiesPerMinuteMax: 1000 }, []);
const policies = committedBlock(genesis, 8, '198.51');
const updates = policies.map((policy) => updateOf(policy));
const verify = updateVerifier(genesis, genesisCommittee(genesis, crypto), crypto);

/** Flips one bit of the signature, and leaves the rest of the message intact. */
const withBadSignature = (bytes: Uint8Array): Uint8Array => {
  const { signature } = controlClaim('policy-update', bytes)!;
  const forged = bytes.slice();
  forged[Buffer.from(bytes).indexOf(signature)]! ^= 1;
  return forged;
};

const hostile: readonly (readonly [Uint8Array, string])[] = [
  [withBadSignature(updates[1]!), 'bad-signature'],
  [new Uint8Array([1, 2, 3]), 'malformed'],
  [updateOf(policies[2]!, {}, 'stranger'), 'unknown-producer'],
  [updateOf(policies[2]!, {}, 'detector'), 'unknown-producer'],
  [updateOf(policies[2]!, { commitProof: policies[3]!.proof }), 'proof-policy-key'],
  [updateOf(policies[2]!, { commitProof: policies[2]!.proof.slice(0, -1) }), 'proof-malformed'],
  [updateOf(policies[2]!, { ruleData: utf8('{}') }), 'proof-policy-rule'],
  [updateOf(policies[2]!, { action: 'remove' }), 'proof-policy-status'],
];
const mixed = [...updates.slice(0, 4), ...hostile.map(([bytes]) => bytes), ...updates.slice(4)];

const recordsOf = (values: readonly Uint8Array[]): Uint8Array =>
  encodeRecords(
    values.map((value, offset) => ({
      ...{ partition: 0, offset, timestampMs: 1, key: `key ${offset}`, headers: { h: '' }, value },
    })),
  );

let folder: ReturnType<typeof temporaryFolder>;
const pinned = (name: string, of: Genesis) => {
  const file = path.join(folder.path, name);
  writeFileSync(file, encodeGenesis(of));
  return { file, sha256: hex(configHash(of, crypto)) };
};
beforeAll(() => {
  folder = temporaryFolder();
});
afterAll(() => folder.remove());

test('honest messages are believed and every hostile one is refused by its code, beside each other', () => {
  const answers = mixed.map(verify);
  const codes = answers.map((one) => (one.ok ? one.value.id : one.error.code));
  const ids = policies.map((policy) => policy.policyId);
  expect(codes).toEqual([...ids.slice(0, 4), ...hostile.map(([, code]) => code), ...ids.slice(4)]);
});

test('what is believed names its block, its end and its rule', () => {
  const [answer] = updates.map(verify);
  const { policyId, state } = policies[0]!;
  const { height, committedMs, expiresMs, anomaly, ruleHash } = state;
  expect(answer).toMatchObject({
    ok: true,
    value: {
      ...{ id: policyId, action: 'add', height, committedMs, expiresMs, anomaly, ruleHash },
      ...{ rule: JSON.parse(state.rule), anchorHeight: 1 },
    },
  });
});

test('a thread of the pool says the same of each message', async () => {
  const pool = openPool();
  try {
    const module = new URL(
      '../../../../actors/enforcer/proof/verification-task.ts',
      import.meta.url,
    ).href;
    const shared = sharedBlocks(1).lend(recordsOf(mixed)).bytes;
    const task = { genesis: pinned('genesis.json', genesis), records: shared };
    const said = (await pool.run(module, 'default', task)) as string;
    expect(parseVerifications(said)).toEqual(mixed.map(verify));
  } finally {
    await pool.close();
  }
});

test('under another genesis nothing of it is believed, and one that is not the pinned one is not read', () => {
  const other = { ...genesis, chainId: 'another' };
  const records = recordsOf(updates.slice(0, 2));
  const proven = (task: Omit<VerificationTask, 'records'>) =>
    parseVerifications(verificationTask({ ...task, records }));
  const own = pinned('own.json', genesis);
  expect(proven({ genesis: own }).map((one) => one.ok)).toEqual([true, true]);
  const answers = proven({ genesis: pinned('other.json', other) });
  expect(answers.map((one) => !one.ok && one.error.code)).toEqual(['proof-chain', 'proof-chain']);
  const exchanged = { file: pinned('third.json', other).file, sha256: 'ab'.repeat(32) };
  expect(() => proven({ genesis: exchanged })).toThrow(/third\.json/);
});

test('a rule of a later release is believed, and the field that is not known is named', () => {
  const answer = verify(updateOf(laterPolicy(genesis)));
  expect(answer).toMatchObject({
    ok: true,
    value: { rule: undefined, problem: expect.stringContaining('of_later') },
  });
});
