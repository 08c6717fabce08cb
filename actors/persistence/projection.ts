/** Writes to SQL what the core reads from the chain. Every write may be repeated. */
import type pg from 'pg';
import { crypto } from '#native/crypto.ts';
import { fromHex, hex } from '#proto/bytes.ts';
import { blockOf, type CommittedBlock, decodeCommittedList } from '#proto/consensus/committed.ts';
import { validatorId } from '#proto/consensus/committee.ts';
import { blockHash } from '#proto/consensus/header.ts';
import { configHash, type Genesis } from '#proto/genesis.ts';
import { canonicalJson } from '#proto/json.ts';
import { type RoleBook, rolesBy } from '#proto/roles.ts';
import { decodeState, validatorKey } from '#proto/state.ts';
import type { PolicyAckEvent } from '#proto/wire/ack.ts';
import { verifyControl } from '#proto/wire/control.ts';
import { positionsOf } from '#runtime/bus/read-marks.ts';
import type { BusRecord } from '#runtime/bus/record.ts';
import type { Client, Database } from './database.ts';
import {
  dateOf,
  insertsOf,
  joinedTables,
  type ProjectedBlock,
  projectBlock,
  type Rows,
  sqlText,
} from './rows.ts';

/** SQL and the chain have different blocks at the same height. This is always reported, and the row is never overwritten. */
export class DivergedError extends Error {
  readonly height: number;
  constructor(height: number, theirs: string, ours: string) {
    super(`height ${height}: SQL has ${theirs}, the chain has ${ours}`);
    this.name = 'DivergedError';
    this.height = height;
  }
}

/** Writing the batch would leave a gap, because SQL has lost earlier blocks, for example after a backup was restored. */
export class SetBackError extends Error {
  readonly height: number;
  constructor(height: number) {
    super(`SQL has lost its blocks above height ${height}`);
    this.name = 'SetBackError';
    this.height = height;
  }
}

const insert = async (client: Client, rows: Rows): Promise<void> => {
  for (const { text, values } of insertsOf(rows)) {
    // node-postgres takes bytes as Buffers only.
    const bound = values.map((value) => (value instanceof Uint8Array ? Buffer.from(value) : value));
    await client.query(text, bound);
  }
};

/** Rejects with DivergedError if SQL differs from these blocks or their parent, and with SetBackError if there is a gap. */
const checkHashes = async (client: Client, blocks: readonly ProjectedBlock[]): Promise<void> => {
  const [first, last] = [blocks[0]!, blocks.at(-1)!];
  const { rows } = await client.query(
    'SELECT height, block_hash FROM blocks WHERE height BETWEEN $1 AND $2',
    [first.height - 1, last.height],
  );
  const known = new Map(rows.map((row) => [Number(row.height), hex(row.block_hash as Buffer)]));
  if (first.height > 1 && known.size === 0) {
    const newest = await newestHeight(client);
    if (newest < first.height) throw new SetBackError(newest);
  }
  for (const { height, hash, parentHash } of blocks) {
    const ours = [
      [height, hex(hash)],
      [height - 1, hex(parentHash)],
    ] as const;
    for (const [at, expected] of ours) {
      const theirs = known.get(at);
      if (theirs !== undefined && theirs !== expected)
        throw new DivergedError(at, theirs, expected);
    }
    known.set(height, hex(hash));
  }
};

/**
 * Writes consecutive blocks, oldest first, in one SERIALIZABLE transaction with the rows of each
 * table batched. Resolves to the newest height. Rejects with DivergedError or SetBackError.
 */
export const projectCommitted = async (
  database: Database,
  committed: readonly CommittedBlock[],
): Promise<number> => {
  const blocks = committed.map((one) => projectBlock(one, crypto, hashOf(one)));
  const height = blocks.at(-1)?.height ?? 0;
  if (height === 0) return height;
  const tables = joinedTables(blocks);
  await database.transaction(
    async (client) => {
      await checkHashes(client, blocks);
      for (const table of tables) await insert(client, table);
      return height;
    },
    async (client) => ((await hashIn(client, height)) === undefined ? undefined : height),
  );
  return height;
};

/** Returns the block hash in hex, or undefined if SQL has no block at this height. */
const hashIn = async (client: Client, height: number): Promise<string | undefined> => {
  const { rows } = await client.query('SELECT block_hash FROM blocks WHERE height = $1', [height]);
  const hash = rows[0]?.block_hash as Buffer | undefined;
  return hash === undefined ? undefined : hex(hash);
};

