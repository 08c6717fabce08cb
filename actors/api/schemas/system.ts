/** What the running node says of itself. */
import { z } from 'zod';
import { STAGES, type Stage } from '#runtime/metrics/snapshot.ts';
import { blockSummary } from './chain.ts';
import { consensus } from './committee.ts';
import { agentPolicy } from './policies.ts';
import { count, hash, height, jsonObject, timeMs } from './values.ts';

export const health = z
  .strictObject({ status: z.literal('ok'), node: z.string() })
  .meta({ id: 'Health' });

export const prometheusText = z.string().describe('Prometheus text format 0.0.4');
/** The structure is defined by the OpenAPI 3.1 standard, and is not repeated here. */
export const document = jsonObject.describe('An OpenAPI 3.1 document');

export const ready = z
  .strictObject({
    ready: z.literal(true),
    height: height.nullable().describe('The height of the chain; null on a node without one'),
    standing: z.string().optional().describe('For a validator, whether it votes or only observes'),
  })
  .meta({ id: 'Ready' });

export const otherNode = z
  .string()
  .optional()
  .describe(
    'The other node on which it runs. The figures are then those of its stand-in, and `starting` means unreachable',
  );

export const treeNode = z
  .strictObject({
    name: z.string(),
    path: z.string(),
    kind: z.enum(['supervisor', 'actor']),
    strategy: z.string().optional(),
    actor: z.string().optional().describe("The actor's folder under actors/"),
    thread: count.optional(),
    at: otherNode,
    state: z.enum(['starting', 'running', 'stopping', 'stopped', 'failed']),
    restarts: count,
    suspended: z.literal(true).optional().describe('Present if an operator has suspended it'),
    mailboxDepth: count.optional(),
    mailboxDepthMax: count.optional(),
    messages: count.optional().describe('Messages handled since its start'),
    facts: z.record(z.string(), z.string()).optional(),
    gauges: z.record(z.string(), z.number()).optional(),
    get children() {
      return z.array(treeNode).optional();
    },
  })
  .meta({ id: 'TreeNode' });

const notice = z
  .strictObject({ atMs: timeMs, path: z.string(), topic: z.string(), text: z.string() })
  .meta({ id: 'Notice' });

const projection = z.strictObject({ height, lag: count, connected: z.boolean() }).meta({
  id: 'Projection',
  description: 'How many blocks the SQL database lags behind the chain',
});

const stages = z
  .strictObject(
    Object.fromEntries(STAGES.map(([stage]) => [stage, count])) as { [S in Stage]: typeof count },
  )
  .meta({
    id: 'Stages',
    description: 'How many items have passed each stage of the pipeline since the start',
  });

export const enforcement = z
  .strictObject({
    backend: z.string(),
    byStatus: z.record(z.string(), count).describe('The number of policies in each status'),
    coverage: z
      .number()
      .min(0)
      .max(1)
      .describe('The share of the policies that the agent should enforce that are in force'),
    acksWaiting: count,
    packets: z.record(z.string(), count).describe('Packets that matched a policy, by action'),
    brake: z
      .strictObject({
        code: z.string(),
        reason: z.string().describe('One line that says who engaged it, until when and why'),
        said: z.string().describe("The reason given by whoever engaged it, or ''"),
        by: z.string(),
        sinceMs: timeMs.nullable(),
        untilMs: timeMs.nullable(),
      })
      .nullable(),
    fault: z
      .strictObject({ code: z.string(), reason: z.string() })
      .nullable()
      .describe('Why the agent cannot change the firewall; null if it can'),
    limitations: z.array(z.string()).describe('What the agent cannot see or enforce on this host'),
    failsafePorts: z
      .array(z.strictObject({ protocol: z.enum(['tcp', 'udp']), from: count, to: count }))
      .optional()
      .describe('The port ranges of its host, or of its pods, that no policy closes'),
  })
  .meta({ id: 'Enforcement', description: 'The status of the agent of this node' });

const feedback = z
  .strictObject({
    counts: z.record(z.string(), count).describe('The number of anomalies in each state'),
    open: count,
    openPolicies: count.describe(
      'Policies that no agent has acknowledged yet; of those older than 4,096 blocks, at most 10,000',
    ),
    acceptance: z
      .number()
      .min(0)
      .max(1)
      .nullable()
      .describe('The share of committed anomalies among those that recently reached a final state'),
    acceptanceSamples: count,
  })
  .meta({ id: 'Feedback', description: 'The outcomes of detections' });

export const overview = z
  .strictObject({
    atMs: timeMs,
    node: z.string(),
    stages,
    restarts: count,
    height: height.nullable(),
    stateRoot: hash.nullable(),
    blocks: z.array(blockSummary).nullable(),
    consensus: consensus.nullable(),
    policies: z
      .array(agentPolicy)
      .nullable()
      .describe('The newest policies of the agent of this node'),
    enforcement: enforcement.nullable(),
    feedback: feedback.nullable(),
    projection: projection.nullable(),
    notices: z.array(notice),
    missing: z
      .array(z.string())
      .describe('The components that did not respond; their fields are null'),
    stalled: z
      .array(z.enum(['replicas', 'enforcement']))
      .optional()
      .describe('Those of `missing` that run on this node, so that their silence is a fault'),
  })
  .meta({ id: 'Overview' });

const steps = z.array(z.number().nullable());

export const hour = z
  .strictObject({
    stepMs: z.int().min(1),
    fromMs: timeMs.describe('The start of the first interval'),
    packets: steps.describe('Packets captured per second'),
    stopped: steps.describe('Packets per second that the firewalls of this node stopped'),
    detections: steps.describe('Detections reported in the interval'),
  })
  .meta({
    id: 'Hour',
    description: 'Time series with one value per interval of stepMs, oldest first; null if unknown',
  });
