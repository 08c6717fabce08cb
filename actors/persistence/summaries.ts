/** A one-line summary of each command in `cli.ts`. */
export const summaries = {
  'rebuild-sql': 'rebuild the SQL database from the chain',
} as const;
