/** The SQL engines that all run the same contract tests of persistence. */
import { hasPostgres, NEEDS_POSTGRES, postgresServer } from './postgres.ts';
import { type SqlServer, sqlServer } from './sql-server.ts';

export const SQL_ENGINES: readonly {
  /** Goes into the names of the tests, and says what they need. */
  readonly name: string;
  readonly isThere: boolean;
  readonly start: () => Promise<SqlServer>;
}[] = [
  { name: 'on PGlite', isThere: true, start: sqlServer },
  { name: `on PostgreSQL ${NEEDS_POSTGRES}`, isThere: hasPostgres, start: postgresServer },
];
