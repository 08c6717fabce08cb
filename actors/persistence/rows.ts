/** A committed block as rows of SQL. Pure: the same block always gives the same rows. */
import { fromHex, utf8 } from '#proto/bytes.ts';
import { blockOf, type CommittedBlock } from '#proto/consensus/committed.ts';
import { accusedBy, decodeEvidence as decodeMisbehaviour } from '#proto/consensus/evidence.ts';
import { type Transaction, txIdBytes } from '#proto/consensus/transaction.ts';
import type { Crypto } from '#proto/crypto.ts';
import { sourceIn } from '#proto/evidence-blob.ts';
import type { JsonObject } from '#proto/json.ts';
import { decodeState, policyKey } from '#proto/state.ts';
import { textOfValue } from '#proto/text.ts';
import { uuidOf } from '#proto/wire/ai-signature.ts';
import { decodeAnomaly } from '#proto/wire/anomaly.ts';
import { decodeEvidence } from '#proto/wire/evidence.ts';
import { decodePolicyEvent } from '#proto/wire/policy-event.ts';

export type SqlValue = string | number | boolean | null | Uint8Array | Date;
/** Rows of one table. `key` lists the columns of its conflict target. Writing the rows again changes nothing. */
export type Rows = {
  readonly table: string;
  readonly columns: readonly string[];
  readonly key: readonly string[];
  readonly rows: readonly (readonly SqlValue[])[];
  /** The columns that a row with the same or a later `block_height` overwrites. If absent, the first row is kept. */
  readonly update?: readonly string[];
};

export type ProjectedBlock = {
  readonly height: number;
  readonly hash: Uint8Array;
  readonly parentHash: Uint8Array;
  /** In an order that foreign keys allow. */
  readonly tables: readonly Rows[];
};

const PPM = 1_000_000;
const MS_PER_S = 1000;
/** Addresses are truncated, because validators accept any value and an index rejects a long one. `payload` has the full value. */
const ADDRESS_MAX = 256;
/** Times from messages are capped at the end of the year 9999, which both JavaScript and SQL can represent. */
const TIME_MAX_MS = 253_402_300_799_999;
export const dateOf = (ms: number): Date => new Date(Math.min(ms, TIME_MAX_MS));
const idOf = (crypto: Pick<Crypto, 'sha256'>, text: string): string =>
  uuidOf(crypto.sha256(utf8(text)));

/** Replaces NUL and lone surrogates, which PostgreSQL rejects. The original signed bytes are kept in `transactions.payload`. */
export const sqlText = (text: string): string => text.toWellFormed().replaceAll('\0', '\ufffd');

const sqlData = (value: unknown): unknown => {
  if (typeof value === 'string') return sqlText(value);
  if (Array.isArray(value)) return value.map(sqlData);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([k, v]) => [sqlText(k), sqlData(v)]));
};

/** Like `sqlText`, but for JSON. The characters are replaced before serialisation turns them into escapes. */
const sqlJson = (value: unknown): string => JSON.stringify(sqlData(value));

/** Decodes an ai.* message for its common fields. Committed transactions always decode, because execution rejects others. */
const signedPart = (tx: Transaction) => {
  const decoded =
    tx.kind === 'anomaly'
      ? decodeAnomaly(tx.bytes)
      : tx.kind === 'evidence'
        ? decodeEvidence(tx.bytes)
        : tx.kind === 'policy'
          ? decodePolicyEvent(tx.bytes)
          : undefined;
  if (decoded === undefined) return undefined;
  if (!decoded.ok)
    throw new Error(`a committed ${tx.kind} does not decode: ${decoded.error.detail}`);
  return decoded.value;
};

type Context = {
  readonly crypto: Crypto;
  readonly height: number;
  readonly time: Date;
};

const transactionRows = (
  committed: CommittedBlock,
  txs: readonly Transaction[],
  c: Context,
): Rows => ({
  table: 'transactions',
  columns: [
    'tx_id',
    'block_height',
    'idx',
    'type',
    'payload',
    'content_hash',
    'producer_id',
    'signature',
    'receipt',
    'created_at',
  ],
  key: ['block_height', 'idx'],
  rows: txs.map((tx, index) => {
    const signed = signedPart(tx);
    return [
      txIdBytes(tx, c.crypto),
      c.height,
      index,
      tx.kind,
      tx.bytes,
      signed?.contentHash ?? c.crypto.sha256(tx.bytes),
      signed?.producerId ?? new Uint8Array(0),
      signed?.signature ?? new Uint8Array(0),
      committed.receipts[index]?.status ?? 'unknown',
      c.time,
    ];
  }),
});

