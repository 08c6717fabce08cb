/** A one-line summary of each command in `cli.ts`. */
export const summaries = {
  dlq: 'list, show or replay the dead letters of the bus',
} as const;
