/** Rebuilds the SQL projection from the chain on disk. The node is stopped, and there is no other writer. */
import { type ChainFile, openChainFile } from '#native/chain-file.ts';
import { crypto } from '#native/crypto.ts';
import { explainFault } from '#native/postgres.ts';
import { hex } from '#proto/bytes.ts';
import { configHash, type Genesis, genesisCommittee } from '#proto/genesis.ts';
import { validatorKey } from '#proto/state.ts';
import { type Database, openDatabase } from './database.ts';
import { claimLease, fenced, releaseLease } from './lease.ts';
import { PROJECTED_TABLES } from './migrations.ts';
import { removeDatabase } from './old-database.ts';
import {
  otherChainIn,
  projectCommitted,
  recordGenesis,
  recordValidators,
  runsOf,
  validatorIds,
} from './projection.ts';

export type Rebuilt = {
  readonly height: number;
  readonly blocks: number;
  /** Rows of each table afterwards, except those that could not be counted. */
  readonly tables: { readonly [table: string]: number };
  /** What has failed after the tables were complete. */
  readonly warnings: readonly string[];
};

/**
 * Empties every projected table, and also the acknowledgements if they belong to another chain. The
 * genesis row is removed too, because a genesis with the same name may have another hash.
 */
const empty = async (database: Database, otherChain: boolean): Promise<void> => {
  const tables = [...PROJECTED_TABLES, 'genesis', ...(otherChain ? ['acks', 'ack_offsets'] : [])];
  // A DELETE would search the tables that refer to `blocks` once for each block, and miss its deadline.
  await database.transaction((client) => client.query(`TRUNCATE ${tables.join(', ')}`));
};

/** Counting a large table may exceed the timeout of a statement, which is no reason to rebuild it again. */
const countRows = async (
  database: Database,
  url: string,
): Promise<Pick<Rebuilt, 'tables' | 'warnings'>> => {
  const warnings: string[] = [];
  const counts: [string, number][] = [];
  for (const table of [...PROJECTED_TABLES, 'acks'].toSorted()) {
    try {
      const { rows } = await database.query(`SELECT count(*) AS n FROM ${table}`);
      counts.push([table, Number(rows[0]?.n)]);
    } catch (fault) {
      warnings.push(`the rows of ${table} are not counted: ${explainFault(fault, url)}`);
    }
  }
  return { tables: Object.fromEntries(counts), warnings };
};

/** The data belongs to another chain. A database that is shared by mistake is emptied only with `--force`. */
export class ForeignChainError extends Error {}

/** Another node projects into this database at the moment. */
export class LeaseHeldError extends Error {
  constructor(by: string) {
    super(`the node ${by} writes to this database: stop it, or wait until its lease has expired`);
    this.name = 'LeaseHeldError';
  }
}

const fill = async (database: Database, chain: ChainFile, genesis: Genesis): Promise<number> => {
  await recordGenesis(database, genesis);
  let blocks = 0;
  for (const run of runsOf(chain.blocks())) {
    await projectCommitted(database, run);
    blocks += run.length;
  }
  const height = chain.head();
  const rows = validatorIds(genesis).flatMap((id) => {
    const value = chain.state(validatorKey(id));
    return value === undefined ? [] : [{ id, value, height }];
  });
  await recordValidators(database, rows);
  return blocks;
};

export type RebuildSettings = {
  readonly database: Parameters<typeof openDatabase>[0];
  readonly chainFile: string;
  readonly genesis: Genesis;
  /** Empties the database even if it holds another chain. */
  readonly force: boolean;
  /** The name under which this installation takes the lease. */
  readonly holder: string;
  readonly leaseMs: number;
};

/** Rejects with ForeignChainError, LeaseHeldError, DamagedChainError, or an error from the database or the chain file. */
export const rebuild = async (settings: RebuildSettings): Promise<Rebuilt> => {
  const chain = openChainFile(settings.chainFile);
  try {
    const ours = hex(configHash(settings.genesis, crypto));
    const begun = chain.genesis();
    if (begun !== undefined && begun !== ours) {
      throw new ForeignChainError(`${settings.chainFile} belongs to genesis ${begun}, not ${ours}`);
    }
    // The chain is verified before anything is emptied, because a copy of an altered chain would be worse than the old copy.
    chain.check({ committee: genesisCommittee(settings.genesis, crypto), crypto });
    return await rebuildFrom(chain, settings);
  } finally {
    chain.close();
  }
};

const rebuildFrom = async (chain: ChainFile, settings: RebuildSettings): Promise<Rebuilt> => {
  const { url, folder } = settings.database;
  // The embedded database is deleted, because it holds only copies and may itself be damaged.
  if (url === 'embedded') removeDatabase(folder);
  const opened = await openDatabase(settings.database);
  try {
    const claimed = await claimLease(opened, settings.holder, settings.leaseMs);
    if (!claimed.held) throw new LeaseHeldError(claimed.by);
    const warnings: string[] = [];
    let rebuilt: Rebuilt;
    try {
      rebuilt = await rewrite(fenced(opened, claimed.lease, settings.leaseMs), chain, settings);
    } finally {
      // The lease expires by itself, so a failure here must not replace the result or the first error.
      await releaseLease(opened, claimed.lease).catch((fault: unknown) => {
        const wait = `other nodes wait up to ${settings.leaseMs} ms`;
        warnings.push(`the lease is not released, so ${wait}: ${explainFault(fault, url)}`);
      });
    }
    return { ...rebuilt, warnings: [...rebuilt.warnings, ...warnings] };
  } finally {
    await opened.close();
  }
};

const rewrite = async (
  database: Database,
  chain: ChainFile,
  { genesis, force, database: { url } }: RebuildSettings,
): Promise<Rebuilt> => {
  const other = await otherChainIn(database, genesis);
  if (other !== undefined && !force) {
    throw new ForeignChainError(
      `the database holds the chain ${other.theirs}, this node's is ${other.ours}; --force empties it`,
    );
  }
  await empty(database, other !== undefined);
  const blocks = await fill(database, chain, genesis);
  const { rows } = await database.query('SELECT max(height) AS height FROM blocks');
  const height = Number(rows[0]?.height ?? 0);
  return { height, blocks, ...(await countRows(database, url)) };
};
