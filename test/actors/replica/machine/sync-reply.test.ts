import { expect, test } from 'vitest';
import { RULES } from '#actors/replica/machine/rules.ts';
import {
  type CommittedWithProof,
  SYNC_REPLY_BYTES_MAX,
  selectForSync,
  verifySyncReply,
} from '#actors/replica/machine/sync-reply.ts';
import type { Block } from '#proto/consensus/block.ts';
import { decodeMessage, encodeMessage, type SyncReply } from '#proto/consensus/messages.ts';
import { BLOCK_TX_MAX } from '#proto/consensus/transaction.ts';
import { answerSync } from '#test/kit/simulator/ledger.ts';
import { blockOn, genesis, genesisHash, ordered, qcBy, trust } from '#test/kit/simulator/signed.ts';

const signers = ordered.slice(0, 3);
const head = { hash: genesisHash, header: genesis };
const codeOf = (result: { ok: boolean; error?: unknown }) => (result.ok ? 'ok' : result.error);

/** Ten blocks on genesis in consecutive views, and two more that certify the tenth. */
const blocks: Block[] = [];
for (let height = 1; height <= 12; height += 1) {
  const parent = blocks.at(-1)?.header ?? genesis;
  blocks.push(blockOn(parent, [{ kind: 'anomaly', bytes: Uint8Array.of(height) }]));
}
const proofAt = (height: number) => {
  const [anchor, next] = [blocks[height - 1]!.header, blocks[height]!.header];
  return { anchor, anchorQc: qcBy(signers, anchor), next, nextQc: qcBy(signers, next) };
};
/** Blocks 1..5 were committed together, with the anchor 5; the others one by one. */
const chain: CommittedWithProof[] = blocks
  .slice(0, 10)
  .map((block, at) => ({ block, proof: proofAt(at < 5 ? 5 : at + 1) }));

const verify = (reply: SyncReply) => verifySyncReply(reply, head, trust, RULES);

test('what is assembled is believed', () => {
  const reply = answerSync(chain, 1, 10);
  expect(reply.blocks).toHaveLength(10);
  expect(reply.links).toEqual([]);
  expect(codeOf(verify(reply))).toBe('ok');
});

test('a batch that ends below its anchor brings the headers between', () => {
  const reply = answerSync(chain, 1, 3);
  expect(reply.blocks).toHaveLength(3);
  expect(reply.links.map((link) => link.height)).toEqual([4, 5]);
  expect(codeOf(verify(reply))).toBe('ok');
});

test('where nothing is committed, a reply says that nothing is here', () => {
  const reply = answerSync([], 1, 10);
  expect(reply).toEqual({ kind: 'sync-reply', fromHeight: 1, blocks: [], links: [], proof: null });
  expect(codeOf(verify(reply))).toBe('nothing sent');
});

/** Returns the block with a header that claims a payload of `payloadBytes`. */
const weighing = (block: Block, payloadBytes: number): Block => ({
  header: { ...block.header, payloadBytes },
  txs: block.txs,
});

test('a batch stays within its bytes and transactions, and one block always fits', () => {
  const heavy = chain.map(({ block, proof }) => ({
    block: weighing(block, SYNC_REPLY_BYTES_MAX),
    proof,
  }));
  expect(selectForSync(heavy, 10)).toMatchObject({ blocks: [heavy[0]!.block], linkCount: 4 });
  const tx = { kind: 'anomaly', bytes: Uint8Array.of(1) } as const;
  const many = chain.map(({ block, proof }) => ({
    block: { ...block, txs: Array(BLOCK_TX_MAX).fill(tx) },
    proof,
  }));
  const reply = answerSync(many, 1, 10);
  expect(reply.blocks.length).toBeGreaterThan(1);
  expect(decodeMessage(encodeMessage(reply)).ok).toBe(true);
});

test('two neighbouring blocks of which only one fits, and whose proof is above both, come one after the other', () => {
  const halves = chain.map(({ block, proof }) => ({ block: weighing(block, 4_400_000), proof }));
  const selection = selectForSync(halves, 10);
  expect(selection?.blocks).toHaveLength(1);
  const reply = answerSync(chain, 1, 1);
  expect(reply.links.map((link) => link.height)).toEqual([2, 3, 4, 5]);
  expect(codeOf(verify(reply))).toBe('ok');
});

test('blocks that are known already are passed over', () => {
  const third = { hash: chain[3]!.block.header.parentHash, header: chain[2]!.block.header };
  const verified = verifySyncReply(answerSync(chain, 1, 10), third, trust, RULES);
  expect(verified.ok && verified.value.blocks.map(({ block }) => block.header.height)).toEqual([
    4, 5, 6, 7, 8, 9, 10,
  ]);
});

test('gaps, foreign heads, other anchors and thin certificates are found out', () => {
  const good = answerSync(chain, 1, 10);
  const { proof } = good;
  if (proof === null) throw new Error('no proof');
  const without = (at: number) => good.blocks.filter((_, index) => index !== at);
  expect(codeOf(verify({ ...good, blocks: without(4) }))).toBe('blocks are not linked');
  expect(codeOf(verify({ ...good, blocks: without(0) }))).toBe('blocks are not linked');
  expect(codeOf(verify({ ...good, blocks: without(9) }))).toBe('no anchor');
  expect(codeOf(verify({ ...good, proof: proofAt(9) }))).toBe('no anchor');
  const thin = { ...proof, nextQc: qcBy(signers.slice(1), proof.next) };
  expect(codeOf(verify({ ...good, proof: thin }))).toBe('invalid anchor: no-quorum');
  const fork = blockOn(genesis, [{ kind: 'anomaly', bytes: Uint8Array.of(99) }]);
  const other = { ...good, blocks: [fork, ...good.blocks.slice(1)] };
  expect(codeOf(verify(other))).toBe('blocks are not linked');
});
