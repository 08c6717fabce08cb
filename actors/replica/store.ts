/**
 * The replica's own disk: the genesis certificate, the safety record, the blocks above the head and the incarnations of the
 * committee, in one SQLite file with synchronous=FULL. `write` returns after the fsync: only then may a signature leave.
 */
import { randomBytes } from 'node:crypto';
import { openStore, type Store } from '#native/store.ts';
import { hex } from '#proto/bytes.ts';
import {
  decodeGenesisCertificate,
  encodeGenesisCertificate,
  type GenesisCertificate,
} from '#proto/consensus/genesis-ready.ts';
import { blockHash } from '#proto/consensus/header.ts';
import {
  decodeIncarnation,
  encodeIncarnation,
  type Incarnation,
} from '#proto/consensus/incarnation.ts';
import type { HashHex } from '#proto/consensus/shape.ts';
import type { Crypto } from '#proto/crypto.ts';
import type { StoredBlock } from './machine/events.ts';
import {
  type DurableRecord,
  decodeRecord,
  decodeStoredBlock,
  encodeRecord,
  encodeStoredBlock,
} from './machine/record.ts';

const NONCE_BYTES = 32;

const MIGRATIONS = [
  `CREATE TABLE safety (id INTEGER PRIMARY KEY CHECK (id = 1), record BLOB NOT NULL);
   CREATE TABLE blocks (hash TEXT PRIMARY KEY, height INTEGER NOT NULL, body BLOB NOT NULL);
   CREATE INDEX blocks_by_height ON blocks (height);`,
  'CREATE TABLE genesis (id INTEGER PRIMARY KEY CHECK (id = 1), certificate BLOB NOT NULL);',
  `CREATE TABLE folder (id INTEGER PRIMARY KEY CHECK (id = 1), nonce BLOB NOT NULL);
   CREATE TABLE incarnations (signer TEXT PRIMARY KEY, incarnation BLOB NOT NULL);`,
];

export type Loaded = {
  /** null on the very first start with this folder. */
  readonly durable: DurableRecord | null;
  readonly blocks: readonly StoredBlock[];
  /** 32 random bytes, the same for as long as the folder exists. */
  readonly nonce: HashHex;
  /** For each validator, the first incarnation that was stored. */
  readonly incarnations: readonly Incarnation[];
};

export type ReplicaStore = {
  /** Throws if the stored safety record or an incarnation cannot be decoded. */
  load(): Loaded;
  /** Writes the newest safety record, together with the blocks and incarnations added since the last write. */
  write(
    record: DurableRecord,
    blocks: readonly StoredBlock[],
    incarnations?: readonly Incarnation[],
  ): void;
  /** Returns null if no block with this hash is stored above the committed height, or if it cannot be decoded. */
  block(hash: HashHex): StoredBlock | null;
  /** Returns null before the genesis ceremony is over. Throws if the stored certificate cannot be decoded. */
  certificate(): GenesisCertificate | null;
  keepCertificate(certificate: GenesisCertificate): void;
  close(): void;
};

/** A corrupt safety record must never be treated as missing, because the replica could then vote twice. */
const recordOf = (file: string, bytes: Uint8Array, crypto: Crypto): DurableRecord => {
  const record = decodeRecord(bytes, crypto);
  if (record.ok) return record.value;
  throw new Error(
    `${file}: the safety record is ${record.error}; without this file the validator can observe`,
  );
};

/** Returns the folder's nonce, and creates it on first use. The nonce is on disk before it is returned. */
const nonceIn = (store: Store): HashHex => {
  const read = store.statement<[], { readonly nonce: Uint8Array }>('SELECT nonce FROM folder');
  const known = read.get()?.nonce;
  if (known !== undefined) return hex(known);
  const nonce = randomBytes(NONCE_BYTES);
  store.statement<[Uint8Array]>('INSERT INTO folder VALUES (1, ?)').run(nonce);
  return hex(nonce);
};

const incarnationsIn = (store: Store, file: string): readonly Incarnation[] =>
  store
    .statement<[], { readonly incarnation: Uint8Array }>('SELECT incarnation FROM incarnations')
    .all()
    .map((row) => {
      const incarnation = decodeIncarnation(row.incarnation);
      if (incarnation.ok) return incarnation.value;
      throw new Error(`${file}: an incarnation is ${incarnation.error}`);
    });

export const openReplicaStore = (file: string, crypto: Crypto): ReplicaStore => {
  const store = openStore(file, { migrations: MIGRATIONS });
  const read = store.statement<[], { readonly record: Uint8Array }>('SELECT record FROM safety');
  const blocks = store.statement<[number], { readonly body: Uint8Array }>(
    'SELECT body FROM blocks WHERE height > ? ORDER BY height',
  );
  const put = store.statement<[Uint8Array]>(
    `INSERT INTO safety VALUES (1, ?) ON CONFLICT (id) DO UPDATE SET record = excluded.record`,
  );
  const putBlock = store.statement<[string, number, Uint8Array]>(
    'INSERT INTO blocks VALUES (?, ?, ?) ON CONFLICT (hash) DO NOTHING',
  );
  const prune = store.statement<[number]>('DELETE FROM blocks WHERE height <= ?');
  const readCertificate = store.statement<[], { readonly certificate: Uint8Array }>(
    'SELECT certificate FROM genesis',
  );
  const putCertificate = store.statement<[Uint8Array]>(
    'INSERT INTO genesis VALUES (1, ?) ON CONFLICT (id) DO NOTHING',
  );
  const readBlock = store.statement<[string], { readonly body: Uint8Array }>(
    'SELECT body FROM blocks WHERE hash = ?',
  );
  const putIncarnation = store.statement<[string, Uint8Array]>(
    'INSERT INTO incarnations VALUES (?, ?) ON CONFLICT (signer) DO NOTHING',
  );
  let pruned = -1;
  return {
    load: () => {
      const row = read.get();
      const durable = row === undefined ? null : recordOf(file, row.record, crypto);
      const stored = blocks.all(durable?.committedHeight ?? 0).flatMap(({ body }) => {
        const block = decodeStoredBlock(body);
        return block.ok ? [block.value] : []; // a block can be fetched again from any peer
      });
      const incarnations = incarnationsIn(store, file);
      return { durable, blocks: stored, nonce: nonceIn(store), incarnations };
    },
    write: (record, added, heard = []) =>
      store.transaction(() => {
        for (const one of heard) putIncarnation.run(one.signer, encodeIncarnation(one));
        for (const block of added) {
          const hash = blockHash(block.block.header, crypto);
          putBlock.run(hash, block.block.header.height, encodeStoredBlock(block));
        }
        put.run(encodeRecord(record, crypto));
        if (record.committedHeight > pruned) {
          pruned = record.committedHeight;
          prune.run(pruned);
        }
      }),
    block: (hash) => {
      const row = readBlock.get(hash);
      const block = row === undefined ? undefined : decodeStoredBlock(row.body);
      return block?.ok ? block.value : null;
    },
    certificate: () => {
      const row = readCertificate.get();
      if (row === undefined) return null;
      const certificate = decodeGenesisCertificate(row.certificate);
      if (certificate.ok) return certificate.value;
      throw new Error(`${file}: the genesis certificate is ${certificate.error}`);
    },
    keepCertificate: (certificate) => {
      putCertificate.run(encodeGenesisCertificate(certificate));
    },
    close: () => store.close(),
  };
};
