/** The commands of `cli.ts`, a line each. */
export const summaries = {
  users: 'manage the users of the API and their roles',
  tokens: 'manage the tokens with which programs call the API',
} as const;
