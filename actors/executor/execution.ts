/**
 * Executes a block on its parent's state. Execution is pure, uses integers, and has the header time as its clock. `build` leaves out
 * invalid and duplicate transactions. `execute` is fail-closed: one invalid transaction makes the whole block invalid, so no validator
 * votes for it.
 */
import { hex } from '#proto/bytes.ts';
import { type Block, encodeBlock } from '#proto/consensus/block.ts';
import { isReadBack, type PolicyWrite, type Receipt } from '#proto/consensus/committed.ts';
import { blockHash, HEADER_VERSION, type Header } from '#proto/consensus/header.ts';
import type { HashHex } from '#proto/consensus/shape.ts';
import { payloadBytesOf, type Transaction, txIdBytes } from '#proto/consensus/transaction.ts';
import { listRoot } from '#proto/merkle-list.ts';
import { rootOf, update } from '#proto/merkle-tree.ts';
import { err, ok, type Result } from '#proto/result.ts';
import { encodeState, policyKey, validatorKey } from '#proto/state.ts';
import { type Due, dueOfBytes, dueOrder } from './agenda.ts';
import { sweep } from './housekeeping.ts';
import type { Rules } from './rules.ts';
import { accept, changesOf, must, reject, type Scratch, scratch, write } from './scratch.ts';
import type { Site } from './site.ts';
import { applyTransaction, type Item } from './transaction.ts';
import type { Branch, Version } from './version.ts';

/** The header fields that a leader sets before it chooses the transactions. */
export type Draft = Pick<
  Header,
  'epoch' | 'height' | 'view' | 'parentHash' | 'parentView' | 'proposerId' | 'timeMs'
>;

export type Verified = (txId: HashHex) => boolean;

export type Built = {
  readonly version: Version;
  /** Candidates that are invalid in the current state, each with its error code. */
  readonly refused: readonly { readonly txId: HashHex; readonly reason: string }[];
  /** Candidates that the branch holds already, with the id of their message. */
  readonly skipped: readonly Receipt[];
};

/** Checks the header fields that do not depend on the transactions. Returns undefined if they are valid. */
const draftProblem = (draft: Draft, parent: Header, rules: Rules): string | undefined => {
  if (draft.epoch !== rules.committee.epoch) return 'epoch';
  if (draft.height !== parent.height + 1) return 'height';
  if (draft.parentView !== parent.view || draft.view <= parent.view) return 'view';
  if (draft.timeMs <= parent.timeMs) return 'time';
  const known = rules.committee.validators.some((one) => one.id === draft.proposerId);
  return known ? undefined : 'proposer';
};

const headerProblem = (block: Block, rules: Rules, ids: readonly Uint8Array[]) => {
  const { header, txs } = block;
  const { parameters, genesis, crypto } = rules;
  if (header.chainId !== genesis.chainId) return 'chain';
  if (header.txCount !== txs.length || header.payloadBytes !== payloadBytesOf(txs)) return 'sums';
  if (header.txCount > parameters.blockTxMax) return 'too-many-transactions';
  if (header.payloadBytes > parameters.blockBytesMax) return 'too-many-bytes';
  return header.txRoot === hex(listRoot(ids, crypto)) ? undefined : 'tx-root';
};

/** The parent is committed whenever this block is, so this block credits the parent's proposer with a commit. */
const creditProposers = (pad: Scratch, draft: Draft, parent: Header): void => {
  if (parent.height > 0) {
    const below = must(pad, validatorKey(parent.proposerId));
    write(pad, validatorKey(parent.proposerId), { ...below, committed: below.committed + 1 });
  }
  const own = must(pad, validatorKey(draft.proposerId));
  write(pad, validatorKey(draft.proposerId), { ...own, proposed: own.proposed + 1 });
  accept(pad);
};

const siteOf = (rules: Rules, branch: Branch, draft: Draft, verified: Verified): Site => {
  const pad = scratch(branch, rules.crypto);
  sweep(pad, branch, draft.timeMs);
  creditProposers(pad, draft, branch.parent.header);
  return { rules, branch, pad, height: draft.height, timeMs: draft.timeMs, verified };
};

type Outcome = Omit<Version, 'hash' | 'header' | 'block' | 'txIds' | 'parent'>;

const outcomeOf = ({ pad, rules }: Site, receipts: readonly Receipt[]): Outcome => {
  const changes = changesOf(pad);
  const dues: Due[] = [];
  const policies: PolicyWrite[] = [];
  for (const [key, value] of changes) {
    if (value === null) continue;
    const dueMs = dueOfBytes(key, value, rules.parameters);
    if (dueMs !== undefined) dues.push({ key, dueMs });
    if (key.startsWith('policies/')) policies.push({ key, value });
  }
  const tree = update(pad.branch.parent.tree, changes, pad.crypto);
  return { tree, receipts, policies, changes, dues: dues.sort(dueOrder) };
};

