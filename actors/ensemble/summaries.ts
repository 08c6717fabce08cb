/** A one-line summary of each command in `cli.ts`. */
export const summaries = {
  explain: 'explain why an incident was reported, and what was done about it',
} as const;
