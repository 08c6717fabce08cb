/**
 * The deterministic state machine and its durable chain. Blocks, proofs and states are CBOR
 * (proto/consensus/block.ts, proto/consensus/committed.ts, proto/commit-proof.ts).
 */
import {
  address,
  blob,
  bool,
  bytes,
  f64,
  list,
  oneOf,
  optional,
  question,
  str,
  struct,
  u32,
} from '#runtime/actor.ts';

/**
 * Values of the state at the answer's `height`, without proofs, which save a question for each entry of a list. An executor of an
 * older release leaves them out.
 */
const values = optional(list(struct({ key: str, value: blob })));

export const executor = address('executor', {
  /**
   * The newest committed block. At genesis height 0, hash = genesis hash, proof empty. With `withValidators`, `values` has the
   * records of all validators.
   */
  head: question(
    { withValidators: optional(bool) },
    { height: f64, hash: bytes(32), stateRoot: bytes(32), proof: blob, values },
  ),
  /**
   * Builds a block from `candidates` (a CBOR list of transactions) on the committed head or an
   * executed fork of it. Transactions that are invalid or already in that branch are left out. The
   * built block counts as executed. On failure, `reason` is a code such as 'header-time' or
   * 'unknown-parent' (execute the ancestors first).
   */
  build: question(
    {
      parentHash: bytes(32),
      height: f64,
      view: f64,
      parentView: f64,
      epoch: f64,
      timeMs: f64,
      proposer: bytes(32),
      candidates: blob,
    },
    { ok: bool, block: blob, reason: str },
  ),
  /** Executes a block on a fork of its parent's state. It is fail-closed: one invalid transaction rejects the block. */
  execute: question(
    { hash: bytes(32), block: blob },
    { ok: bool, stateRoot: bytes(32), reason: str },
  ),
  /**
   * Makes an executed block and its uncommitted ancestors durable. `proof` is CBOR [header b0, QC b0,
   * header b1, QC b1], its anchor b0 at or above `hash`. Answered after the fsync; repeating it is harmless.
   */
  commit: question({ hash: bytes(32), proof: blob }, { ok: bool, height: f64, reason: str }),
  /**
   * A long poll that returns a CBOR list of CommittedBlock once a block at `fromHeight` exists, or after `waitMs`. With
   * `gatherMs`, the blocks committed within that time come in one answer, unless `maxBlocks` are already available.
   */
  read: question(
    { fromHeight: f64, maxBlocks: u32, maxBytes: u32, waitMs: u32, gatherMs: optional(u32) },
    { blocks: blob, head: f64 },
  ),
  /** Headers of committed blocks from a height on, at most `count`, each encoded. */
  headers: question({ fromHeight: f64, count: u32 }, { headers: list(blob) }),
  /**
   * One key of the state with its Merkle proof (proto/merkle.ts) under the root after block `height`
   * (0 = head). A height outside the horizon answers `root` all zero. So does a value that is
   * damaged on disk, with `damaged`, and an older height while too many queries wait, with `busy`.
   */
  state: question(
    { key: str, height: f64 },
    {
      found: bool,
      value: blob,
      proof: blob,
      height: f64,
      root: bytes(32),
      damaged: optional(bool),
      busy: optional(bool),
    },
  ),
  /**
   * Returns ids of committed policies, newest first: by the height that last wrote them, then by id.
   * `beforeHeight` and `beforeId` name the last entry of the previous page; `beforeHeight` 0 gives the first
   * page. `active` means in force at `atMs`. Every word of `search` must occur in the policy's id, action,
   * targets or anomaly; '' matches all. `height` is the height of the state. With `valueBytesMax`, `values` has
   * the totals and then the policies, as far as they fit into that size.
   */
  policies: question(
    {
      beforeHeight: f64,
      beforeId: str,
      which: oneOf('all', 'active', 'over'),
      atMs: f64,
      limit: u32,
      search: str,
      valueBytesMax: optional(u32),
    },
    { ids: list(str), height: f64, values },
  ),
  /** Which content hashes are in the committed state already, in the order asked. */
  known: question({ ids: list(bytes(32)) }, { known: list(bool) }),
  /**
   * Returns the evidence in the state, newest first, as a JSON list of `KeptEvidence` (chain.ts). `beforeMs`
   * and `beforeId` name the last entry of the previous page; `beforeMs` 0 gives the first page. The list ends
   * before an entry that is damaged on disk, whose key is then `damaged`.
   */
  evidence: question(
    { beforeMs: f64, beforeId: str, limit: u32 },
    { json: blob, damaged: optional(str) },
  ),
  /**
   * The newest cases of proven misbehaviour that the state keeps. JSON: a list of `Conviction`, convictions.ts. `damaged` is
   * the key of a record that is left out, because it is damaged on disk.
   */
  convictions: question({ limit: u32 }, { json: blob, damaged: optional(str) }),
  /** Ingest sends the ids of transactions whose signatures it has verified, so that they are not verified again. */
  verified: { ids: list(bytes(32)) },
  /** JSON of `ChainContext`, proto/chain-context.ts. */
  context: question({}, { bytes: blob }),
});
