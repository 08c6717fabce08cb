/** What actors have measured themselves. */
import { z } from 'zod';
import { count, timeMs } from './values.ts';

export const measured = z
  .strictObject({
    path: z.string(),
    actor: z.string(),
    state: z.enum(['starting', 'running', 'stopping', 'stopped', 'failed']),
    facts: z.record(z.string(), z.string()).describe('Text values, such as the version of a model'),
    figures: z
      .record(z.string(), z.number())
      .describe('Counters since its start, and gauges, named as in /metrics'),
  })
  .meta({ id: 'Measured' });

export const aiMetrics = z
  .strictObject({ actors: z.array(measured).describe('The engines, the ensemble and the signer') })
  .meta({ id: 'AiMetrics' });

export const network = z
  .strictObject({
    capture: z
      .array(measured)
      .describe('The actors that capture packets; empty if this node has no detector'),
    validators: z
      .array(measured)
      .describe('Peers, messages and queues of the validators of this node'),
    busLagRecords: z
      .record(z.string(), z.number())
      .describe('Consumer lag: the records that each bus consumer has not read yet'),
  })
  .meta({ id: 'Network' });

const rates = z.array(z.number().min(0).nullable());
const end = z.strictObject({
  address: z.string(),
  packets: rates.describe('Packets per second'),
  flows: rates.describe('New flows per second'),
});

export const traffic = z
  .strictObject({
    stepMs: count,
    fromMs: timeMs.describe('The start of the first interval, in capture time'),
    firstMs: timeMs.describe("The time of the incident's first packet, or else of its report"),
    lastMs: timeMs.describe('The time of the last packet before the report'),
    source: end.nullable().describe('All traffic from the source; null if there are many sources'),
    target: end.nullable().describe('All traffic to the target; null if there are many targets'),
    stopped: rates
      .nullable()
      .describe('Packets per second that were stopped by all policies on this node'),
  })
  .meta({
    id: 'Traffic',
    description: 'Time series with one value per interval of stepMs, oldest first; null if unknown',
  });
