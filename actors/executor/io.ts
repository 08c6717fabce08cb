/** The chain on disk (node:sqlite through native/store.ts, WAL, synchronous=FULL). A commit is one transaction. */
import { join } from 'node:path';
import { CHAIN_FILE, CHAIN_MIGRATIONS, CHECKED_TABLES } from '#native/chain-file.ts';
import { crypto } from '#native/crypto.ts';
import { isBadPage } from '#native/disk.ts';
import { readGenesis } from '#native/genesis-file.ts';
import { openStore, type Store } from '#native/store.ts';
import { hex } from '#proto/bytes.ts';
import type { Trust } from '#proto/consensus/certificate.ts';
import { blockHash } from '#proto/consensus/header.ts';
import { configHash, type Genesis, genesisCommittee } from '#proto/genesis.ts';
import type { Io, IoPort } from '#runtime/actor.ts';
import { type KnownDigests, knowDigest, readBlocks } from './block-reads.ts';
import type { Commands } from './chain.ts';
import {
  duesOf,
  readConvictions,
  readEvidence,
  readHeaders,
  readKnown,
  readUndo,
  readValue,
  type Statements,
  statementsOf,
  storedOf,
  writeBlock,
  writePages,
  writeState,
} from './chain-store.ts';
import type { ExecutorConfig } from './config.ts';
import type { Query, Self } from './messages.ts';

const deliver = (port: IoPort<Self>, message: Self): void => {
  if (!port.deliver(message)) throw new Error('the executor does not take what its store read');
};

/** Throws if the folder has blocks of another genesis. */
const refuseOtherChain = (
  dataDir: string,
  store: Store,
  sql: Statements,
  genesis: Genesis,
): void => {
  const own = hex(configHash(genesis, crypto));
  const begun = sql.fact.get('genesis')?.value;
  if (begun === undefined || begun === own) return;
  if (sql.newest.get() !== undefined) {
    throw new Error(`${dataDir} belongs to the chain of genesis ${begun}, not ${own}`);
  }
  // There is no block yet, so the state comes only from a genesis file that was replaced during the ceremony.
  store.transaction(() => {
    sql.clear.run();
    sql.clearPages.run();
  });
};

/** The tables are too large to be checked at the start, so a reader is the first to meet a bad page. */
const queriesOf = (sql: Statements, port: IoPort<Self>) => {
  const answer = (query: Query, read: () => Self): void => {
    try {
      deliver(port, read());
    } catch (fault) {
      if (!isBadPage(fault)) throw fault;
      deliver(port, { kind: 'unreadable', query });
    }
  };
  return {
    headers: (ask: Commands['headers']) =>
      answer(ask, () => ({
        kind: 'headersRead',
        replyTo: ask.replyTo,
        headers: readHeaders(sql, ask),
      })),
    convictions: (ask: Commands['convictions']) =>
      answer(ask, () => ({ kind: 'convictionsRead', ask, rows: readConvictions(sql, ask.limit) })),
    evidence: (ask: Commands['evidence']) =>
      answer(ask, () => ({
        kind: 'evidenceRead',
        replyTo: ask.replyTo,
        rows: readEvidence(sql, ask),
      })),
    known: (ask: Commands['known']) =>
      answer(ask, () => ({
        kind: 'knownRead',
        replyTo: ask.replyTo,
        known: readKnown(sql, ask.ids),
      })),
    value: (job: Commands['value']) =>
      answer({ kind: 'value', job }, () => ({
        kind: 'valueRead',
        job,
        value: readValue(sql, job),
      })),
    undo: ({ from, to }: Commands['undo']) =>
      answer({ kind: 'undo', from }, () => ({ kind: 'undone', ...readUndo(sql, from, to) })),
  };
};

export const io: Io<ExecutorConfig, Self, Commands> = (config, port) => {
  const store = openStore(join(port.dataDir, CHAIN_FILE), {
    migrations: CHAIN_MIGRATIONS,
    checked: CHECKED_TABLES,
  });
  const sql = statementsOf(store);
  /** The retention time of anomalies and evidence, from the genesis. */
  let ttlMs = 0;
  let trust: Trust | undefined;
  const known: KnownDigests = new Map();
  return {
    commands: {
      load: () => {
        const genesis = readGenesis(port.node.genesis);
        refuseOtherChain(port.dataDir, store, sql, genesis);
        trust = { committee: genesisCommittee(genesis, crypto), crypto };
        ttlMs = genesis.parameters.anomalyTtlMs;
        const stored = storedOf(store, sql, config.horizonBlocks, genesis.parameters);
        deliver(port, { kind: 'loaded', genesis, stored });
      },
      begin: ({ header, changes, pages }) => {
        store.transaction(() => {
          sql.setFact.run('genesis', header.parentHash);
          sql.setFact.run('genesis-block', blockHash(header, crypto));
          writeState(sql, changes);
          writePages(sql, pages);
        });
      },
      append: ({ blocks, pages, horizonBlocks }) => {
        const height = blocks.at(-1)?.height ?? 0;
        const digests = blocks.map(({ committed }) => crypto.sha256(committed));
        store.transaction(() => {
          for (const [at, block] of blocks.entries()) writeBlock(sql, block, digests[at]!);
          writePages(sql, pages);
          sql.dropUndo.run(height - horizonBlocks);
        });
        for (const [at, block] of blocks.entries()) knowDigest(known, block.height, digests[at]!);
        deliver(port, { kind: 'appended', height });
      },
      read: (job) => {
        if (trust === undefined) throw new Error('a read before the chain is loaded');
        deliver(port, { kind: 'readDone', job, ...readBlocks(sql, job, trust, known) });
      },
      ...queriesOf(sql, port),
      dues: ({ fromMs, toMs }) => {
        const { dues, untilMs } = duesOf(sql, fromMs, toMs, ttlMs);
        deliver(port, { kind: 'dues', dues, toMs: untilMs });
      },
    },
    close: () => store.close(),
  };
};
