/** The commands of `cli.ts`, a line each. */
export const summaries = {
  notify: 'send a test message through each notification channel',
} as const;
