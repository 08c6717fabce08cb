/** What became of an order that a person gave. */
import { z } from 'zod';
import { count, height } from './values.ts';

const others = z
  .array(
    z.strictObject({ policyId: z.string(), action: z.string(), networks: z.array(z.string()) }),
  )
  .optional();

export const orderOutcome = z
  .strictObject({
    ok: z
      .boolean()
      .describe(
        'True if the order is committed and no agent failed or holds it; an allowance that only the emergency brake holds also counts',
      ),
    decisions: z.array(
      z.strictObject({
        policyId: z.string(),
        action: z.enum(['add', 'remove']),
        allows: z.boolean().describe('Whether the policy allows addresses'),
        fate: z
          .enum(['committed', 'refused', 'unanswered'])
          .describe('An unanswered order may still be committed'),
        height: height.nullable(),
        code: z.string().describe("The error code of the first rejection, or ''"),
        detail: z.string(),
        refusedBy: count.describe('How many validators rejected it'),
        acks: z.array(
          z.strictObject({
            agent: z.string(),
            result: z.string().describe('applied or failed; a held policy is reported as failed'),
            code: z.string(),
            reason: z.string(),
            heldBy: z
              .enum(['approval', 'host', 'brake'])
              .nullable()
              .describe('What a held policy waits for; null if it is not held'),
            remedy: z.string().describe("How to release a held policy, or ''"),
          }),
        ),
        silent: z.array(z.string()).describe('The agents that have not acknowledged it yet'),
      }),
    ),
    warnings: z
      .array(z.string())
      .optional()
      .describe('What the command `decisions` warns of for the same order'),
    stillInForce: others.describe('Other policies that still block the same addresses'),
    stillAllowed: others.describe(
      'Other allowances that still cover addresses of a removed allowance',
    ),
  })
  .meta({ id: 'OrderOutcome' });
