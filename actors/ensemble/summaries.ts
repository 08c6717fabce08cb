/** The commands of `cli.ts`, a line each. */
export const summaries = {
  explain: 'explain why an incident was reported, and what was done about it',
} as const;
