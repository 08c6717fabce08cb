/** The commands of `cli.ts`, a line each. */
export const summaries = {
  judge: 'record whether an incident was right, wrong or expected',
  detection: 'show the detection thresholds and their changes, or accept or revert a change',
} as const;