/**
 * Compares the hashes of the blocks with SQL and writes nothing, for a projector without the lease. Resolves
 * to the newest matching height and whether SQL has all of the blocks. Rejects with DivergedError.
 */
export const compareBlocks = async (
  database: Database,
  encoded: Uint8Array,
): Promise<{ readonly height: number; readonly all: boolean }> => {
  const blocks = decodeCommittedList(encoded);
  const heights = blocks.map((one) => blockOf(one).header.height);
  const first = heights[0] ?? 0;
  const { rows } = await database.query(
    'SELECT height, block_hash FROM blocks WHERE height BETWEEN $1 AND $2',
    [first, heights.at(-1) ?? 0],
  );
  const known = new Map(rows.map((row) => [Number(row.height), hex(row.block_hash as Buffer)]));
  let height = 0;
  for (const [at, committed] of blocks.entries()) {
    const theirs = known.get(heights[at]!);
    if (theirs === undefined) return { height, all: false };
    const ours = hex(hashOf(committed));
    if (theirs !== ours) throw new DivergedError(heights[at]!, theirs, ours);
    height = heights[at]!;
  }
  return { height, all: true };
};

/** Writes the blocks, oldest first. Resolves to the newest height among them, or 0 if there are none. */
export const projectBlocks = async (database: Database, encoded: Uint8Array): Promise<number> => {
  let height = 0;
  for (const run of runsOf(decodeCommittedList(encoded))) {
    height = await projectCommitted(database, run);
  }
  return height;
};

/** One SQL transaction writes at most this many blocks and chain transactions, unless a single block has more. */
const TOGETHER_MAX = 500;

/** Groups blocks into batches. Most blocks are small, and the overhead of a SQL transaction costs as much as writing one. */
export function* runsOf(blocks: Iterable<CommittedBlock>): Generator<readonly CommittedBlock[]> {
  let run: CommittedBlock[] = [];
  let size = 0;
  for (const block of blocks) {
    const more = 1 + block.receipts.length;
    if (run.length > 0 && size + more > TOGETHER_MAX) {
      yield run;
      run = [];
      size = 0;
    }
    run.push(block);
    size += more;
  }
  if (run.length > 0) yield run;
}

const hashOf = (committed: CommittedBlock): Uint8Array =>
  fromHex(blockHash(blockOf(committed).header, crypto));

export const newestHeight = async (asked: Asked): Promise<number> => {
  const { rows } = await asked.query('SELECT max(height) AS height FROM blocks');
  return Number(rows[0]?.height ?? 0);
};

export const hasAcks = async (database: Database): Promise<boolean> => {
  const { rows } = await database.query('SELECT ack_event_id FROM acks LIMIT 1');
  return rows.length > 0;
};

/** For each partition of the topic of acknowledgements, the first offset that this database has not been given. */
export const ackOffsetsIn = async (database: Database): Promise<readonly number[]> => {
  const { rows } = await database.query('SELECT part, next_offset FROM ack_offsets');
  return positionsOf(new Map(rows.map((row) => [Number(row.part), Number(row.next_offset)])));
};

/** A client or a pool of them. */
type Asked = { query(text: string): Promise<Pick<pg.QueryResult, 'rows'>> };

/** Names both chains if the database belongs to another one. The hashes decide, because chains may have the same name. */
export const otherChainIn = async (
  asked: Asked,
  genesis: Genesis,
): Promise<{ readonly theirs: string; readonly ours: string } | undefined> => {
  const { rows } = await asked.query('SELECT chain_id, config_hash FROM genesis');
  const row = rows[0] as { chain_id: string; config_hash: Buffer } | undefined;
  const hash = hex(configHash(genesis, crypto));
  if (row === undefined || hex(row.config_hash) === hash) return undefined;
  return {
    theirs: `${row.chain_id} (genesis ${hex(row.config_hash)})`,
    ours: `${genesis.chainId} (genesis ${hash})`,
  };
};

/** Rejects with a DivergedError at height 0 if the database belongs to another chain. */
export const checkGenesis = async (asked: Asked, genesis: Genesis): Promise<void> => {
  const other = await otherChainIn(asked, genesis);
  if (other !== undefined)
    throw new DivergedError(0, `chain ${other.theirs}`, `chain ${other.ours}`);
};

