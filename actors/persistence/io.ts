/** The projector's SQL commands. An unreachable database results in a message to the core, not in a crash. */
import { existsSync, renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { deniedIn } from '#native/access.ts';
import { DiskFullError, DiskReadOnlyError, hasRoom, isDiskReadOnly } from '#native/disk.ts';
import { readGenesis } from '#native/genesis-file.ts';
import { explainFault, faultCode, USE_UTF8 } from '#native/postgres.ts';
import type { Genesis } from '#proto/genesis.ts';
import { type RoleBook, roleBook } from '#proto/roles.ts';
import type { Io, IoPort } from '#runtime/actor.ts';
import type { PersistenceConfig } from './config.ts';
import {
  type Database,
  type DatabaseSettings,
  EMBEDDED_FOLDER,
  isConflict,
  migrate,
  openDatabase,
} from './database.ts';
import { holderOf } from './holder.ts';
import { keepHeight, lastHeightIn } from './last-height.ts';
import {
  type Continuity,
  claimLease,
  FencedError,
  fenced,
  type Lease,
  newContinuity,
  releaseLease,
  renewLease,
} from './lease.ts';
import { removeDatabase } from './old-database.ts';
import {
  ackOffsetsIn,
  checkGenesis,
  compareBlocks,
  DivergedError,
  hasAcks,
  newestHeight,
  projectBlocks,
  recordAcks,
  recordGenesis,
  recordValidators,
  SetBackError,
  type ValidatorRow,
  validatorIds,
} from './projection.ts';
import type { Commands, Self } from './state.ts';

const MS_PER_S = 1000;
/** The SQLSTATE codes of a missing table and a missing column. */
const UNMIGRATED: ReadonlySet<string> = new Set(['42P01', '42703']);
/** PostgreSQL allocates this much disk space at once, for one segment of its write-ahead log. */
const EMBEDDED_ROOM_BYTES = 16 << 20;

/**
 * Opens the embedded database after a failure, and replaces it with an empty one only if it fails again although that one opens. If
 * neither opens, the machine is at fault, as when it has no temporary folder or too few descriptors, and the old one may well be intact.
 */
const reopenEmbedded = async (
  settings: DatabaseSettings,
  replaced: (error: unknown) => void,
): Promise<Database> => {
  const trial = `${settings.folder}.trial`;
  const remove = (folder: string): void => rmSync(folder, { recursive: true, force: true });
  remove(trial); // A killed start may have left one.
  try {
    await (await openDatabase({ ...settings, folder: trial })).close();
    // A fault of the machine may have passed since the first attempt.
    return await openDatabase(settings).catch((error: unknown) => {
      settings.signal?.throwIfAborted();
      removeDatabase(settings.folder);
      renameSync(trial, settings.folder);
      replaced(error);
      return openDatabase(settings);
    });
  } finally {
    remove(trial);
  }
};

/** Opens the database. An embedded database that a crash has damaged is recreated and then refilled from the chain. */
const open = async (
  config: PersistenceConfig,
  port: IoPort<Self>,
  signal: AbortSignal,
): Promise<Database> => {
  const { url } = port.node.database;
  const folder = join(port.dataDir, EMBEDDED_FOLDER);
  const { passwordFile, connectionsMax, statementTimeoutMs, retriesMax } = config;
  const settings = {
    ...{ url, passwordFile, folder, connectionsMax, statementTimeoutMs, retriesMax, signal },
    onError: (error: Error) =>
      port.log('warn', 'a SQL connection was lost', { reason: explainFault(error, url) }),
  };
  try {
    return await openDatabase(settings);
  } catch (error) {
    if (url !== 'embedded' || signal.aborted) throw error;
    // A full disk causes many different errors although the database is intact, and a new one would not fit either.
    if (!hasRoom(folder, EMBEDDED_ROOM_BYTES)) throw new DiskFullError(folder, error);
    if (isDiskReadOnly(folder)) throw new DiskReadOnlyError(folder, error);
    if (!existsSync(folder)) throw error;
    // PGlite does not say why it fails, and a database that root has written to is intact.
    const denied = statSync(folder).isDirectory() ? deniedIn(folder) : undefined;
    if (denied !== undefined) {
      const remedy = "give the data folder to the node's user with chown -R";
      throw new Error(`this user has no access to ${denied}: ${remedy}`, { cause: error });
    }
    return await reopenEmbedded(settings, (fault) =>
      port.log('warn', 'the embedded database does not open: it is rebuilt from the chain', {
        reason: explainFault(fault, url),
      }),
    );
  }
};

type Session = {
  database: Database | undefined;
  /** It is set while this projector holds the lease. */
  lease: Lease | undefined;
  readonly continuity: Continuity;
  /** The newest block that SQL was seen to have; undefined before it has opened. */
  height: number | undefined;
  /** Whether the genesis row has been written. */
  hasGenesis: boolean;
  /** A statement failed on a missing table or column. The server may have come back empty, or from a backup of an earlier release. */
  lacksTables: boolean;
  /** Why the last attempt to take or renew the lease failed, or '' if it did not. */
  leaseFault: string;
  /** For each validator, the newest row that is not in SQL yet. */
  readonly validators: Map<string, ValidatorRow>;
  /** Commands run one at a time, because they would otherwise conflict on the lease row. */
  turn: Promise<void>;
  /** It is aborted when the actor stops. The results of commands that are still running may then be dropped. */
  readonly closing: AbortController;
  readonly config: PersistenceConfig;
  readonly genesis: Genesis;
  readonly roles: RoleBook;
  readonly holder: string;
  readonly deliver: (message: Self) => void;
  readonly port: IoPort<Self>;
};

/** Crashes the actor if the embedded database has died. After its restart, the actor reopens it or reports why it cannot. */
const mourned = ({ database, port }: Session): void => {
  if (database?.isDead() !== true) return;
  const folder = join(port.dataDir, EMBEDDED_FOLDER);
  if (isDiskReadOnly(folder)) throw new DiskReadOnlyError(folder);
  throw new Error('the embedded database has panicked; it is opened anew');
};

const inTurn = (session: Session, work: () => Promise<void>): Promise<void> => {
  const turn = session.turn.then(work).then(() => mourned(session));
  session.turn = turn.catch(() => undefined); // The caller gets the error through `turn`.
  return turn;
};

const opened = ({ database }: Session): Database => {
  if (database === undefined) throw new Error('not open');
  return database;
};

/** Returns the database with fenced transactions, which reject with FencedError once the lease is lost. */
const writable = (session: Session): Database => {
  const { lease, config } = session;
  if (lease === undefined) throw new FencedError({ holder: session.holder, fence: 0 });
  return fenced(opened(session), lease, config.leaseMs, session.continuity);
};

const reasonOf = ({ port }: Session, error: unknown): string =>
  explainFault(error, port.node.database.url);

const TAKEN_BY_COPY =
  'a node on a copy of this data folder has taken the SQL lease: stop it if it runs the same validator, ' +
  'and otherwise remove persistence/holder.id from the copy and restart it';

/** Turns an error into a message: the lease is lost, SQL has diverged or lost blocks, or the database is unavailable. */
const failure = (session: Session, error: unknown): Self => {
  if (error instanceof FencedError) {
    if (error.isByCopy) session.port.log('error', TAKEN_BY_COPY, { holder: session.holder });
    session.lease = undefined;
    return { kind: 'fenced' };
  }
  if (error instanceof DivergedError) {
    return { kind: 'diverged', height: error.height, reason: error.message };
  }
  if (error instanceof SetBackError) {
    session.hasGenesis = false;
    return { kind: 'setBack', height: error.height };
  }
  session.lacksTables ||= UNMIGRATED.has(faultCode(error));
  return { kind: 'unavailable', reason: reasonOf(session, error) };
};

const restoreTables = async (session: Session): Promise<void> => {
  if (session.lacksTables && session.database !== undefined) await migrate(session.database);
  session.lacksTables = false;
};

const attempt = async (session: Session, work: () => Promise<Self>): Promise<void> => {
  let message: Self;
  try {
    await restoreTables(session);
    message = await work();
    if ('height' in message) session.height = Math.max(session.height ?? 0, message.height);
  } catch (error) {
    message = failure(session, error);
  }
  session.deliver(message);
};

/** Tries to take the lease. Resolves to whether it is held, the height in SQL, and which acknowledgements SQL has. */
const claim = async (session: Session) => {
  const { config, holder, port } = session;
  const database = opened(session);
  // A database that was empty when it was opened may have got another chain since.
  await checkGenesis(database, session.genesis);
  // This comes first, or a user without rights on the table would take the lease at each attempt and keep all others from writing.
  const ackOffsets = await ackOffsetsIn(database);
  const claimed = await claimLease(database, holder, config.leaseMs);
  const standing = { height: await newestHeight(database), hasAcks: await hasAcks(database) };
  // The lease is stored only after the last query that can fail. One unknown to the core would be renewed for ever, unused.
  session.lease = claimed.held ? claimed.lease : undefined;
  if (claimed.held)
    port.log('info', 'this node holds the SQL lease and writes', { fence: claimed.lease.fence });
  return { holds: claimed.held, ...standing, ackOffsets };
};

/** Another encoding works until the chain has a character that it lacks, which may take weeks. SQL_ASCII stores any bytes. */
const checkEncoding = async (session: Session): Promise<void> => {
  const { rows } = await opened(session).query('SHOW server_encoding');
  const encoding = String(rows[0]?.server_encoding);
  if (encoding === 'UTF8' || encoding === 'SQL_ASCII') return;
  const text = `the SQL copy will stop at the first character that its encoding lacks: ${USE_UTF8}`;
  session.port.log('warn', text, { encoding });
};

const openSession = async (session: Session): Promise<Self> => {
  const { config, port, genesis } = session;
  session.database ??= await open(config, port, session.closing.signal);
  await checkEncoding(session);
  const standing = await claim(session);
  if (standing.height < lastHeightIn(port.dataDir)) session.deliver({ kind: 'rewound' });
  return { kind: 'opened', validators: validatorIds(genesis), ...standing };
};

const project = async (session: Session, blocks: Uint8Array): Promise<Self> => {
  const began = performance.now();
  const database = writable(session);
  if (!session.hasGenesis) {
    // The genesis is written with the first block, because until then the committee may reject this validator's genesis.
    await recordGenesis(database, session.genesis);
    session.hasGenesis = true;
  }
  const height = await projectBlocks(database, blocks);
  const seconds = (performance.now() - began) / MS_PER_S;
  return { kind: 'projected', height, seconds };
};

const compare = async (session: Session, blocks: Uint8Array): Promise<Self> => {
  const database = opened(session);
  try {
    return { kind: 'compared', ...(await compareBlocks(database, blocks)) };
  } catch (error) {
    // The blocks of another chain differ too, but the remedy is another one.
    if (error instanceof DivergedError) await checkGenesis(database, session.genesis);
    throw error;
  }
};

const LEASE_FAILS = 'the SQL lease cannot be taken or renewed; it is tried again';

/** Renews the lease if it is held, and otherwise tries to take it. */
const lease = async (session: Session): Promise<void> => {
  const said = session.leaseFault;
  session.leaseFault = '';
  try {
    await restoreTables(session);
    if (session.lease === undefined) {
      return session.deliver({ kind: 'lease', ...(await claim(session)) });
    }
    await renewLease(opened(session), session.lease, session.config.leaseMs, session.continuity);
    session.deliver({ kind: 'leaseKept' });
  } catch (error) {
    const message = failure(session, error);
    if (message.kind === 'diverged') return session.deliver(message);
    // Without the lease nothing is written, so no other command would meet the fault. A conflict only shows that the holder is busy.
    if (message.kind === 'unavailable' && !isConflict(error)) {
      const { reason } = message;
      if (reason !== said) session.port.log('warn', LEASE_FAILS, { reason });
      session.leaseFault = reason;
      return session.deliver({ kind: 'leaseKept', hasFailed: true });
    }
    const lost: Self = { kind: 'lease', holds: false, height: 0, hasAcks: true };
    session.deliver(message.kind === 'fenced' ? lost : { kind: 'leaseKept' });
  }
};

/** The states of all validators arrive in quick succession, so they are collected and written in one transaction. */
const saveValidators = async (session: Session): Promise<void> => {
  await new Promise((resolve) => setImmediate(resolve));
  const rows = [...session.validators.values()];
  session.validators.clear();
  if (rows.length === 0) return;
  try {
    await recordValidators(writable(session), rows);
  } catch (error) {
    session.port.log('warn', 'validator rows not written', { reason: reasonOf(session, error) });
    session.deliver({ kind: 'validatorsFailed' });
  }
};

const saveAcks = async (session: Session, records: Commands['acks']): Promise<void> => {
  const places = records.map(({ partition, offset }) => ({ partition, offset }));
  let refused: number;
  try {
    await restoreTables(session);
    refused = await recordAcks(writable(session), records, session.roles);
  } catch (error) {
    session.lacksTables ||= UNMIGRATED.has(faultCode(error));
    const reason = reasonOf(session, error);
    session.port.log('warn', 'acknowledgements not written: they stay on the bus', { reason });
    return session.deliver({ kind: 'acksFailed' });
  }
  session.deliver({ kind: 'acksSaved', places, refused });
};

/** The embedded database is in the same folder as the record would be, so both would be restored together. */
const recordHeight = ({ height, port }: Session): void => {
  if (height === undefined || port.node.database.url === 'embedded') return;
  try {
    keepHeight(port.dataDir, height);
  } catch (error) {
    port.log('warn', 'the height of SQL could not be recorded', { reason: String(error) });
  }
};

const close = async ({ database, lease: held, port }: Session): Promise<void> => {
  if (database === undefined) return;
  if (held !== undefined && !database.isDead()) {
    await releaseLease(database, held).catch((error: unknown) => {
      const reason = explainFault(error, port.node.database.url);
      port.log('warn', 'the SQL lease could not be released, and will expire', { reason });
    });
  }
  await database.close();
};

export const io: Io<PersistenceConfig, Self, Commands> = (config, port) => {
  const genesis = readGenesis(port.node.genesis);
  const session: Session = {
    database: undefined,
    lease: undefined,
    continuity: newContinuity(() => session.deliver({ kind: 'rewound' })),
    height: undefined,
    hasGenesis: false,
    lacksTables: false,
    leaseFault: '',
    validators: new Map(),
    turn: Promise.resolve(),
    closing: new AbortController(),
    config,
    genesis,
    roles: roleBook(genesis),
    holder: holderOf(port.dataDir, port.node.name),
    port,
    deliver: (message) => {
      // Commands run one at a time and have at most two results each, so a full mailbox is a bug.
      if (port.deliver(message) || session.closing.signal.aborted) return;
      throw new Error('the mailbox of persistence has no room for its own result');
    },
  };
  const tried = (work: () => Promise<Self>) => inTurn(session, () => attempt(session, work));
  return {
    commands: {
      open: () => tried(() => openSession(session)),
      lease: () => inTurn(session, () => lease(session)),
      project: (blocks) => tried(() => project(session, blocks)),
      compare: (blocks) => tried(() => compare(session, blocks)),
      validator: (row) => {
        session.validators.set(row.id, row);
        return inTurn(session, () => saveValidators(session));
      },
      acks: (records) => inTurn(session, () => saveAcks(session, records)),
    },
    close: async () => {
      session.closing.abort();
      await session.turn;
      recordHeight(session);
      await close(session);
    },
  };
};
