/** Validates the parameters of an HTTP request. An error names the parameter and the remedy. */
import type { z } from 'zod';
import { err, ok, type Result } from '#proto/result.ts';
import { type Problem, problem } from '../http/problem.ts';
import type { Checking } from '../schemas/values.ts';
import { NO_PARAMETERS, PARAMETERS, type ResourcePath } from './parameters.ts';
import type { Request } from './request.ts';

type Params<P extends ResourcePath> = (typeof PARAMETERS)[P]['params']['_zod']['output'];
type Query<P extends ResourcePath> = (typeof PARAMETERS)[P]['query']['_zod']['output'];

/** A resource whose answer the core composes. */
export type Resource = {
  readonly path: ResourcePath;
  readonly decode: (params: unknown, query: unknown) => Result<Request, Problem>;
};

/** Converts the first validation error into a problem that names the remedy. */
const refusal = ({ shape }: Checking<unknown>, fault: z.ZodError): Problem => {
  const issue = fault.issues[0]!;
  if (issue.code === 'unrecognized_keys') {
    const name = issue.keys[0] ?? '';
    const known = Object.keys(shape).join(', ');
    const remedy = known === '' ? 'this resource takes none' : `known here: ${known}`;
    return problem('bad-parameter', `unknown parameter ${name}; ${remedy}`, { parameter: name });
  }
  const path = String(issue.path[0] ?? '');
  const name = path === '*' ? 'key' : path;
  return problem('bad-parameter', `${name}: expected ${issue.message}`, { parameter: name });
};

type Words<P extends ResourcePath> = { readonly params: Params<P>; readonly query: Query<P> };

/** The parameter schemas by path, typed so that each keeps its output type. */
const CHECKS: {
  readonly [P in ResourcePath]: {
    readonly params: Checking<Params<P>>;
    readonly query: Checking<Query<P>>;
  };
} = PARAMETERS;

/** Validates the path and query parameters of a request. */
export const wordsIn = <P extends ResourcePath>(
  path: P,
  givenParams: unknown,
  givenQuery: unknown,
): Result<Words<P>, Problem> => {
  const { params, query } = CHECKS[path];
  const p = params.safeParse(givenParams);
  if (!p.success) return err(refusal(params, p.error));
  const q = query.safeParse(givenQuery);
  if (!q.success) return err(refusal(query, q.error));
  return ok({ params: p.data, query: q.data });
};

const resource = <P extends ResourcePath>(
  path: P,
  request: (params: Params<P>, query: Query<P>) => Request,
): Resource => ({
  path,
  decode: (params, query) => {
    const words = wordsIn(path, params, query);
    return words.ok ? ok(request(words.value.params, words.value.query)) : words;
  },
});

/** Parses the cursor from the `next` link of the previous page. */
const placeOf = (before: string | undefined): { readonly height: number; readonly id: string } => {
  if (before === undefined) return { height: 0, id: '' };
  const dot = before.indexOf('.');
  return { height: Number(before.slice(0, dot)), id: before.slice(dot + 1) };
};

const evidencePage = (before: string | undefined) => {
  const { height: atMs, id } = placeOf(before);
  return { atMs, id };
};

export const RESOURCES: readonly Resource[] = [
  resource('/ready', () => ({ kind: 'ready' })),
  resource('/blocks', (_, query) => ({ kind: 'blocks', ...query })),
  resource('/blocks/latest', () => ({ kind: 'latestBlock' })),
  resource('/blocks/:height', ({ height }) => ({ kind: 'block', height })),
  resource('/state/root', () => ({ kind: 'stateRoot' })),
  resource('/state/*', (params, query) => ({
    kind: 'state',
    key: params['*'],
    height: query.height ?? 0,
  })),
  resource('/validators', () => ({ kind: 'validators' })),
  resource('/validators/:id', ({ id }) => ({ kind: 'validator', id })),
  resource('/anomalies', (_, query) => ({
    kind: 'anomalies',
    state: query.state ?? '',
    severityMin: query.severity ?? 0,
    limit: query.limit,
    before: query.before ?? 0,
    ...(query.beforeId !== undefined && { beforeId: query.beforeId }),
    ...(query.skip !== undefined && { skip: query.skip }),
  })),
  resource('/anomalies/:id', ({ id }) => ({ kind: 'anomaly', id })),
  resource('/anomalies/:id/traffic', ({ id }, { until = 0 }) => ({
    ...{ kind: 'traffic', id, untilMs: until },
  })),
  resource('/policies', (_, query) => ({
    kind: 'policies',
    active: query.active,
    search: query.search ?? '',
    limit: query.limit,
    before: placeOf(query.before),
  })),
  resource('/policies/:id', ({ id }) => ({ kind: 'policy', id })),
  resource('/policies/acks', (_, { policy }) => ({ kind: 'acks', policy })),
  resource('/evidence', (_, { limit, before }) => ({
    ...{ kind: 'evidenceList', limit, before: evidencePage(before) },
  })),
  resource('/evidence/:id', ({ id }) => ({ kind: 'evidence', id })),
  resource('/enforcement', () => ({ kind: 'enforcement' })),
  resource('/consensus/overview', () => ({ kind: 'consensus' })),
  resource('/dashboard/hour', () => ({ kind: 'hour' })),
];

/** For resources that take no parameter and that the core does not answer. */
export const noParameters = (query: unknown): Result<true, Problem> => {
  const parsed = NO_PARAMETERS.safeParse(query);
  return parsed.success ? ok(true) : err(refusal(NO_PARAMETERS, parsed.error));
};
