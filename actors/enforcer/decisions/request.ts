/** Reads the options that all orders share, checks the order against the guardrails, and submits it. */
import { encodePolicyRule, type PolicyRule } from '#proto/policy.ts';
import { err, ok, type Result } from '#proto/result.ts';
import { readDuration } from '#runtime/cli/arguments.ts';
import { type CliIo, EXIT, failure } from '#runtime/cli/command.ts';
import { withDeadline } from '#runtime/thread/port.ts';
import { actorsOf, type TopologyView } from '#runtime/topology/view.ts';
import { filtersHost } from '../backends/backend.ts';
import { config } from '../config.ts';
import { surveyor } from '../guardrails/host-survey.ts';
import { type HostNetwork, NO_HOST } from '../guardrails/protected-addresses.ts';
import type { ActivePolicy } from './active-policies.ts';
import { allowanceAgainst, holdsOf, policiesNear, widerBlocks } from './forecast.ts';
import {
  type AgentSettings,
  type Objection,
  objectionTo,
  omissionBy,
  stayingOpen,
  suppressionBy,
} from './precheck.ts';
import { type Operator, operatorOf } from './signing.ts';
import { showRules, submitOrders, withBus } from './submission.ts';

const MS_PER_S = 1000;
export const KEY_DEFAULT = 'operator.pem';
export const WAIT_DEFAULT = '30s';

/** The options that every order accepts. */
export const ORDER_OPTIONS = {
  set: { type: 'string', multiple: true },
  reason: { type: 'string' },
  key: { type: 'string' },
  wait: { type: 'string' },
  'dry-run': { type: 'boolean' },
} as const;
/** The options of an order that has a duration. */
export const TIMED_OPTIONS = { ...ORDER_OPTIONS, for: { type: 'string' } } as const;

type Given = {
  readonly set?: readonly string[] | undefined;
  readonly for?: string | undefined;
  readonly key?: string | undefined;
  readonly wait?: string | undefined;
  readonly 'dry-run'?: boolean | undefined;
};

export type Request = {
  readonly file: string;
  readonly set: readonly string[];
  readonly rule: PolicyRule;
  readonly key: string;
  readonly waitMs: number;
  readonly dryRun: boolean;
};

/** `ruleFor` is given the time that the rule is to last, in seconds. */
export const requestFrom = (
  file: string,
  given: Given,
  ruleFor: (ttlS: number) => Result<PolicyRule, string>,
): Result<Request, string> => {
  const lasts = readDuration(given.for ?? '1h');
  if (!lasts.ok) return err(`--for: ${lasts.error}`);
  if (lasts.value % MS_PER_S !== 0) return err(`--for takes whole seconds, not ${given.for}`);
  const wait = readDuration(given.wait ?? WAIT_DEFAULT);
  if (!wait.ok) return err(`--wait: ${wait.error}`);
  const rule = ruleFor(lasts.value / MS_PER_S);
  if (!rule.ok) return rule;
  return ok({
    file,
    set: given.set ?? [],
    rule: rule.value,
    key: given.key ?? KEY_DEFAULT,
    waitMs: wait.value,
    dryRun: given['dry-run'] ?? false,
  });
};

const agentsOf = (topology: TopologyView): readonly AgentSettings[] =>
  actorsOf(topology, 'enforcer').map((one) => ({
    path: one.path,
    config: config.parse(one.config),
  }));

/** Surveys the host as its agent would. Returns NO_HOST if no agent of this node filters the host's traffic. */
const hostNetworkHere = async (agents: readonly AgentSettings[]): Promise<HostNetwork> => {
  const sshConnection = process.env.SSH_CONNECTION ?? '';
  const real = agents.find((one) => filtersHost(one.config.backend));
  if (real === undefined) return NO_HOST;
  const { netns } = real.config;
  const found = await surveyor({ netns, sshConnection, now: Date.now })();
  // A failed survey does not refuse the order here, because the agent surveys the host again itself.
  return found.ok ? found.value : NO_HOST;
};

const notes = (io: CliIo, rule: PolicyRule, agents: readonly AgentSettings[]): void => {
  for (const warning of [suppressionBy(rule), omissionBy(rule)]) {
    if (warning !== undefined) io.err(`warning: ${warning}`);
  }
  for (const agent of agents) {
    const open = stayingOpen(rule, agent);
    if (open.length > 0)
      io.err(`note: ${open.join(', ')} stays open on ${agent.path} itself (failsafePorts)`);
  }
};

const objected = (io: CliIo, { code, reason, remedy }: Objection): number =>
  failure(io, `${code}: ${reason}; ${remedy}`, { code });

type Near = Result<readonly ActivePolicy[], string>;

/** The search reads a whole topic, which may be long or on a bus that does not answer, so `--wait` limits it. */
const inTime = (search: Promise<Near>, waitMs: number): Promise<Near> =>
  withDeadline(search, waitMs, 'reading them from the bus').catch((fault: Error) =>
    err(fault.message),
  );

const warningsOf = (rule: PolicyRule, near: Near): readonly string[] =>
  near.ok
    ? widerBlocks(rule, near.value)
    : [`it was not checked against the allowances and blocks in force: ${near.error}`];

const lookAround = async (
  io: CliIo,
  topology: TopologyView,
  { chainTrust }: Operator,
  rule: PolicyRule,
): Promise<Near> => {
  const bus = await io.bus(topology);
  if (!bus.ok) return bus;
  return policiesNear(bus.value, rule, chainTrust).finally(() => bus.value.close());
};

/** A dry run also works without a bus, and then says what it has left out. */
const rehearse = async (
  io: CliIo,
  topology: TopologyView,
  operator: Operator,
  { rule, waitMs }: Request,
): Promise<number> => {
  const near = await inTime(lookAround(io, topology, operator, rule), waitMs);
  const objection = near.ok ? allowanceAgainst(rule, near.value) : undefined;
  if (objection !== undefined) return objected(io, objection);
  return showRules(
    io,
    [rule],
    [...warningsOf(rule, near), ...holdsOf(rule, topology, operator.genesis)],
  );
};

/** Checks, signs and publishes the request, and prints its outcome. Returns the exit code of the command. */
export const submitRequest = async (io: CliIo, request: Request): Promise<number> => {
  const { file, set, rule, key, waitMs, dryRun } = request;
  const topology = await io.topology(file, set);
  if (topology === undefined) return EXIT.configuration;
  const operator = operatorOf(topology, key);
  if (!operator.ok) return failure(io, operator.error);
  const agents = agentsOf(topology);
  const { length } = encodePolicyRule(rule);
  const host = await hostNetworkHere(agents);
  const checked = objectionTo(rule, length, operator.value.genesis, agents, host);
  if (!checked.ok) return objected(io, checked.error);
  notes(io, rule, agents);
  if (dryRun) return rehearse(io, topology, operator.value, request);
  return withBus(io, topology, async (bus) => {
    const code = await submitOrders(io, bus, operator.value, [rule], waitMs);
    if (code !== EXIT.ok || rule.action !== 'allow') return code;
    // This comes last and may fail, because a warning must neither delay nor fail an allowance.
    const near = await inTime(policiesNear(bus, rule, operator.value.chainTrust), waitMs);
    for (const warning of warningsOf(rule, near)) io.err(`warning: ${warning}`);
    return code;
  });
};
