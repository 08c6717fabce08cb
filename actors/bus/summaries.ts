/** The commands of `cli.ts`, a line each. */
export const summaries = {
  dlq: 'list, show or replay the dead letters of the bus',
} as const;
