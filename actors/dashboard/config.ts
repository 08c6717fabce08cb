import { z } from 'zod';

export const config = z.strictObject({
  stepMs: z
    .int()
    .min(1000)
    .max(60_000)
    .default(10_000)
    .describe('Sampling interval of the figures for the last hour'),
});

export type DashboardConfig = z.output<typeof config>;
