/** The commands of `cli.ts`, a line each. */
export const summaries = {
  audit: 'list, export or verify the audit log of who changed what',
} as const;
