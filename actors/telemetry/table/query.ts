/**
 * The queries for a flow table, in SQL that PostgreSQL and CockroachDB both accept. Pages are selected by a unique, ordered key, so
 * the database finds each one through its index.
 */
export type TablePlace = { readonly table: string; readonly key: string };

/** Quotes a configured identifier. The configuration schema allows no characters that would need escaping. */
const quoted = (name: string): string =>
  name
    .split('.')
    .map((part) => `"${part}"`)
    .join('.');

export type Question = { readonly text: string; readonly values: readonly (string | number)[] };

/** Selects the rows after the key `after`, which is given as text. If it is undefined, the page starts at the first row. */
export const pageOf = (
  { table, key }: TablePlace,
  after: string | undefined,
  rowsMax: number,
): Question => {
  const by = quoted(key);
  const head = `SELECT * FROM ${quoted(table)}`;
  const tail = `ORDER BY ${by} LIMIT`;
  return after === undefined
    ? { text: `${head} WHERE ${by} IS NOT NULL ${tail} $1`, values: [rowsMax] }
    : { text: `${head} WHERE ${by} > $1 ${tail} $2`, values: [after, rowsMax] };
};

/** Selects the highest key as `last`, and whether it is below `after` as `is_below`. An empty table gives no row. */
export const endQuestion = ({ table, key }: TablePlace, after: string): Question => {
  const by = quoted(key);
  return {
    text: `SELECT t.${by}::TEXT AS last, t.${by} < $1 AS is_below FROM ${quoted(table)} t
      WHERE t.${by} IS NOT NULL ORDER BY t.${by} DESC LIMIT 1`,
    values: [after],
  };
};

/**
 * Asks whether the key is unique by itself: a valid unique index has it as its only key column. Columns that the index only
 * includes do not count. The answer is one row: `kind` ('r' is a table, 'p' a partitioned one, others have no index of their
 * own) and `is_unique`.
 */
export const keyQuestion = ({ table, key }: TablePlace): Question => ({
  text: `SELECT c.relkind AS kind, EXISTS (
    SELECT 1 FROM pg_catalog.pg_index i
    JOIN pg_catalog.pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = i.indkey[0]
    WHERE i.indrelid = c.oid AND i.indisunique AND i.indisvalid AND i.indnkeyatts = 1 AND i.indpred IS NULL
      AND a.attname = $2) AS is_unique
    FROM pg_catalog.pg_class c WHERE c.oid = $1::REGCLASS`,
  values: [quoted(table), key],
});

export const STATEMENT_MS = 60_000;

/**
 * Begins a transaction that cannot write, and whose texts do not depend on the settings of the server. Nothing is set for the session,
 * because a pooler such as PgBouncer hands that to other programs.
 */
export const BEGIN_READING = [
  'BEGIN READ ONLY',
  "SET LOCAL timezone = 'UTC'",
  "SET LOCAL datestyle = 'ISO'",
  // Such a database stores any bytes, but refuses a whole page to a UTF-8 client if one of them is invalid.
  `SELECT set_config('client_encoding', 'SQL_ASCII', true)
    WHERE current_setting('server_encoding') = 'SQL_ASCII'`,
  `SET LOCAL statement_timeout = ${STATEMENT_MS}`,
  `SET LOCAL idle_in_transaction_session_timeout = ${STATEMENT_MS}`,
] as const;