/** Writes the genesis row. Rejects with DivergedError if the database belongs to another chain. */
export const recordGenesis = (database: Database, genesis: Genesis): Promise<void> =>
  database.transaction(async (client) => {
    await checkGenesis(client, genesis);
    await client.query(
      'INSERT INTO genesis VALUES ($1, $2, $3, $4) ON CONFLICT (chain_id) DO NOTHING',
      [
        genesis.chainId,
        Buffer.from(configHash(genesis, crypto)),
        canonicalJson(genesis),
        new Date(genesis.timeMs),
      ],
    );
  });

export const validatorIds = (genesis: Genesis): readonly string[] =>
  genesis.validators.map((one) => validatorId(fromHex(one.publicKey), crypto));

export type ValidatorRow = {
  readonly id: string;
  readonly value: Uint8Array;
  readonly height: number;
};

const RECORD_VALIDATOR = `INSERT INTO validators VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)
  ON CONFLICT (validator_id) DO UPDATE SET weight = excluded.weight,
    reputation = excluded.reputation, blocks_proposed = excluded.blocks_proposed,
    blocks_committed = excluded.blocks_committed, active = excluded.active,
    updated_height = excluded.updated_height
  WHERE validators.updated_height <= excluded.updated_height`;

const parametersOf = ({ id, value, height }: ValidatorRow): readonly unknown[] => {
  const state = decodeState(validatorKey(id), value);
  return [
    Buffer.from(fromHex(id)),
    state.name,
    Buffer.from(fromHex(state.publicKey)),
    state.weight,
    state.reputation,
    state.proposed,
    state.committed,
    state.weight > 0,
    0,
    height,
  ];
};

/** Writes the validator rows in one transaction. A row from an older height never overwrites a newer one. */
export const recordValidators = async (
  database: Database,
  rows: readonly ValidatorRow[],
): Promise<void> => {
  const parameters = rows.map(parametersOf);
  await database.transaction(async (client) => {
    for (const one of parameters) await client.query(RECORD_VALIDATOR, [...one]);
  });
};

/** Agents with the same name give the same id to the same outcome. The first keeps it, and the others' rows get their key appended. */
const ackRows = async (client: Client, acks: readonly PolicyAckEvent[]): Promise<Rows> => {
  const stored = await client.query(
    'SELECT ack_event_id, producer_id FROM acks WHERE ack_event_id = ANY($1)',
    [acks.map(({ ackEventId }) => sqlText(ackEventId))],
  );
  const owners = new Map(
    stored.rows.map((row) => [
      row.ack_event_id as string,
      row.producer_id === null ? undefined : hex(row.producer_id as Buffer),
    ]),
  );
  return {
    table: 'acks',
    columns: [
      'ack_event_id',
      'policy_id',
      'result',
      'reason',
      'error_code',
      'applied_at',
      'acked_at',
      'agent',
      'producer_id',
    ],
    key: ['ack_event_id'],
    rows: acks.map((ack) => {
      const [given, key] = [sqlText(ack.ackEventId), hex(ack.producerId)];
      if (!owners.has(given)) owners.set(given, key);
      // A row without a key may be this very acknowledgement, which is not written twice.
      const id = (owners.get(given) ?? key) === key ? given : `${given}:${key}`;
      const times = [dateOf(ack.appliedAtMs), dateOf(ack.ackedAtMs)] as const;
      const agent = [ack.controllerInstance, ack.producerId] as const;
      return [id, ack.policyId, ack.result, ack.reason, ack.errorCode, ...times, ...agent];
    }),
  };
};

const MOVE_ACK_OFFSET = `INSERT INTO ack_offsets VALUES ($1, $2)
  ON CONFLICT (part) DO UPDATE SET next_offset = excluded.next_offset`;

/**
 * Writes the acknowledgements of registered enforcers, and how far the topic has been read. Resolves to the number of records that were
 * skipped because they are malformed, forged or from an unknown signer.
 */
export const recordAcks = async (
  database: Database,
  records: readonly BusRecord[],
  roles: RoleBook,
): Promise<number> => {
  const verified = records.flatMap((record) => {
    const ack = verifyControl('policy-ack', record.value, { crypto, roleOf: rolesBy(roles) });
    return ack.ok ? [ack.value] : [];
  });
  const offsets = new Map(records.map(({ partition, offset }) => [partition, offset + 1]));
  await database.transaction(async (client) => {
    if (verified.length > 0) await insert(client, await ackRows(client, verified));
    for (const moved of offsets) await client.query(MOVE_ACK_OFFSET, moved);
  });
  return records.length - verified.length;
};
