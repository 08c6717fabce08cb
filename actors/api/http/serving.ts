/** Serves a path with typed handlers, which receive the validated request and return a response that matches its schema. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { parseJsonObject } from '#proto/json.ts';
import type { Identity, Role } from '../accounts/identity.ts';
import type { AnswerOf, OperationName } from '../client.ts';
import { BODIES } from '../requests/bodies.ts';
import { wordsIn } from '../requests/decode.ts';
import type { PARAMETERS, ResourcePath } from '../requests/parameters.ts';
import type { Checking } from '../schemas/values.ts';
import { ProblemError } from './conventions.ts';
import { addRoute, type Handler } from './routes.ts';

const METHODS = ['GET', 'POST', 'PUT', 'DELETE'] as const;
type Method = (typeof METHODS)[number];
/** Returned by a handler that has sent the response itself, as a stream does. */
export const SENT = Symbol('sent');
type NameOf<M extends Method, P extends string> = Extract<OperationName, `${M} ${P}`>;

export type Call<M extends Method, P extends ResourcePath> = {
  readonly params: (typeof PARAMETERS)[P]['params']['_zod']['output'];
  readonly query: (typeof PARAMETERS)[P]['query']['_zod']['output'];
  readonly body: `${M} ${P}` extends keyof typeof BODIES
    ? (typeof BODIES)[`${M} ${P}`]['_zod']['output']
    : undefined;
  readonly identity: Identity;
  readonly request: FastifyRequest;
  readonly reply: FastifyReply;
};

type Served<M extends Method, P extends ResourcePath> = {
  readonly role: Role;
  readonly answer: (call: Call<M, P>) => Promise<AnswerOf<NameOf<M, P>> | typeof SENT>;
};

const bad = (parameter: string, detail: string): ProblemError =>
  new ProblemError('bad-parameter', detail, { parameter });

type BodyName = keyof typeof BODIES;
type BodyOf<N extends BodyName> = (typeof BODIES)[N]['_zod']['output'];
/** The body schemas by operation, typed so that each keeps its output type. */
const CHECKS: { readonly [N in BodyName]: Checking<BodyOf<N>> } = BODIES;

/** Returns the validated body of a request, or throws a problem for the client. */
export const bodyOf = <N extends BodyName>(request: FastifyRequest, name: N): BodyOf<N> => {
  const schema = CHECKS[name];
  const type = request.headers['content-type'] ?? '';
  if (!/^application\/json\s*(?:;|$)/i.test(type)) {
    throw new ProblemError('unsupported-media-type', 'send a body of type application/json');
  }
  const body = request.body instanceof Uint8Array ? request.body : new Uint8Array(0);
  const json = parseJsonObject(body);
  if (!json.ok) throw bad('body', `the body is not a JSON object: ${json.error}`);
  const parsed = schema.safeParse(json.value);
  if (parsed.success) return parsed.data;
  const issue = parsed.error.issues[0]!;
  if (issue.code === 'unrecognized_keys') {
    const name = issue.keys[0] ?? '';
    throw bad(name, `unknown field ${name}; known here: ${Object.keys(schema.shape).join(', ')}`);
  }
  const field = String(issue.path[0] ?? 'body');
  throw bad(field, `${field}: ${issue.message}`);
};

const handlerOf =
  <M extends Method, P extends ResourcePath>(
    method: M,
    path: P,
    { answer }: Served<M, P>,
  ): Handler =>
  async (request, reply, identity) => {
    const name = `${method} ${path}`;
    const words = wordsIn(path, request.params, request.query);
    if (!words.ok) throw new ProblemError('bad-parameter', words.error.detail, words.error);
    // Whether there is a body depends on `name`, which the compiler cannot follow here.
    const body = (
      Object.hasOwn(BODIES, name) ? bodyOf(request, name as BodyName) : undefined
    ) as Call<M, P>['body'];
    const answered = await answer({ ...words.value, body, identity, request, reply });
    return answered === SENT ? reply : answered;
  };

/** Every other method of the path is refused. */
export const serve = <P extends ResourcePath>(
  app: FastifyInstance,
  path: P,
  served: { readonly [M in Method]?: Served<M, P> },
  isStream = false,
): void => {
  const handlers: { [M in Method]?: Handler } = {};
  const role: { [M in Method]?: Role } = {};
  const add = <M extends Method>(method: M): void => {
    const one = served[method];
    if (one === undefined) return;
    handlers[method] = handlerOf(method, path, one);
    role[method] = one.role;
  };
  for (const method of METHODS) add(method);
  addRoute(app, path, handlers as Required<typeof handlers>, {
    role: role as Required<typeof role>,
    isStream,
  });
};
