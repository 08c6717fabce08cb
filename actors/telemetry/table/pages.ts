/** Reads a table page by page, and survives outages of its server. At most two pages are in memory. */

import pg from 'pg';
import { pause } from '#native/pause.ts';
import { connectionTo, explainFault, type Remedies, trustAuthorities } from '#native/postgres.ts';
import type { PostgresConfig } from '../config.ts';
import { type Columns, columnsOf } from '../flows/columns.ts';
import type { Reporter } from '../step.ts';
import {
  BEGIN_READING,
  endQuestion,
  keyQuestion,
  pageOf,
  type Question,
  STATEMENT_MS,
} from './query.ts';

export type Page = {
  /** Texts in the order of the table's columns. */
  readonly rows: readonly (readonly (string | null)[])[];
  readonly columns: Columns;
  /** Index of the key among the columns. */
  readonly keyAt: number;
};

export type Pages = {
  /** Fetches up to `rowsMax` rows after the key `after`, and waits out server outages. Returns undefined if closed meanwhile. */
  fetch(after: string | undefined, rowsMax: number): Promise<Page | undefined>;
  close(): void;
};

const RETRY_FIRST_MS = 100;
const RETRY_LAST_MS = 10_000;
/** During a long outage, the warning is repeated after this many attempts. */
const SAID_EVERY = 30;

/** Keeps every value as the text that the server sends. */
const TEXTS: pg.CustomTypesConfig = { getTypeParser: () => (value: unknown) => value };

/** There is no rollback, because a connection is closed after any failure. */
const read = async (
  client: pg.Client,
  { text, values }: Question,
  form: Partial<Pick<pg.QueryArrayConfig, 'rowMode' | 'types'>> = {},
): Promise<pg.QueryResult> => {
  await client.query(BEGIN_READING.join('; '));
  const result = await client.query({ text, values: [...values], ...form });
  await client.query('COMMIT');
  return result;
};

/**
 * Requires a unique index on the key. Without an index each page scans the table, and duplicate keys would skip rows.
 * Returns whether there is one, because a view or a foreign table passes without.
 */
const checkKey = async (client: pg.Client, source: PostgresConfig): Promise<boolean> => {
  const { rows } = await read(client, keyQuestion(source));
  const { kind, is_unique } = rows[0] as { readonly kind: string; readonly is_unique: boolean };
  if (is_unique || !['r', 'p'].includes(kind)) return is_unique;
  // If there is no such column, the server says so.
  await read(client, pageOf(source, undefined, 0));
  // A unique index of a partitioned table must include the columns by which it is partitioned.
  const otherwise =
    '; if the table is partitioned by another column, create an ordinary index and read it through a view';
  throw new Error(
    `the column ${source.key} of ${source.table} is not unique by itself: ` +
      `name a key that is, or create a unique index on it${kind === 'p' ? otherwise : ''}`,
  );
};

const connect = async (
  source: PostgresConfig,
  lost: (client: pg.Client) => void,
): Promise<{ readonly client: pg.Client; readonly isIndexed: boolean }> => {
  const client = new pg.Client({
    ...connectionTo(source),
    keepAlive: true,
    connectionTimeoutMillis: STATEMENT_MS,
    query_timeout: STATEMENT_MS,
    application_name: 'cybermesh',
  });
  trustAuthorities(client);
  client.on('error', () => lost(client));
  try {
    await client.connect();
    return { client, isIndexed: await checkKey(client, source) };
  } catch (fault) {
    await client.end().catch(() => undefined); // the fault says why
    throw fault;
  }
};

/** Reading a flow table needs fewer privileges than our own tables do, so the advice differs. */
const remediesOf = ({ table }: PostgresConfig): Remedies => ({
  '42501': `the user lacks a right: grant SELECT on ${table}, and USAGE on its schema`,
  '3F000': `the schema does not exist: correct the name of the table, ${table}`,
});

