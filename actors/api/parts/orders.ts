/**
 * Orders of operators over HTTP: `decisions add`, `allow`, `delete` and `approve`. The commands themselves carry them out, so
 * the same checks and the same words apply; they get the topology of this node and its bus.
 */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { utf8 } from '#proto/bytes.ts';
import { lookupTable } from '#proto/lookup-table.ts';
import { type PolicyRule, parsePolicyRule, RATE_LIMIT_PACKETS } from '#proto/policy.ts';
import type { IoPort } from '#runtime/actor.ts';
import type { Bus } from '#runtime/bus/driver.ts';
import { actorNodes } from '#runtime/metrics/snapshot.ts';
import type { TopologyView } from '#runtime/topology/view.ts';
import { DECISIONS_MODULE } from '../../enforcer/protocol.ts';
import type { Identity } from '../accounts/identity.ts';
import type { ApiConfig } from '../config.ts';
import type { Answer, Self } from '../core.ts';
import { ProblemError } from '../http/conventions.ts';
import type { ProblemCode } from '../http/problem.ts';
import { serve } from '../http/serving.ts';
import type { Request } from '../requests/request.ts';
import type { OrderOutcome, PolicyDetail } from '../views.ts';
import { type AwaitRetry, attempt } from './attempts.ts';
import type { Control } from './inside.ts';
import { nodeBus } from './node-bus.ts';

type Ask = (request: Request) => Promise<Answer>;
type Carried = {
  readonly code: number;
  readonly said: unknown;
  readonly notes: readonly string[];
};
type Decisions = {
  readonly carryOut: (
    words: readonly string[],
    topology: TopologyView,
    bus: Bus,
  ) => Promise<Carried>;
};

/** The exit code of a command with invalid arguments. */
const WRONG_WORDS = 2;
const NOT_FOUND = 404;
/** The part of a request's time limit that is not spent waiting for validators and agents. */
const RESERVE_MS = 2000;
const WAIT_MS_MIN = 500;
/** The part of the reserve in which the bus is still read. */
const LAST_READ_MS = 500;

/** The command's output for an order that was refused before it was published. */
type Refused = { readonly ok: false; readonly error: string; readonly code?: string };

const isRefused = (said: unknown): said is Refused =>
  typeof said === 'object' && said !== null && 'error' in said;

/** `otherwise` is the problem code to use if the command gives no error code. */
const problemOf = ({ error, code }: Refused, otherwise: ProblemCode): ProblemError => {
  if (code === undefined) return new ProblemError(otherwise, error);
  const kind = code === 'no-such-policy' ? 'not-found' : 'conflict';
  return new ProblemError(kind, error, { reason: code });
};

const FIELDS = lookupTable<string>({ block: 'targets', cidr: 'targets', ports: 'ports' });

/** The command's error begins with its option, while the client knows only the field of the request. */
const badField = (error: string): ProblemError => {
  const [, name = '', rest] = /^--(\w+):? (.*)$/s.exec(error) ?? [];
  const parameter = FIELDS[name];
  if (parameter === undefined) return new ProblemError('bad-parameter', error);
  return new ProblemError('bad-parameter', `${parameter}: ${rest}`, { parameter });
};

type Decision = OrderOutcome['decisions'][number];

/** Validators refuse the copy that a retry has published, which says nothing about the order itself. */
const withoutCopy = (one: Decision): Decision => {
  if (one.code !== 'replayed') return one;
  const fate = one.fate === 'refused' ? 'unanswered' : one.fate;
  return { ...one, fate, code: '', detail: '', refusedBy: 0 };
};

const outcomeOf = ({ said, notes }: Carried): OrderOutcome => {
  const outcome = said as OrderOutcome;
  const warnings = notes.map((note) => note.replace(/^(?:warning|note): /, ''));
  const decisions = outcome.decisions.map(withoutCopy);
  return { ...outcome, decisions, ...(warnings.length > 0 && { warnings }) };
};

/** Throws a conflict if the validators have refused every part of the order. */
const accepted = (said: OrderOutcome): OrderOutcome => {
  const { decisions } = said;
  const [first] = decisions;
  if (first === undefined || decisions.some(({ fate }) => fate !== 'refused')) return said;
  const why = first.detail === '' ? first.code : `${first.code} (${first.detail})`;
  const detail = `the validators have refused it: ${why}; docs/error-codes.md has the remedy`;
  throw new ProblemError('conflict', detail, { reason: first.code, decisions });
};

