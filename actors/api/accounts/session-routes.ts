/** The routes for login, logout and the current session. Each returns the caller's resulting identity. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { AnswerOf } from '../client.ts';
import { addOpenRoute, PREFIX } from '../http/routes.ts';
import type { Door } from './admission.ts';
import { showRefusals } from './refusal-page.ts';

export type SessionView = AnswerOf<'GET /session'>;

export const addSessionRoutes = (app: FastifyInstance, door: Door): void => {
  const view = (
    { identity }: Pick<FastifyRequest, 'identity'>,
    untilMs: number | null,
  ): SessionView => {
    const { name = null, role = null, by = null } = identity ?? {};
    return { name, role, by, untilMs, logins: [...door.logins] };
  };
  addOpenRoute(app, '/session', {
    GET: async (request) => view(request, door.untilMs(request)),
  });
  addOpenRoute(app, '/login', {
    POST: async (request, reply) => view(request, await door.logIn(request, reply)),
  });
  showRefusals(app, `${PREFIX}/login/oidc`);
  for (const [path, isBack] of [
    ['/login/oidc', false],
    ['/login/oidc/callback', true],
  ] as const) {
    addOpenRoute(app, path, {
      GET: async (request, reply) =>
        reply.redirect(await door.logInElsewhere(request, reply, isBack)),
    });
  }
  addOpenRoute(app, '/logout', {
    POST: async (request, reply) => view({ identity: await door.logOut(request, reply) }, null),
  });
};