/** Throws if the columns are not those of a flow table. No row is read or skipped until that is fixed. */
const headerReader = ({ table, key }: PostgresConfig) => {
  let names = '';
  let header: Pick<Page, 'columns' | 'keyAt'> | undefined;
  return (fields: readonly pg.FieldDef[]): Pick<Page, 'columns' | 'keyAt'> => {
    const given = fields.map((field) => field.name);
    if (header !== undefined && given.join('\n') === names) return header;
    const found = columnsOf(given);
    if (!found.ok) throw new Error(`${table} is not a table of flows: ${found.error}`);
    names = given.join('\n');
    header = { columns: found.value, keyAt: given.indexOf(key) };
    return header;
  };
};

const REPEATS = 'a key repeats in the table of flows, so rows may be missed: name a unique key';

/** No index vouches for the key of a view, or of a table that others inherit from. */
const repeatWatcher = ({ table, key }: PostgresConfig, report: Reporter) => {
  let repeated: string | null | undefined;
  return ({ rows, keyAt }: Page): void => {
    if (repeated !== undefined) return;
    repeated = rows.find((row, at) => row[keyAt] === rows[at - 1]?.[keyAt])?.[keyAt];
    if (repeated !== undefined) report.log('warn', REPEATS, { table, key, repeated });
  };
};

const ENDS_BELOW =
  'the table of flows ends below the last key that was read. That is harmless if rows were only deleted. ' +
  'If its keys went back, new rows up to that key are missed: ' +
  'advance the sequence of the key, or stop the node and remove position.db to read the whole table again';

/** A table that was emptied or restored gives the same empty pages as one that is idle. */
const endWatcher = (source: PostgresConfig, report: Reporter) => {
  const { table, key } = source;
  let wasBelow = false;
  return async (client: pg.Client, after: string): Promise<void> => {
    const [end] = (await read(client, endQuestion(source, after))).rows;
    const isBelow = end?.is_below === true;
    if (isBelow && !wasBelow) report.log('warn', ENDS_BELOW, { table, key, after, last: end.last });
    wasBelow = isBelow;
  };
};

export const openPages = (source: PostgresConfig, report: Reporter): Pages => {
  const aborted = new AbortController();
  let open: pg.Client | undefined;
  let isIndexed = false;
  let failures = 0;
  let said = '';
  const headerOf = headerReader(source);
  const watchRepeats = repeatWatcher(source, report);
  const watchEnd = endWatcher(source, report);

  const drop = (client: pg.Client | undefined): void => {
    if (open === client) open = undefined;
    client?.end().catch(() => undefined); // it is gone already
  };
  const failed = async (fault: unknown): Promise<void> => {
    drop(open);
    report.emit('table_failures', 1);
    const reason = explainFault(fault, source.url, remediesOf(source));
    if (reason !== said || failures % SAID_EVERY === 0) {
      report.log('warn', 'the table of flows cannot be read; it is tried again', { reason });
    }
    said = reason;
    const pauseMs = Math.min(RETRY_FIRST_MS * 2 ** failures, RETRY_LAST_MS);
    failures += 1;
    await pause(pauseMs, aborted.signal);
  };
  const page = async (after: string | undefined, rowsMax: number): Promise<Page> => {
    if (open === undefined) ({ client: open, isIndexed } = await connect(source, drop));
    const client = open;
    aborted.signal.throwIfAborted();
    const question = pageOf(source, after, rowsMax);
    const result = await read(client, question, { rowMode: 'array', types: TEXTS });
    const found = { ...headerOf(result.fields), rows: result.rows as Page['rows'] };
    watchRepeats(found);
    // A view may have to compute all of its rows to find the last one, at each poll and for longer than a statement may take.
    if (isIndexed && found.rows.length === 0 && after !== undefined) await watchEnd(client, after);
    if (failures > 0) report.log('info', 'the table of flows is read again', { failures });
    failures = 0;
    said = '';
    return found;
  };
  return {
    fetch: async (after, rowsMax) => {
      while (!aborted.signal.aborted) {
        try {
          return await page(after, rowsMax);
        } catch (fault) {
          if (!aborted.signal.aborted) await failed(fault);
        }
      }
      drop(open); // It may have been opened after `close`.
      return undefined;
    },
    close: () => {
      aborted.abort();
      drop(open);
    },
  };
};