/** Sets a nested value: the path `a.b` and the value 1 give {a: {b: 1}}. */
const put = (into: Record<string, unknown>, path: readonly string[], value: unknown): void => {
  const [name = '', ...rest] = path;
  if (rest.length === 0) into[name] = value;
  else {
    const inner = (into[name] ?? {}) as Record<string, unknown>;
    into[name] = inner;
    put(inner, rest, value);
  }
};

/** The running node as a command would read it from the topology file: its agents with their settings. */
const topologyOf = async (port: IoPort<Self>, { call }: Control): Promise<TopologyView> => {
  const [tree, settings] = await Promise.all([port.system.tree(), call((node) => node.settings())]);
  const actors = actorNodes(tree)
    .filter(({ actor }) => actor === 'enforcer')
    .map(({ path, name }) => {
      const config = {};
      const start = `${path}.config.`;
      for (const one of settings) {
        if (one.path.startsWith(start) && one.value !== undefined) {
          put(config, one.path.slice(start.length).split('.'), one.value);
        }
      }
      return {
        path,
        name,
        actor: 'enforcer',
        branch: path.split('.').slice(0, -1),
        config,
        thread: path,
      };
    });
  const { name, dataDir, genesis, database } = port.node;
  return {
    ...{ file: name, node: { name, dataDir }, database, sections: {}, actors },
    genesis: { create: false, ...genesis },
  };
};

type Order = (
  words: readonly string[],
  otherwise: ProblemCode,
  awaitRetry?: AwaitRetry,
) => Promise<Carried>;

const ordering =
  (port: IoPort<Self>, control: Control, ask: Ask, waitMs: number): Order =>
  async (words, otherwise, awaitRetry = (why) => Promise.reject(new Error(why))) => {
    const { carryOut } = (await import(DECISIONS_MODULE)) as Decisions;
    const topology = await topologyOf(port, control);
    const bus = nodeBus(ask, awaitRetry, waitMs + LAST_READ_MS);
    const { code, said, notes } = await carryOut(words, topology, bus);
    if (code === WRONG_WORDS) throw badField(notes.join('; '));
    if (isRefused(said)) throw problemOf(said, otherwise);
    return { code, said, notes };
  };

/** In the form `--name=value`, a value that begins with a dash is not mistaken for an option. */
const option = (name: string, value: string | undefined): readonly string[] =>
  value === undefined ? [] : [`--${name}=${value}`];

/** Every argument after `--` is an operand. */
const operands = (file: string, words: readonly string[]): readonly string[] => [
  '--',
  file,
  ...words,
];

const networks = (targets: readonly string[]): readonly string[] =>
  targets.flatMap((one) => option(one.includes('/') ? 'cidr' : 'block', one));

/** A field that confines a rule and that no order can express: without it the policy would block or allow more. */
const inexpressible = ({
  action,
  target,
  criteria,
  guardrails,
}: PolicyRule): string | undefined => {
  const { attempts_per_window: packets = RATE_LIMIT_PACKETS, window_s: windowS = 1 } =
    criteria ?? {};
  if (target.namespace !== undefined) return 'target.namespace';
  if (Object.keys(target.selectors ?? {}).length > 0) return 'target.selectors';
  if (action === 'rate_limit' && packets !== RATE_LIMIT_PACKETS * windowS) return 'criteria';
  if (guardrails.approval_required === true) return 'guardrails.approval_required';
  return guardrails.canary_scope === true ? 'guardrails.canary_scope' : undefined;
};

/** The command arguments that repeat a policy. Details that lists omit, such as ports, come from its rule. */
export const sameAs = ({
  action,
  targets,
  rule,
}: Pick<PolicyDetail, 'action' | 'targets' | 'rule'>): readonly string[] => {
  const parsed = parsePolicyRule(utf8(rule));
  if (!parsed.ok) throw new ProblemError('conflict', 'the rule of that policy cannot be repeated');
  const field = inexpressible(parsed.value);
  if (field !== undefined) {
    throw new ProblemError('conflict', `that policy cannot be extended: no order can set ${field}`);
  }
  if (action === 'allow') return targets;
  const { ports, protocols, direction } = parsed.value.target;
  const ranges = ports?.map((one) => (typeof one === 'number' ? one : `${one.from}-${one.to}`));
  return [
    ...networks(targets),
    ...option('action', action),
    ...option('ports', ranges?.join(',')),
    ...option('protocol', protocols?.join(',')),
    ...option('direction', direction),
    ...(parsed.value.guardrails.dry_run === true ? ['--observe'] : []),
  ];
};