const itemOf = (tx: Transaction, id: Uint8Array): Item => ({ tx, txId: hex(id) });

/** Rejects a policy id with a lone surrogate. JSON can encode one but CBOR cannot, so the block could not be stored. */
const storable = (applied: Result<Receipt, string>): Result<Receipt, string> =>
  applied.ok && !applied.value.policyId.isWellFormed() ? err('bad-field') : applied;

export const executeBlock = (
  rules: Rules,
  branch: Branch,
  block: Block,
  verified: Verified,
): Result<Version, string> => {
  const { parent } = branch;
  const { header, txs } = block;
  const txIds = txs.map((tx) => txIdBytes(tx, rules.crypto));
  const problem = draftProblem(header, parent.header, rules) ?? headerProblem(block, rules, txIds);
  if (problem !== undefined) return err(`header-${problem}`);
  const site = siteOf(rules, branch, header, verified);
  const receipts: Receipt[] = [];
  for (const [at, tx] of txs.entries()) {
    const applied = storable(applyTransaction(site, itemOf(tx, txIds[at] as Uint8Array)));
    if (!applied.ok) return err(`transaction-${at}-${applied.error}`);
    accept(site.pad);
    receipts.push(applied.value);
  }
  const outcome = outcomeOf(site, receipts);
  const encoded = encodeBlock(block);
  if (!isReadBack({ ...outcome, block: encoded, stateRoot: header.stateRoot }))
    return err('too-large');
  if (hex(rootOf(outcome.tree)) !== header.stateRoot) return err('state-root');
  const hash = blockHash(header, rules.crypto);
  return ok({ ...outcome, hash, header, block: encoded, txIds, parent });
};

type Chosen = {
  readonly txs: Transaction[];
  readonly txIds: Uint8Array[];
  readonly receipts: Receipt[];
  readonly refused: { readonly txId: HashHex; readonly reason: string }[];
  readonly skipped: Receipt[];
};

/**
 * A block is stored with the policies that it wrote, and is read back only up to `COMMITTED_BYTES_MAX`. Operators'
 * policies can be much larger than their messages, so a block takes no more of them once their total reaches this size.
 */
const ORDERED_BYTES_MAX = 1 << 20;

const choose = (site: Site, candidates: readonly Transaction[]): Chosen => {
  const { blockTxMax, blockBytesMax } = site.rules.parameters;
  // Most candidates from a busy mempool are already in an uncommitted ancestor, so those are skipped without execution.
  const seen = new Set(
    site.branch.uncommitted.flatMap(({ receipts }) => receipts.map((one) => one.txId)),
  );
  const chosen: Chosen = { txs: [], txIds: [], receipts: [], refused: [], skipped: [] };
  let bytes = 0;
  let orderedBytes = 0;
  for (const tx of candidates) {
    if (chosen.txs.length >= blockTxMax) break;
    if (bytes + tx.bytes.length > blockBytesMax) continue;
    if (tx.kind === 'policy' && orderedBytes >= ORDERED_BYTES_MAX) continue;
    const id = txIdBytes(tx, site.rules.crypto);
    const item = itemOf(tx, id);
    if (seen.has(item.txId)) continue;
    seen.add(item.txId);
    const applied = storable(applyTransaction(site, item));
    if (applied.ok && applied.value.status === 'applied') {
      accept(site.pad);
      bytes += tx.bytes.length;
      if (tx.kind === 'policy') {
        orderedBytes += encodeState(must(site.pad, policyKey(applied.value.policyId))).length;
      }
      chosen.txs.push(tx);
      chosen.txIds.push(id);
      chosen.receipts.push(applied.value);
    } else {
      reject(site.pad);
      if (applied.ok) chosen.skipped.push(applied.value);
      else chosen.refused.push({ txId: item.txId, reason: applied.error });
    }
  }
  return chosen;
};

export const buildBlock = (
  rules: Rules,
  branch: Branch,
  draft: Draft,
  candidates: readonly Transaction[],
  verified: Verified,
): Result<Built, string> => {
  const problem = draftProblem(draft, branch.parent.header, rules);
  if (problem !== undefined) return err(`header-${problem}`);
  const site = siteOf(rules, branch, draft, verified);
  const { txs, txIds, receipts, refused, skipped } = choose(site, candidates);
  const outcome = outcomeOf(site, receipts);
  const header: Header = {
    version: HEADER_VERSION,
    chainId: rules.genesis.chainId,
    ...draft,
    txRoot: hex(listRoot(txIds, rules.crypto)),
    stateRoot: hex(rootOf(outcome.tree)),
    txCount: txs.length,
    payloadBytes: payloadBytesOf(txs),
  };
  const hash = blockHash(header, rules.crypto);
  const block = encodeBlock({ header, txs });
  return ok({
    version: { ...outcome, hash, header, block, txIds, parent: branch.parent },
    refused,
    skipped,
  });
};
