/** The commands of `cli.ts`, a line each. */
export const summaries = {
  'rebuild-sql': 'rebuild the SQL database from the chain',
} as const;