/** The approval log names the system user who runs the node, so the caller's name goes into the reason. */
const byWhom = ({ name }: Identity, reason: string): string =>
  reason === '' ? `by ${name} through the API` : `by ${name} through the API: ${reason}`;

type Site = {
  /** Runs an order and returns its outcome. A retry that goes on with an order does not ask for its words again. */
  readonly outcome: (
    request: FastifyRequest,
    words: () => Promise<readonly string[]>,
  ) => Promise<OrderOutcome>;
  /** A placeholder for the command's topology file argument. */
  readonly file: string;
  /** How long to wait for validators and agents. */
  readonly wait: readonly string[];
};

const timed = ({ wait }: Site, forS: number, reason: string | undefined): readonly string[] => [
  ...option('for', `${forS}s`),
  ...option('reason', reason),
  ...wait,
];

const addNewOrders = (app: FastifyInstance, site: Site): void => {
  const { outcome, file } = site;
  serve(app, '/orders/block', {
    POST: {
      role: 'operator',
      answer: ({ body, request }) => {
        const { targets, action, ports, protocols, direction, forS, reason, observe } = body;
        return outcome(request, async () => [
          ...['add', ...networks(targets), ...timed(site, forS, reason)],
          ...[...option('action', action), ...option('ports', ports)],
          ...[...option('protocol', protocols?.join(',')), ...option('direction', direction)],
          ...[...(observe === true ? ['--observe'] : []), ...operands(file, [])],
        ]);
      },
    },
  });
  serve(app, '/orders/allow', {
    POST: {
      role: 'operator',
      answer: ({ body: { targets, forS, reason }, request }) =>
        outcome(request, async () => [
          'allow',
          ...timed(site, forS, reason),
          ...operands(file, targets),
        ]),
    },
  });
};

const addPolicyOrders = (app: FastifyInstance, site: Site, ask: Ask): void => {
  const { outcome, file, wait } = site;
  const policyOf = async (id: string): Promise<PolicyDetail> => {
    const answer = await ask({ kind: 'policy', id });
    if (answer.kind === 'view') return answer.view as PolicyDetail;
    const { detail, status } = answer.problem;
    throw new ProblemError(status === NOT_FOUND ? 'not-found' : 'unavailable', detail);
  };
  serve(app, '/policies/:id/remove', {
    POST: {
      role: 'operator',
      answer: ({ params: { id }, body: { reason }, request }) =>
        outcome(request, async () => [
          'delete',
          ...option('reason', reason),
          ...wait,
          ...operands(file, [id]),
        ]),
    },
  });
  serve(app, '/policies/:id/extend', {
    POST: {
      role: 'operator',
      answer: ({ params: { id }, body: { forS, reason }, request }) =>
        outcome(request, async () => {
          const policy = await policyOf(id);
          const times = timed(site, forS, reason);
          return policy.action === 'allow'
            ? ['allow', ...times, ...operands(file, sameAs(policy))]
            : ['add', ...sameAs(policy), ...times, ...operands(file, [])];
        }),
    },
  });
};

export const addOrders = (
  app: FastifyInstance,
  config: ApiConfig,
  port: IoPort<Self>,
  control: Control,
  ask: Ask,
): void => {
  const waitMs = Math.max(WAIT_MS_MIN, config.requestMs - RESERVE_MS);
  const order = ordering(port, control, ask, waitMs);
  const file = port.node.name;
  const site: Site = {
    outcome: (request, words) =>
      attempt(request, async (awaitRetry) =>
        accepted(outcomeOf(await order(await words(), 'unavailable', awaitRetry))),
      ),
    file,
    wait: option('wait', `${waitMs}ms`),
  };
  addNewOrders(app, site);
  addPolicyOrders(app, site, ask);
  serve(app, '/policies/:id/approve', {
    POST: {
      role: 'operator',
      answer: async ({ params: { id }, body: { reason = '' }, identity }) => {
        const words = ['approve', ...option('reason', byWhom(identity, reason))];
        await order([...words, ...operands(file, [id])], 'conflict');
        return { done: true } as const;
      },
    },
  });
};
