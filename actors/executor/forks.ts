/** Builds and executes blocks on top of the head or an executed fork. */

import { ingest } from '#actors/ingest/protocol.ts';
import { LIST_ITEMS_MAX } from '#native/lanes/fields.ts';
import { equal, fromHex, hex } from '#proto/bytes.ts';
import { type Block, decodeBlock } from '#proto/consensus/block.ts';
import { blockHash } from '#proto/consensus/header.ts';
import { type HashHex, hashBytes } from '#proto/consensus/shape.ts';
import { decodeTransactions } from '#proto/consensus/transaction.ts';
import { valueHashOf } from '#proto/merkle-tree.ts';
import { EMPTY_ROOT } from '#proto/pair-hash.ts';
import { err, ok, type Result } from '#proto/result.ts';
import { anomalyKey, evidenceKey } from '#proto/state.ts';
import type { Ask, Chain } from './chain.ts';
import { type Built, buildBlock, executeBlock } from './execution.ts';
import type { Fx } from './messages.ts';
import { hasToWait } from './upcoming.ts';
import { branchOf, descends, type Version } from './version.ts';

const NOTHING = new Uint8Array(0);
/** This reason is not an error. It means that the content is already in the chain. */
const REASON_COMMITTED = 'committed';
const UNKNOWN_PARENT = 'unknown-parent';

const parentOf = (chain: Chain, hash: HashHex): Result<Version, string> => {
  const parent = chain.executed.get(hash);
  return parent === undefined ? err(UNKNOWN_PARENT) : ok(parent);
};

/**
 * Keeps an executed block. Above `forksMax`, the oldest block that is not its ancestor is evicted, and must be executed again
 * if it is needed. This clears the forks left by a long time without a commit. Descendants are evicted too, because versions
 * refer to their parents by identity. Blocks that are being stored stay, because the last of them becomes the head.
 */
const keep = (chain: Chain, version: Version): void => {
  chain.executed.set(version.hash, version);
  if (chain.executed.size <= chain.config.forksMax) return;
  for (const one of chain.executed.values()) {
    if (descends(version, one) || chain.storing?.line.includes(one)) continue;
    for (const other of chain.executed.values()) {
      if (descends(other, one)) chain.executed.delete(other.hash);
    }
    return;
  }
};

const isVerified =
  (chain: Chain) =>
  (txId: HashHex): boolean =>
    chain.verified.has(txId);

const built = (chain: Chain, message: Ask<'build'>): Result<Built, string> => {
  const parent = parentOf(chain, hex(message.parentHash));
  if (!parent.ok) return parent;
  const candidates = decodeTransactions(message.candidates);
  if (!candidates.ok) return err(`candidates-${candidates.error}`);
  const { rules } = chain.ledger;
  const { epoch, height, view, parentView, timeMs } = message;
  const draft = {
    epoch,
    height,
    view,
    parentHash: hex(message.parentHash),
    parentView,
    proposerId: hex(message.proposer),
    timeMs,
  };
  const branch = branchOf(parent.value, chain.ledger);
  return buildBlock(rules, branch, draft, candidates.value, isVerified(chain));
};

/** Returns the skipped candidates that the mempool can drop: those that are committed, not just in a fork that may be lost. */
const committed = ({ ledger }: Chain, { skipped }: Built) => {
  const { tree } = ledger.head;
  const stands = (id: string): boolean =>
    [anomalyKey(id), evidenceKey(id)].some(
      (key) => valueHashOf(tree, key, ledger.rules.crypto) !== null,
    );
  return skipped
    .filter(({ id }) => stands(id))
    .map(({ txId }) => ({ txId, reason: REASON_COMMITTED }));
};

export const buildOn = (chain: Chain, message: Ask<'build'>, fx: Fx): void => {
  if (hasToWait(chain, message, message.timeMs, fx)) return;
  const result = built(chain, message);
  if (!result.ok) {
    return fx.reply(message.replyTo, { ok: false, block: NOTHING, reason: result.error });
  }
  const { version } = result.value;
  const refused = [...result.value.refused, ...committed(chain, result.value)];
  keep(chain, version);
  fx.reply(message.replyTo, { ok: true, block: version.block, reason: '' });
  for (let at = 0; at < refused.length; at += LIST_ITEMS_MAX) {
    const some = refused.slice(at, at + LIST_ITEMS_MAX);
    fx.tell(ingest, {
      kind: 'refused',
      ids: some.map((one) => fromHex(one.txId)),
      reasons: some.map((one) => one.reason),
    });
  }
};

const parsed = (message: Ask<'execute'>, chain: Chain): Result<Block, string> => {
  const block = decodeBlock(message.block);
  if (!block.ok) return err(`block-${block.error}`);
  const hash = blockHash(block.value.header, chain.ledger.rules.crypto);
  return equal(hashBytes(hash), message.hash) ? block : err('block-hash');
};

const executed = (chain: Chain, message: Ask<'execute'>, block: Block): Result<Version, string> => {
  const known = chain.executed.get(hex(message.hash));
  // The hash covers the transactions through txRoot. Another body with the same hash fails execution and is never cached.
  if (known !== undefined && equal(known.block, message.block)) return ok(known);
  const parent = parentOf(chain, block.header.parentHash);
  if (!parent.ok) return parent;
  const { rules } = chain.ledger;
  return executeBlock(rules, branchOf(parent.value, chain.ledger), block, isVerified(chain));
};

export const executeOn = (chain: Chain, message: Ask<'execute'>, fx: Fx): void => {
  const block = parsed(message, chain);
  if (block.ok && hasToWait(chain, message, block.value.header.timeMs, fx)) return;
  const result = block.ok ? executed(chain, message, block.value) : block;
  if (!result.ok) {
    const fields = { hash: hex(message.hash), reason: result.error };
    // After a restart or an eviction the parent is gone, and the replica sends it again. That says nothing about the block.
    if (result.error === UNKNOWN_PARENT) {
      fx.log('info', 'a block waits until its parent is executed again', fields);
    } else {
      fx.emit('blocks_refused', 1);
      fx.log('warn', 'a block does not execute', fields);
    }
    return fx.reply(message.replyTo, { ok: false, stateRoot: EMPTY_ROOT, reason: result.error });
  }
  const version = result.value;
  if (!chain.executed.has(version.hash)) keep(chain, version);
  fx.reply(message.replyTo, {
    ok: true,
    stateRoot: hashBytes(version.header.stateRoot),
    reason: '',
  });
};