const anomalyRows = (committed: CommittedBlock, txs: readonly Transaction[], c: Context): Rows => {
  const rows: SqlValue[][] = [];
  txs.forEach((tx, index) => {
    const receipt = committed.receipts[index];
    if (tx.kind !== 'anomaly' || receipt?.status !== 'applied') return;
    const decoded = decodeAnomaly(tx.bytes);
    if (!decoded.ok) return;
    const event = decoded.value;
    const body = JSON.parse(new TextDecoder().decode(event.payload)) as JsonObject;
    const text = (field: string): string => textOfValue(body[field] ?? '').slice(0, ADDRESS_MAX);
    rows.push([
      receipt.id,
      txIdBytes(tx, c.crypto),
      c.height,
      event.type,
      event.source,
      text('src_ip'),
      text('dst_ip'),
      event.severity,
      Math.round(event.confidence * PPM),
      body.spoofable === true,
      // Only committed anomalies get a row, and that state is final.
      'COMMITTED',
      sqlJson(body),
      dateOf(event.ts * MS_PER_S),
    ]);
  });
  return {
    table: 'anomalies',
    columns: [
      'id',
      'tx_id',
      'block_height',
      'type',
      'source',
      'src_ip',
      'dst_ip',
      'severity',
      'confidence_ppm',
      'spoofable',
      'lifecycle_state',
      'payload',
      'detected_at',
    ],
    key: ['id'],
    rows,
  };
};

/** `offender`: the id of the convicted validator, or the address that the evidence is about. */
const evidenceRows = (committed: CommittedBlock, txs: readonly Transaction[], c: Context): Rows => {
  const rows: SqlValue[][] = [];
  txs.forEach((tx, index) => {
    const receipt = committed.receipts[index];
    if (receipt?.status !== 'applied') return;
    if (tx.kind === 'misbehaviour') {
      const proof = decodeMisbehaviour(tx.bytes);
      if (!proof.ok) throw new Error(`a committed misbehaviour does not decode: ${proof.error}`);
      const offender = accusedBy(proof.value);
      const id = idOf(c.crypto, receipt.id);
      const txId = txIdBytes(tx, c.crypto);
      rows.push([id, txId, c.height, tx.kind, offender, tx.bytes, 'confirmed', c.time]);
      return;
    }
    if (tx.kind !== 'evidence') return;
    const decoded = decodeEvidence(tx.bytes);
    if (!decoded.ok) return;
    const { evidenceType, proofBlob } = decoded.value;
    const txId = txIdBytes(tx, c.crypto);
    const offender = sourceIn(proofBlob);
    rows.push([receipt.id, txId, c.height, evidenceType, offender, proofBlob, 'admitted', c.time]);
  });
  return {
    table: 'evidence',
    columns: [
      'evidence_id',
      'tx_id',
      'block_height',
      'type',
      'offender',
      'proof',
      'status',
      'created_at',
    ],
    key: ['evidence_id'],
    rows,
  };
};

const POLICY_COLUMNS = [
  'policy_id',
  'block_height',
  'rule_type',
  'action',
  'target',
  'ttl_s',
  'active',
  'rule',
  'committed_at',
  'expires_at',
];

const policyRows = (committed: CommittedBlock, c: Context): readonly Rows[] => {
  const policies: SqlValue[][] = [];
  const versions: SqlValue[][] = [];
  const audit: SqlValue[][] = [];
  for (const { key, value } of committed.policies) {
    const id = key.slice(key.indexOf('/') + 1);
    const state = decodeState(policyKey(id), value);
    const target = state.targets.join(' ');
    const ttlS = Math.round((state.expiresMs - state.committedMs) / MS_PER_S);
    const active = state.status === 'active';
    const times = [dateOf(state.committedMs), dateOf(state.expiresMs)] as const;
    policies.push([
      id,
      c.height,
      'block',
      state.action,
      target,
      ttlS,
      active,
      sqlJson(JSON.parse(state.rule)),
      ...times,
    ]);
    versions.push(['policies', c.crypto.sha256(utf8(key)), c.height, key, value, c.time]);
    const action = active ? 'policy.committed' : 'policy.removed';
    const detail = sqlJson({ action: state.action, targets: state.targets });
    audit.push([idOf(c.crypto, `${key}@${c.height}`), c.height, action, id, detail, c.time]);
  }
  return [
    {
      table: 'policies',
      columns: POLICY_COLUMNS,
      key: ['policy_id'],
      update: POLICY_COLUMNS.slice(1),
      rows: policies,
    },
    {
      table: 'state_kv',
      columns: ['namespace', 'key_hash', 'version', 'key', 'value', 'created_at'],
      key: ['namespace', 'key_hash', 'version'],
      rows: versions,
    },
    {
      table: 'audit_log',
      columns: ['id', 'block_height', 'action', 'subject', 'detail', 'created_at'],
      key: ['id'],
      rows: audit,
    },
  ];
};

