import { expect, test } from 'vitest';
import { hex } from '#proto/bytes.ts';
import { encodeAnchor } from '#proto/consensus/anchor.ts';
import { type Block, encodeBlock } from '#proto/consensus/block.ts';
import type { CommittedBlock } from '#proto/consensus/committed.ts';
import { encodeHeader } from '#proto/consensus/header.ts';
import { storedBlockFault } from '#proto/consensus/stored-block.ts';
import { txIdBytes } from '#proto/consensus/transaction.ts';
import { blockOn, genesis, ordered, qcBy, trust } from '#test/kit/simulator/signed.ts';

const txOf = (byte: number) => ({ kind: 'anomaly', bytes: Uint8Array.of(byte) }) as const;

/** The block at an index has the height of that index. */
const chain: Block[] = [{ header: genesis, txs: [] }];
for (let height = 1; height <= 5; height++)
  chain.push(blockOn(chain.at(-1)!.header, [txOf(height)]));
const rival = blockOn(chain[1]!.header, [txOf(99)]);

const proofAt = (height: number, signers = ordered.slice(1)): Uint8Array => {
  const [anchor, next] = [chain[height]!.header, chain[height + 1]!.header];
  return encodeAnchor({
    anchor,
    anchorQc: qcBy(signers, anchor),
    next,
    nextQc: qcBy(signers, next),
  });
};

const stored = (block: Block, proof: Uint8Array): CommittedBlock => ({
  ...{ block: encodeBlock(block), proof, policies: [], stateRoot: block.header.stateRoot },
  receipts: block.txs.map((tx) => ({
    ...{ txId: hex(txIdBytes(tx, trust.crypto)), id: 'a', policyId: '', suppressed: '' },
    status: 'applied',
  })),
});

const faultOf = (committed: CommittedBlock, newest = 5): string | undefined =>
  storedBlockFault(2, committed, trust, (from, count) =>
    chain.slice(from, Math.min(from + count, newest + 1)).map(({ header }) => encodeHeader(header)),
  );

const whole = stored(chain[2]!, proofAt(2));

test('a block is believed with its own proof, or with that of a later block', () => {
  expect(faultOf(whole)).toBeUndefined();
  expect(faultOf(stored(chain[2]!, proofAt(4)))).toBeUndefined();
  // The validator was stopped while it caught up, before it had stored the anchor.
  expect(faultOf(stored(chain[2]!, proofAt(4)), 3)).toBeUndefined();
});

test.for<[string, CommittedBlock, RegExp]>([
  ['bytes that are no block', { ...whole, block: Uint8Array.of(1) }, /^block-/],
  ['the block of another height', stored(chain[3]!, proofAt(3)), /^height$/],
  ['other transactions', stored({ ...chain[2]!, txs: rival.txs }, proofAt(2)), /^tx-root$/],
  ['another state root', { ...whole, stateRoot: 'ab'.repeat(32) }, /^state-root$/],
  ['no receipts', { ...whole, receipts: [] }, /^receipts$/],
  [
    'the receipts of another block',
    { ...whole, receipts: stored(rival, proofAt(2)).receipts },
    /^receipts$/,
  ],
  ['bytes that are no proof', { ...whole, proof: Uint8Array.of(1) }, /^proof-/],
  ['a proof without a quorum', { ...whole, proof: proofAt(2, ordered.slice(2)) }, /^proof-/],
  ['the proof of an earlier block', { ...whole, proof: proofAt(1) }, /^not-certified$/],
  ['a rival block under the genuine proof', stored(rival, proofAt(2)), /^not-certified$/],
  ['a rival block under the proof of a later block', stored(rival, proofAt(4)), /^not-certified$/],
])('a row with %s is not believed', ([, committed, fault]) => {
  expect(faultOf(committed)).toMatch(fault);
});
