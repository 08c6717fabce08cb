/** Registers routes below /api/v1, with a handler for each supported method. Other methods get 405. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { Access, Identity, Role } from '../accounts/identity.ts';
import { sendProblem } from './conventions.ts';
import { problem } from './problem.ts';

export const PREFIX = '/api/v1';

const METHODS = ['GET', 'POST', 'PUT', 'PATCH', 'DELETE'] as const;
type Method = (typeof METHODS)[number];

/** Runs only for a caller who has the role that the method requires. */
export type Handler = (
  request: FastifyRequest,
  reply: FastifyReply,
  identity: Identity,
) => Promise<unknown>;

/** The handler of a route that requires no role. `request.identity` is undefined for an anonymous caller. */
export type OpenHandler = (request: FastifyRequest, reply: FastifyReply) => Promise<unknown>;

type Options<M extends Method> = {
  /** The role that each method requires. */
  readonly role: { readonly [K in M]: Role };
  /** The response continues while the client stays connected, so HEAD is not supported. */
  readonly isStream?: boolean;
};

type Found = { readonly access: Access; readonly handler: OpenHandler };

const register = (
  app: FastifyInstance,
  path: string,
  found: ReadonlyMap<Method, Found>,
  isStream: boolean,
): void => {
  const url = PREFIX + path;
  const allowed: string[] = [];
  for (const [method, { access, handler }] of found) {
    const hasHead = method === 'GET' && !isStream;
    app.route({ method, url, handler, exposeHeadRoute: hasHead, config: { access, isStream } });
    allowed.push(method, ...(hasHead ? ['HEAD'] : []));
  }
  const allow = allowed.join(', ');
  app.route({
    method: app.supportedMethods.filter((method) => !allowed.includes(method)),
    url,
    config: { access: 'impossible' },
    handler: async (request, reply) => {
      reply.header('allow', allow);
      const detail = `${request.method} is not possible here, only ${allow}`;
      return sendProblem(request, reply, problem('method-not-allowed', detail));
    },
  });
};

/** A GET handler also serves HEAD, unless the route is a stream. */
export const addRoute = <M extends Method>(
  app: FastifyInstance,
  path: string,
  handlers: { readonly [K in M]: Handler },
  { role, isStream = false }: Options<NoInfer<M>>,
): void => {
  const found = new Map<Method, Found>();
  for (const method of METHODS) {
    if (!(method in handlers)) continue;
    const handler = handlers[method as M];
    const guarded: OpenHandler = (request, reply) => handler(request, reply, request.identity!);
    found.set(method, { access: role[method as M], handler: guarded });
  }
  register(app, path, found, isStream);
};

/** Adds a route that anonymous callers may use. */
export const addOpenRoute = (
  app: FastifyInstance,
  path: string,
  handlers: { readonly [K in Method]?: OpenHandler },
): void => {
  const found = new Map<Method, Found>();
  for (const method of METHODS) {
    const handler = handlers[method];
    if (handler !== undefined) found.set(method, { access: 'open', handler });
  }
  register(app, path, found, false);
};
