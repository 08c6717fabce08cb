/** The commands of `cli.ts`, a line each. */
export const summaries = {
  panic: 'engage the emergency brake: remove all of our firewall rules, without a quorum',
  decisions: 'list, add, allow, delete and approve policies by hand',
} as const;
