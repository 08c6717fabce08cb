import { z } from 'zod';

export const config = z.strictObject({
  file: z
    .string()
    .min(1)
    .default('rules.yaml')
    .describe('The rule file: an absolute path, or a name in config/'),
  reloadEveryMs: z
    .int()
    .min(100)
    .max(3_600_000)
    .default(1_000)
    .describe('How often the file is checked for changes'),
});

export type RulesConfig = z.output<typeof config>;
