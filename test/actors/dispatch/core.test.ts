import { expect, test } from 'vitest';
import { crypto } from '#native/crypto.ts';
import { hex, utf8 } from '#proto/bytes.ts';
import { decodeCommitProof, provenPolicy, verifyCommitProof } from '#proto/commit-proof.ts';
import { leaderOf } from '#proto/consensus/leader.ts';
import type { KeyPair } from '#proto/crypto.ts';
import { type Genesis, genesisCommittee } from '#proto/genesis.ts';
import { signControl, verifyControl } from '#proto/wire/control.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import { build, commit, genesisParent, parentIn } from '#test/kit/chain/chain-driver.ts';
import { GENESIS_TIME_MS, keys, testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { type DispatchHost, dispatchHost } from '#test/kit/chain/dispatch-host.ts';
import {
  type Answer,
  type ExecutorHost,
  executorHost,
  freshFolder,
} from '#test/kit/chain/executor-host.ts';
import { writeKeyFile } from '#test/kit/chain/key-files.ts';
import { anomalyOf, anomalyTx, policyTx } from '#test/kit/chain/messages.ts';
import { recordsIn, type TestBus, testBus } from '#test/kit/chain/test-bus.ts';

const NOW_MS = GENESIS_TIME_MS + 2000;
const genesis: Genesis = testGenesis();
const committee = genesisCommittee(genesis, crypto);
const trust = { committee, crypto };

/** Of these keys, `leader` is the one that leads view 1, and `other` is another one. */
const validators = [keys.v1, keys.v2, keys.v3, keys.v4];
const leader = validators.find(
  (key) => hex(crypto.sha256(key.publicKey)) === leaderOf(committee, 1),
) as KeyPair;
const other = validators.find((key) => key !== leader) as KeyPair;

const seeds = new Map<KeyPair, number>([
  [keys.v1, 1],
  [keys.v2, 2],
  [keys.v3, 3],
  [keys.v4, 4],
]);

type World = { readonly chain: ExecutorHost; readonly bus: TestBus };

const world = async (): Promise<World> => ({
  chain: await executorHost(freshFolder(), genesis),
  bus: testBus(),
});

const dispatchOf = (
  { chain, bus }: World,
  key: KeyPair,
  folder: string,
  { nowMs = NOW_MS, signatures = crypto } = {},
): Promise<DispatchHost> => {
  const seed = seeds.get(key) ?? 0;
  const file = writeKeyFile(folder, 'key', seed);
  return dispatchHost(`v${seed}`, file, folder, chain, bus, nowMs, signatures);
};

const published = (bus: TestBus, topic: string) => recordsIn(bus, topic).map((one) => one.value);

const policiesOn = (bus: TestBus) =>
  published(bus, TOPICS.policyUpdates).map((bytes) => {
    const event = verifyControl('policy-update', bytes, { crypto, roleOf: () => 'validator' });
    if (!event.ok) throw new Error(event.error.detail);
    return event.value;
  });

type Update = ReturnType<typeof policiesOn>[number];

const commitsOn = (bus: TestBus) =>
  published(bus, TOPICS.commits).map((bytes) => {
    const event = verifyControl('commit', bytes, { crypto, roleOf: () => 'validator' });
    if (!event.ok) throw new Error(event.error.detail);
    return event.value;
  });

/** One block with these transactions, committed by an empty one. */
const grow = (chain: ExecutorHost, on: Answer | undefined, txs: Parameters<typeof build>[2]) => {
  const first = build(chain, on === undefined ? genesisParent(chain) : parentIn(on), txs);
  const second = build(chain, parentIn(first), []);
  commit(chain, first, second);
  return first;
};

test('every validator says of every height that it is final, signed by its own key', async () => {
  const one = await world();
  const left = await dispatchOf(one, leader, freshFolder());
  const right = await dispatchOf(one, other, freshFolder());
  const first = grow(one.chain, undefined, [anomalyTx()]);
  grow(one.chain, first, []);
  for (const host of [left, right]) host.work();
  const commits = commitsOn(one.bus);
  expect(commits.map((event) => event.height)).toEqual([1, 2, 1, 2]);
  expect(commits[0]).toMatchObject({
    txCount: 1,
    anomalyCount: 1,
    policyCount: 0,
    derivedPolicyCount: 1,
    anomalyIds: [anomalyOf().id],
  });
  expect(new Set(commits.map((event) => hex(event.producerId))).size).toBe(2);
});

test('the counts of a commit add up to its transactions, whatever policies were derived', async () => {
  const one = await world();
  const host = await dispatchOf(one, leader, freshFolder());
  grow(one.chain, undefined, [anomalyTx(), policyTx({ policy_id: 'by-hand' })]);
  host.work();
  const [event] = commitsOn(one.bus);
  const { txCount, anomalyCount, evidenceCount, policyCount, derivedPolicyCount } = event!;
  expect(anomalyCount + evidenceCount + policyCount).toBe(txCount);
  expect([txCount, policyCount, derivedPolicyCount]).toEqual([2, 1, 1]);
});

test('the proposer publishes a policy at once, with a proof from the genesis alone', async () => {
  const one = await world();
  const host = await dispatchOf(one, leader, freshFolder());
  grow(one.chain, undefined, [anomalyTx()]);
  // The clock is not advanced: publishing must not wait for a timer, which fires late on a busy thread.
  host.work();
  const [event] = policiesOn(one.bus);
  expect(event).toMatchObject({ action: 'add', effectiveHeight: 1, expirationHeight: 0 });
  const proof = verifyCommitProof(event?.commitProof ?? new Uint8Array(0), trust, event);
  if (!proof.ok) throw new Error(proof.error);
  expect(proof.value.height).toBe(1);
  expect(provenPolicy(proof.value)).toMatchObject({ anomaly: anomalyOf().id, status: 'active' });
});

test('the others publish what the proposer has not, after two seconds', async () => {
  const one = await world();
  const host = await dispatchOf(one, other, freshFolder());
  grow(one.chain, undefined, [anomalyTx()]);
  host.work();
  host.advance(1900);
  expect(policiesOn(one.bus)).toEqual([]);
  host.advance(200);
  expect(policiesOn(one.bus)).toHaveLength(1);
});

test.each([
  ['an executor that is busy for ten seconds is asked for a proof only once', 10_000, 1],
  ['a proof that the executor did not give in time is asked for again', 20_000, 2],
])('%s', async (_, busyMs, questions) => {
  const one = await world();
  const host = await dispatchOf(one, leader, freshFolder());
  grow(one.chain, undefined, [anomalyTx()]);
  host.stall(busyMs);
  expect(host.transcript.filter((line) => line.includes('ask executor state'))).toHaveLength(
    questions,
  );
  expect(policiesOn(one.bus)).toHaveLength(1);
});

test('what stands on the topic with a valid proof is not published again', async () => {
  const one = await world();
  const left = await dispatchOf(one, leader, freshFolder());
  const right = await dispatchOf(one, other, freshFolder());
  grow(one.chain, undefined, [anomalyTx()]);
  right.work();
  left.work();
  left.advance(0);
  right.work();
  right.advance(5000);
  expect(policiesOn(one.bus)).toHaveLength(1);
  expect(right.state.cursor).toBe(1);
});

/** Counts the signatures that a validator verifies when another one has published a block's `policies` policies. */
const verifiedOf = async (policies: number): Promise<number> => {
  const one = await world();
  let count = 0;
  const verify: typeof crypto.verify = (...given) => {
    count++;
    return crypto.verify(...given);
  };
  const left = await dispatchOf(one, leader, freshFolder());
  const signatures = { ...crypto, verify };
  const right = await dispatchOf(one, other, freshFolder(), { signatures });
  const txs = Array.from({ length: policies }, (_, n) =>
    anomalyTx({ src_ip: `198.51.100.${n + 1}` }, { counter: n + 1 }),
  );
  grow(one.chain, undefined, txs);
  right.work();
  left.work();
  left.advance(0);
  right.work();
  right.advance(5000);
  expect(policiesOn(one.bus)).toHaveLength(policies);
  return count;
};

test('of the policies of a block each is verified, and the certificates and the signature that they share once', async () => {
  const one = await verifiedOf(1);
  expect(one).toBeGreaterThan(2 * 3);
  expect(await verifiedOf(5)).toBe(one + 4 + 1);
});

/** Commits a block with `policies` policies, and lets its proposer publish them. */
const publishedOf = async (policies: number): Promise<World> => {
  const one = await world();
  const host = await dispatchOf(one, leader, freshFolder());
  const txs = Array.from({ length: policies }, (_, n) =>
    anomalyTx({ src_ip: `198.51.100.${n + 1}` }, { counter: n + 1 }),
  );
  grow(one.chain, undefined, txs);
  host.work();
  host.close();
  return one;
};

test('policies of a block that are due together are signed together, sixty-four at a time', async () => {
  const signaturesOf = async (policies: number): Promise<number[]> => {
    const { bus } = await publishedOf(policies);
    const seals = policiesOn(bus).map(({ batchSignature }) => hex(batchSignature.slice(0, 64)));
    return [...Map.groupBy(seals, (seal) => seal).values()].map((same) => same.length);
  };
  expect(await signaturesOf(70)).toEqual([64, 6]);
  expect(policiesOn((await publishedOf(1)).bus)[0]!.batchSignature).toHaveLength(0);
});

test('a policy that only some readers would believe is published again for the others', async () => {
  const one = await publishedOf(2);
  const topic = recordsIn(one.bus, TOPICS.policyUpdates);
  const value = topic[0]!.value.slice();
  value[Buffer.from(value).indexOf(policiesOn(one.bus)[0]!.signature)]! ^= 1;
  topic[0] = { ...topic[0]!, value };
  expect(policiesOn(one.bus)).toHaveLength(2);
  const host = await dispatchOf(one, other, freshFolder());
  host.work();
  host.advance(3000);
  expect(policiesOn(one.bus).map((event) => event.policyId)[2]).toBe(topic[0].key);
  expect(topic).toHaveLength(3);
});

test.for<[string, number, (genuine: Update) => Partial<Update>]>([
  ['its genuine proof is not published again', 1, () => ({})],
  [
    'a broken proof holds nothing back',
    2,
    ({ commitProof }) => ({ commitProof: commitProof.subarray(1) }),
  ],
  ['the proof of another rule holds nothing back', 2, () => ({ ruleData: utf8('{}') })],
])('a policy that a validator has signed with %s', async ([, count, change]) => {
  const one = await publishedOf(1);
  const topic = recordsIn(one.bus, TOPICS.policyUpdates);
  const genuine = policiesOn(one.bus)[0]!;
  const value = signControl('policy-update', { ...genuine, ...change(genuine) }, leader.sign);
  topic[0] = { ...topic[0]!, value };
  const host = await dispatchOf(one, other, freshFolder());
  host.work();
  host.advance(3000);
  expect(topic).toHaveLength(count);
});

test('a removal goes out as a tombstone with a proof of its own', async () => {
  const one = await world();
  const host = await dispatchOf(one, leader, freshFolder());
  const first = grow(one.chain, undefined, [policyTx({}, { counter: 1 })]);
  grow(one.chain, first, [policyTx({ action: 'remove' }, { counter: 2 })]);
  host.work();
  host.advance(3000);
  const events = policiesOn(one.bus);
  expect(events.map((event) => [event.action, event.effectiveHeight])).toEqual([
    ['add', 1],
    ['remove', 2],
  ]);
  for (const event of events)
    expect(verifyCommitProof(event.commitProof, trust, event).ok).toBe(true);
});

test('a policy that expired before anybody could publish it is published: its block has announced it', async () => {
  const one = await world();
  grow(one.chain, undefined, [anomalyTx()]);
  const host = await dispatchOf(one, other, freshFolder(), { nowMs: NOW_MS + 700_000 });
  host.work();
  host.advance(3000);
  const [event] = commitsOn(one.bus);
  expect([event?.derivedPolicyCount, policiesOn(one.bus).length]).toEqual([1, 1]);
  expect(host.state.cursor).toBe(1);
});

test('while the bus is away nothing is lost, and the cursor stays', async () => {
  const one = await world();
  const host = await dispatchOf(one, leader, freshFolder());
  one.bus.outcome = 'unavailable';
  grow(one.chain, undefined, [anomalyTx()]);
  host.work();
  host.advance(1000);
  expect(host.state.cursor).toBe(0);
  one.bus.outcome = 'ok';
  host.advance(1000);
  expect([commitsOn(one.bus).length, policiesOn(one.bus).length]).toEqual([1, 1]);
  expect(host.state.cursor).toBe(1);
});

test('a restart goes on behind what is out', async () => {
  const one = await world();
  const folder = freshFolder();
  const before = await dispatchOf(one, leader, folder);
  const first = grow(one.chain, undefined, [anomalyTx()]);
  before.work();
  before.advance(1000);
  before.close();
  grow(one.chain, first, [anomalyTx({ src_ip: '198.51.100.8' }, { counter: 2 })]);
  const after = await dispatchOf(one, leader, folder);
  after.work();
  after.advance(3000);
  expect(commitsOn(one.bus).map((event) => event.height)).toEqual([1, 2]);
  expect(policiesOn(one.bus).map((event) => event.effectiveHeight)).toEqual([1, 2]);
});

test('a policy whose height has left the horizon goes out under the newest proof', async () => {
  const chain = await executorHost(freshFolder(), genesis, { horizonBlocks: 16 });
  const one: World = { chain, bus: testBus() };
  let last = grow(chain, undefined, [anomalyTx()]);
  for (let n = 0; n < 20; n++) last = grow(chain, last, []);
  const host = await dispatchOf(one, leader, freshFolder());
  host.work();
  host.advance(3000);
  const [event] = policiesOn(one.bus);
  const proof = decodeCommitProof(event?.commitProof ?? new Uint8Array(0));
  expect(proof.ok && proof.value.anchor.anchor.height).toBe(21);
  expect(verifyCommitProof(event?.commitProof ?? new Uint8Array(0), trust, event).ok).toBe(true);
});

const lines = (text: string): readonly string[] =>
  text
    .split('\n')
    .filter((line) => line.trim() !== '')
    .map((line) => line.slice(4));

test('the way of a policy from the chain to the topic, as a transcript', async () => {
  const one = await world();
  const host = await dispatchOf(one, other, freshFolder());
  grow(one.chain, undefined, [anomalyTx()]);
  host.transcript.splice(0);
  host.work();
  host.advance(2001);
  expect(host.transcript.filter((line) => !/save/.test(line))).toEqual(
    lines(`
    > blocks
      io sign
      ask executor read
    > signed
      ask bus publish
    > published
    > due
      ask executor state
    > proven
      io sign
    > signed
      ask bus publish
    > published
    > watched
      tell bus commit
      ask bus fetch
    `),
  );
});

test('a policy whose value is damaged is asked for once a second, and published when it can be read', async () => {
  const { chain, bus } = await world();
  let asked = 0;
  const ask: ExecutorHost['ask'] = (question) => {
    const answer = chain.ask(question);
    if (question.kind !== 'state' || ++asked > 5) return answer;
    return { ...answer, found: false, root: new Uint8Array(0), damaged: true };
  };
  const host = await dispatchOf({ chain: { ...chain, ask }, bus }, leader, freshFolder());
  grow(chain, undefined, [anomalyTx()]);
  host.work();
  host.advance(2500);
  expect(asked).toBe(3);
  host.advance(3000);
  expect(policiesOn(bus)).toHaveLength(1);
});
