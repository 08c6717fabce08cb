import { z } from 'zod';
import { cidrSchema, networkSchema } from '#proto/network-schema.ts';
import { POLICY_SCOPES } from '#proto/policy-rule.ts';
import { BACKENDS } from './backends/backend.ts';
import { FAILSAFE_DEFAULT, parseFailsafe } from './guardrails/failsafe-ports.ts';

const LABEL_KEY =
  /^(?:[a-z0-9](?:[a-z0-9.-]{0,251}[a-z0-9])?\/)?[A-Za-z0-9](?:[\w.-]{0,61}[A-Za-z0-9])?$/;
const LABEL_VALUE = /^(?:[A-Za-z0-9](?:[\w.-]{0,61}[A-Za-z0-9])?)?$/;
const NAMESPACE = /^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/;

const kubernetes = z.strictObject({
  kubeconfig: z
    .string()
    .default('')
    .describe('The kubeconfig file; if empty, the service account of the pod is used'),
  context: z.string().default('').describe('Context in that file; if empty, its current context'),
  namespaces: z
    .array(z.string().regex(NAMESPACE, 'not the name of a namespace'))
    .max(64)
    .default([])
    .describe('Namespaces whose pods are protected. Run panic before you remove one from the list'),
  podLabels: z
    .record(
      z.string().regex(LABEL_KEY, 'not the key of a label'),
      z.string().regex(LABEL_VALUE, 'not the value of a label'),
    )
    .default({})
    .describe('Labels that select the protected pods; if empty, all pods of the namespaces'),
  clusterNetworks: z
    .array(cidrSchema)
    .max(256)
    .default([])
    .describe('Networks of pods, services and nodes, whose addresses a NetworkPolicy cannot deny'),
  cniEnforces: z
    .boolean()
    .default(false)
    .describe(
      'Declares that an unrecognised network plugin enforces NetworkPolicy, and that its ipBlocks also match nodes',
    ),
  sourcesPreserved: z
    .boolean()
    .default(false)
    .describe(
      "Declares that pods see the client's address, although one of their Services has externalTrafficPolicy: Cluster",
    ),
  exceptionsMax: z
    .int()
    .min(1)
    .max(50_000)
    .default(10_000)
    .describe(
      'Networks that can be denied to the same pods in one direction; further policies fail',
    ),
});

const settings = z.strictObject({
  backend: z
    .enum(BACKENDS)
    .default('noop')
    .describe(
      'The firewall that enforces policies; noop changes nothing and only reports what would happen',
    ),
  failsafePorts: z
    .array(z.string().refine((text) => parseFailsafe(text) !== undefined, 'as tcp/22 or udp/67-68'))
    .max(64)
    .default([...FAILSAFE_DEFAULT])
    .describe('Ports of this node that no policy can close, such as tcp/22 or udp/67-68'),
  killSwitch: z
    .boolean()
    .default(false)
    .describe(
      'Engages the emergency brake: removes all rules and enforces nothing; policies fail with kill-switch',
    ),
  netns: z
    .string()
    .regex(/^[\w.-]*$/)
    .max(64)
    .default('')
    .describe(
      'Network namespace (ip netns) whose firewall is changed; if empty, that of the process',
    ),
  firewallTimeoutMs: z
    .int()
    .min(100)
    .default(30_000)
    .describe(
      'Timeout of one call to nft, iptables or the Kubernetes API; more than a week counts as a week',
    ),
  kubernetes: kubernetes
    .prefault({})
    .describe(
      'Settings of the kubernetes backend: which pods it protects, and how it reaches the API server',
    ),
  peersShareMax: z
    .number()
    .min(0)
    .max(1)
    .default(0.5)
    .describe(
      'Share of the peers of the last five minutes that policies may cut off; applies from 20 peers on',
    ),
  surveyMs: z
    .int()
    .min(1000)
    .default(10_000)
    .describe(
      "How often the agent looks up the host's addresses, gateway, resolvers, sessions and peers",
    ),
  key: z
    .string()
    .min(1)
    .default('enforcer.pem')
    .describe(
      'Private key that signs acknowledgements: a file in <dataDir>/keys, or an absolute path',
    ),
  instance: z
    .string()
    .min(1)
    .max(128)
    .default('agent-1')
    .describe('Name of this agent in its acknowledgements'),
  canaryScopes: z
    .array(z.enum(POLICY_SCOPES))
    .max(POLICY_SCOPES.length)
    .default([])
    .describe(
      'Scopes for which this agent is a canary. It enforces a policy with canary_scope only if its target.scope is listed; others fail with not-canary',
    ),
  neverBlock: z
    .array(networkSchema)
    .max(4096)
    .default([])
    .describe(
      'Networks and addresses that this agent never blocks, in addition to those in the genesis file',
    ),
  activeMax: z
    .int()
    .min(1)
    .default(10_000)
    .describe(
      'Policies that can be in force at once; further ones are held for approval with too-many-active',
    ),
  perMinuteMax: z
    .int()
    .min(1)
    .default(1200)
    .describe(
      "New policies in any minute; further ones are held for approval with too-many-a-minute. The default is twice the chain's limit, because two minutes of block time can fall into one here",
    ),
  knownPacketsMax: z
    .int()
    .min(0)
    .default(1000)
    .describe(
      'Packets that one policy may stop from clients that were known before the attack, not counting an address that it drops by name; above that, the agent withdraws the policy and holds it',
    ),
  idleLimitMs: z
    .int()
    .min(1000)
    .default(120_000)
    .describe('A rate limit is released after it has limited nothing for this long'),
  reconcileMs: z
    .int()
    .min(100)
    .default(30_000)
    .describe(
      'How often the firewall is compared with the committed policies; at least once a minute while one of them is a rate limit',
    ),
  tickMs: z
    .int()
    .min(10)
    .default(1000)
    .describe(
      'How often the agent checks for expired policies, and reads the files of the brake and of approvals',
    ),
  acksOpenMax: z
    .int()
    .min(1)
    .max(512)
    .default(64)
    .describe('Acknowledgements that can be in flight at once'),
  outboxMax: z
    .int()
    .min(100)
    .default(20_000)
    .describe(
      'Acknowledgements that can wait for the bus; at this limit, the agent stops reading policies',
    ),
});

const NEEDED = [
  ['namespaces', 'the namespaces whose pods are protected, as [web]'],
  ['clusterNetworks', 'the networks of pods, services and nodes, as [10.0.0.0/8]'],
] as const;

export const config = settings.superRefine(({ backend, kubernetes: given }, context) => {
  if (backend !== 'kubernetes') return;
  for (const [field, remedy] of NEEDED) {
    if (given[field].length > 0) continue;
    const message = `the backend kubernetes needs ${remedy}`;
    context.addIssue({ code: 'custom', path: ['kubernetes', field], message });
  }
});

export type EnforcerConfig = z.output<typeof config>;
