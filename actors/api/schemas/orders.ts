/** What became of an order that a person gave. */
import { z } from 'zod';
import { count, height } from './values.ts';

export const orderOutcome = z
  .strictObject({
    ok: z
      .boolean()
      .describe('committed, and no agent has failed or holds it, except an allowance by its brake'),
    decisions: z.array(
      z.strictObject({
        policyId: z.string(),
        action: z.enum(['add', 'remove']),
        allows: z.boolean().describe('it lets addresses through'),
        fate: z
          .enum(['committed', 'refused', 'unanswered'])
          .describe('unanswered: it may yet be committed'),
        height: height.nullable(),
        code: z.string().describe("of the first refusal, or ''"),
        detail: z.string(),
        refusedBy: count.describe('validators'),
        acks: z.array(
          z.strictObject({
            agent: z.string(),
            result: z.string().describe('applied or failed; what is held is failed, too'),
            code: z.string(),
            reason: z.string(),
            heldBy: z
              .enum(['approval', 'host', 'brake'])
              .nullable()
              .describe('what it waits for; null where it is applied or has really failed'),
            remedy: z.string().describe("what ends the waiting, or ''"),
          }),
        ),
        silent: z.array(z.string()).describe('agents that have not answered yet'),
      }),
    ),
    stillInForce: z
      .array(
        z.strictObject({
          policyId: z.string(),
          action: z.string(),
          networks: z.array(z.string()),
        }),
      )
      .optional()
      .describe('what goes on blocking the same addresses'),
  })
  .meta({ id: 'OrderOutcome' });
