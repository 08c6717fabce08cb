/** Every route must declare the role that it requires. */
import fastify from 'fastify';
import { expect, test } from 'vitest';
import { type Admission, admitBy } from '#actors/api/accounts/admission.ts';
import { hasRole, type Identity, ROLES } from '#actors/api/accounts/identity.ts';
import { addOpenRoute, addRoute } from '#actors/api/http/routes.ts';

const as = (role: Identity['role']): Identity => ({ name: 'x', role, by: 'token' });

test('a role may do what the ones before it may', () => {
  expect(ROLES.map((needed) => hasRole(as('operator'), needed))).toEqual([true, true, false]);
});

test('the handler hears who calls, and a route that needs nothing asks nobody', async () => {
  const app = fastify();
  const asked: string[] = [];
  const admission: Admission = (_, needed) => {
    if (needed === 'open') return { kind: 'nobody' };
    asked.push(needed);
    return { kind: 'identity', identity: as(needed) };
  };
  const routes = admitBy(app, admission, 1000);
  const say = async (_: unknown, __: unknown, identity: Identity) => identity.role;
  addRoute(
    app,
    '/a',
    { GET: say, POST: say, PATCH: say },
    { role: { GET: 'viewer', POST: 'operator', PATCH: 'admin' } },
  );
  addOpenRoute(app, '/b', { POST: async (request) => String(request.identity) });
  const ask = async (method: 'GET' | 'POST' | 'PATCH' | 'PUT', path: string) =>
    (await app.inject({ method, url: `/api/v1${path}` })).body;
  expect([await ask('GET', '/a'), await ask('POST', '/a'), await ask('PATCH', '/a')]).toEqual([
    ...['viewer', 'operator', 'admin'],
  ]);
  expect(await ask('POST', '/b')).toBe('undefined');
  expect(JSON.parse(await ask('PUT', '/a'))).toMatchObject({ status: 405 });
  expect(asked).toEqual(['viewer', 'operator', 'admin']);
  expect(routes).toEqual([
    { method: 'GET', url: '/api/v1/a', access: 'viewer' },
    { method: 'HEAD', url: '/api/v1/a', access: 'viewer' },
    { method: 'POST', url: '/api/v1/a', access: 'operator' },
    { method: 'PATCH', url: '/api/v1/a', access: 'admin' },
    { method: 'POST', url: '/api/v1/b', access: 'open' },
  ]);
});

test('a route without a role does not compile, and one past the types does not start', () => {
  const app = fastify();
  admitBy(app, () => ({ kind: 'nobody' }), 1000);
  const handler = async () => '';
  const wrong = (): void => {
    // @ts-expect-error no role at all
    addRoute(app, '/a', { GET: handler });
    // @ts-expect-error none for PUT
    addRoute(app, '/a', { GET: handler, PUT: handler }, { role: { GET: 'viewer' } });
  };
  expect(wrong).toThrow();
  expect(() => app.get('/b', handler)).toThrow('the route /b names no role');
});
