/**
 * Verifies each block that is read from the store, whether for a peer that catches up, SQL, dispatch or the
 * API. A block that this process has written or verified is recognised by its digest, which costs one hash.
 */
import { crypto } from '#native/crypto.ts';
import { isBadPage } from '#native/disk.ts';
import { equal } from '#proto/bytes.ts';
import type { Trust } from '#proto/consensus/certificate.ts';
import { decodeCommitted, encodeCommittedList } from '#proto/consensus/committed.ts';
import { storedBlockFault } from '#proto/consensus/stored-block.ts';
import type { ReadJob } from './chain.ts';
import { readHeaders, type Statements } from './chain-store.ts';

const READ_BYTES_MAX = 8 * 1024 * 1024;
const KNOWN_MAX = 4096;

/** A stored block that is not the one that was agreed on, or that cannot be read at all. */
export type Damage = { readonly height: number; readonly reason: string };

/** The digests of verified blocks by height, in insertion order. */
export type KnownDigests = Map<number, Uint8Array>;

export const knowDigest = (known: KnownDigests, height: number, digest: Uint8Array): void => {
  known.set(height, digest);
  if (known.size <= KNOWN_MAX) return;
  const [oldest] = known.keys();
  if (oldest !== undefined) known.delete(oldest);
};

type Row = {
  readonly height: number;
  readonly committed: Uint8Array;
  readonly digest: Uint8Array | null;
};

const faultOf = (
  sql: Statements,
  { height, committed, digest }: Row,
  trust: Trust,
  known: KnownDigests,
): string | undefined => {
  const actual = crypto.sha256(committed);
  const expected = known.get(height) ?? digest;
  if (expected !== null && !equal(actual, expected)) return 'digest';
  if (known.has(height)) return undefined;
  const decoded = decodeCommitted(committed);
  if (!decoded.ok) return decoded.error;
  const above = (fromHeight: number, count: number) => readHeaders(sql, { fromHeight, count });
  const fault = storedBlockFault(height, decoded.value, trust, above);
  if (fault === undefined) knowDigest(known, height, actual);
  return fault;
};

/** Reads blocks up to the size limit, which does not apply to the first block. Stops before a damaged block. */
export const readBlocks = (
  sql: Statements,
  job: ReadJob,
  trust: Trust,
  known: KnownDigests,
): { readonly blocks: Uint8Array; readonly damage: Damage | null } => {
  const blocks: Uint8Array[] = [];
  const bytesMax = Math.min(job.maxBytes, READ_BYTES_MAX);
  let bytes = 0;
  let reason: string | undefined;
  try {
    // Rows are read one at a time, because a peer may ask for 256 blocks that are each as large as a whole answer.
    // An iterator will not do: after it has failed, its statement fails once more in the next read.
    while (blocks.length < Math.max(1, job.maxBlocks)) {
      const height = job.fromHeight + blocks.length;
      const row = sql.blocks.get(height, 1);
      if (row === undefined) break;
      if (blocks.length > 0 && bytes + row.committed.length > bytesMax) break;
      reason = row.height === height ? faultOf(sql, row, trust, known) : 'missing';
      if (reason !== undefined) break;
      bytes += row.committed.length;
      blocks.push(row.committed);
    }
  } catch (fault) {
    // The table is too large to be checked at the start, so a reader is the first to meet a bad page.
    if (!isBadPage(fault)) throw fault;
    reason = 'unreadable';
  }
  const damage = reason === undefined ? null : { height: job.fromHeight + blocks.length, reason };
  return { blocks: encodeCommittedList(blocks), damage };
};