/** Returns all SQL rows of one block. */
export const projectBlock = (
  committed: CommittedBlock,
  crypto: Crypto,
  hash: Uint8Array,
): ProjectedBlock => {
  const { header, txs } = blockOf(committed);
  const c: Context = { crypto, height: header.height, time: dateOf(header.timeMs) };
  const block: Rows = {
    table: 'blocks',
    columns: [
      'height',
      'block_hash',
      'parent_hash',
      'view',
      'epoch',
      'tx_root',
      'state_root',
      'proposer_id',
      'tx_count',
      'payload_bytes',
      'proof',
      'created_at',
    ],
    key: ['height'],
    rows: [
      [
        header.height,
        hash,
        fromHex(header.parentHash),
        header.view,
        header.epoch,
        fromHex(header.txRoot),
        fromHex(header.stateRoot),
        fromHex(header.proposerId),
        header.txCount,
        header.payloadBytes,
        committed.proof,
        c.time,
      ],
    ],
  };
  const version: Rows = {
    table: 'state_versions',
    columns: ['height', 'state_root', 'tx_count', 'created_at'],
    key: ['height'],
    rows: [[header.height, fromHex(header.stateRoot), header.txCount, c.time]],
  };
  return {
    height: header.height,
    hash,
    parentHash: fromHex(header.parentHash),
    tables: [
      block,
      version,
      transactionRows(committed, txs, c),
      anomalyRows(committed, txs, c),
      evidenceRows(committed, txs, c),
      ...policyRows(committed, c),
    ].filter((rows) => rows.rows.length > 0),
  };
};

/** Keeps only the last row of each key for an upsert, because one statement may not update a row twice. */
const newestOf = (rows: Rows): Rows => {
  if (rows.update === undefined) return rows;
  const places = rows.key.map((column) => rows.columns.indexOf(column));
  const byKey = new Map(
    rows.rows.map((row) => [JSON.stringify(places.map((at) => row[at])), row] as const),
  );
  return { ...rows, rows: [...byKey.values()] };
};

/** Merges the rows of consecutive blocks by table. All foreign keys refer to `blocks`, which comes first. */
export const joinedTables = (blocks: readonly ProjectedBlock[]): readonly Rows[] => {
  const joined = new Map<string, Rows>();
  for (const one of blocks.flatMap(({ tables }) => tables)) {
    const before = joined.get(one.table)?.rows ?? [];
    joined.set(one.table, { ...one, rows: [...before, ...one.rows] });
  }
  return [...joined.values()].map(newestOf);
};

const PARAMETERS_MAX = 20_000;

/** Builds INSERT statements of at most 20,000 parameters each. On a conflict, only the columns in `update` change. */
export const insertsOf = (rows: Rows): readonly { text: string; values: SqlValue[] }[] => {
  const perStatement = Math.max(1, Math.floor(PARAMETERS_MAX / rows.columns.length));
  const onConflict =
    rows.update === undefined
      ? 'DO NOTHING'
      : `DO UPDATE SET ${rows.update.map((c) => `${c} = excluded.${c}`).join(', ')}
         WHERE ${rows.table}.block_height <= excluded.block_height`;
  const statements: { text: string; values: SqlValue[] }[] = [];
  for (let from = 0; from < rows.rows.length; from += perStatement) {
    const part = rows.rows.slice(from, from + perStatement);
    let n = 0;
    const places = part.map((row) => `(${row.map(() => `$${++n}`).join(', ')})`).join(', ');
    const into = `INSERT INTO ${rows.table} (${rows.columns.join(', ')}) VALUES ${places}`;
    const text = `${into} ON CONFLICT (${rows.key.join(', ')}) ${onConflict}`;
    const values = part.flat().map((one) => (typeof one === 'string' ? sqlText(one) : one));
    statements.push({ text, values });
  }
  return statements;
};
