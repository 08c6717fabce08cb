/** A small chain with every kind of data in the SQL projection, and a projector's io adapter. */
import { config, type PersistenceConfig } from '#actors/persistence/config.ts';
import type { Database } from '#actors/persistence/database.ts';
import { io } from '#actors/persistence/io.ts';
import { PROJECTED_TABLES } from '#actors/persistence/migrations.ts';
import type { Self } from '#actors/persistence/state.ts';
import type { BusRecord } from '#runtime/bus/record.ts';
import { testGenesis } from './chain-genesis.ts';
import { type CommittedChain, committedChain } from './committed-chain.ts';
import { freshFolder, portOf } from './executor-host.ts';
import { anomalyTx, policyTx } from './messages.ts';

export const genesis = testGenesis();

/** Commits four blocks: an anomaly and a policy; a new anomaly and a repeat of the first; the policy's removal; an empty block. */
export const sqlChain = async (folder = freshFolder()): Promise<CommittedChain> => {
  const first = anomalyTx({}, { counter: 1 });
  const chain = await committedChain(genesis, [[first, policyTx({}, { counter: 1 })]], folder);
  const odd = anomalyTx(
    { src_ip: '198.51.100.8', capture: { source: 'p', path: 'a\0\ud800' } },
    { counter: 2 },
  );
  chain.grow([odd], [first]);
  chain.grow([policyTx({ action: 'remove' }, { counter: 4 })]);
  chain.grow([]);
  return chain;
};

/** A different chain with the same genesis. */
export const otherChain = (): Promise<CommittedChain> =>
  committedChain(genesis, [[], [anomalyTx({ src_ip: '198.51.100.99' }, { counter: 5 })]]);

export const ackRecord = (value: Uint8Array, offset = 0): BusRecord => ({
  ...{ partition: 0, offset, timestampMs: 0, key: 'k', value, headers: {} },
});

/** Long timeouts for tests that are not about timeouts, because a busy machine can delay a statement longer than a user would wait. */
const PATIENT = { leaseMs: 120_000, statementTimeoutMs: 120_000 };

/** Opens the io adapter, and also returns its mailbox and its log lines (`said`). */
export const sqlAdapter = async (
  url: string,
  settings: Partial<PersistenceConfig> = {},
  folder = freshFolder(),
  pinned = genesis,
) => {
  const mailbox: Self[] = [];
  const said: string[] = [];
  const port = portOf<Self>(folder, pinned, mailbox);
  const adapter = await io(config.parse({ ...PATIENT, ...settings }), {
    ...port,
    log: (_level, text, fields) => void said.push(`${text} ${JSON.stringify(fields ?? {})}`),
    node: { ...port.node, database: { url } },
  });
  return { ...adapter, mailbox, said };
};

/** Dumps every row of every table, sorted so that dumps can be compared. */
export const dumpOf = async (database: Pick<Database, 'query'>): Promise<string> => {
  const tables = [...PROJECTED_TABLES, 'acks', 'genesis'];
  const rows = [];
  for (const table of tables) {
    const found = await database.query(`SELECT to_jsonb(t)::text AS row FROM ${table} t`);
    rows.push([table, found.rows.map((one) => one.row as string).sort()]);
  }
  return JSON.stringify(rows);
};
