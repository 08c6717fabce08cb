/** openapi.json is valid and matches the server's routes, and the client that is based on it works against a server. */
import { Validator } from '@seriousme/openapi-schema-validator';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { client } from '#actors/api/client.ts';
import { problem } from '#actors/api/http/problem.ts';
import { openApi } from '#actors/api/requests/openapi.ts';
import { OPERATIONS } from '#actors/api/requests/operations.ts';
import type { Request } from '#actors/api/requests/request.ts';
import { ROUTES } from '#test/docs/api-routes.ts';
import { type HttpHost, openHttp } from '../http-host.ts';

let host: HttpHost;
const answered: Request[] = [];

beforeAll(async () => {
  host = await openHttp({
    settings: { liveMs: 10 },
    respond: (request) => {
      answered.push(request);
      return request.kind === 'overview' || request.kind === 'policies'
        ? { kind: 'view', view: { height: 7 } as never }
        : { kind: 'problem', problem: problem('not-found', 'there is none') };
    },
  });
});
afterAll(() => host.close());

test('it is valid OpenAPI 3.1, every reference in it leads somewhere, and the node serves it', async () => {
  const document = openApi('1.2.3', '/api/v1');
  const validator = new Validator();
  expect(await validator.validate({ ...document })).toEqual({ valid: true });
  expect(validator.version).toBe('3.1');
  const parts = (document.components as { readonly schemas: object }).schemas;
  const references = [...JSON.stringify(document).matchAll(/"\$ref":"([^"]+)"/g)];
  expect(references.length).toBeGreaterThan(20);
  for (const [, to = ''] of references)
    expect(parts).toHaveProperty([to.replace('#/components/schemas/', '')]);
  const served = await client(host.base).ask('GET /openapi.json');
  expect(served.paths).toEqual(JSON.parse(JSON.stringify(document.paths)));
});

test('every route of the server is described, and nothing else', () => {
  const routed = ROUTES.flatMap(({ path, methods }) =>
    methods.map((method) => `${method} ${path}`),
  );
  expect(Object.keys(OPERATIONS).sort()).toEqual(routed.sort());
});

test('the client fills path and query, and a refusal carries the problem', async () => {
  const api = client(host.base);
  answered.length = 0;
  const list = await api.ask('GET /policies', { query: { active: true, limit: 3 } });
  expect(list.height).toBe(7);
  const refused = api.ask('GET /state/*', { params: { '*': 'active/2001:db8::/64 ?' } });
  await expect(refused).rejects.toMatchObject({
    problem: { status: 404 },
    message: 'there is none',
  });
  expect(answered).toMatchObject([
    { kind: 'policies', active: true, limit: 3 },
    { kind: 'state', key: 'active/2001:db8::/64 ?' },
  ]);
});

test('the client follows a stream, and its end ends the request', async () => {
  const heights: (number | null)[] = [];
  for await (const overview of client(host.base).follow('GET /live')) {
    heights.push(overview.height);
    if (heights.length === 3) break;
  }
  expect(heights).toEqual([7, 7, 7]);
});

test('a query parameter is required only if a request without it is refused', () => {
  expect(openApi('1.2.3', '/api/v1').paths).toMatchObject({
    '/policies/acks': { get: { parameters: [{ name: 'policy', required: true }] } },
    '/evidence': { get: { parameters: [{ required: false }, { required: false }] } },
  });
});

test('a generated client learns how to send a token, and that it may call without one', () => {
  expect(openApi('1.2.3', '/api/v1')).toMatchObject({
    security: [{ token: [] }, {}],
    components: { securitySchemes: { token: { type: 'http', scheme: 'bearer' } } },
  });
});

type Described = {
  readonly responses: { readonly [status: string]: { readonly content?: object } };
};
const paths = openApi('1.2.3', '/api/v1').paths as { readonly [path: string]: { get: Described } };
const responsesOf = (path: string): Described['responses'] => paths[path]!.get.responses;

test.for(['/login/oidc', '/login/oidc/callback'])(
  '%s is described as the redirect that it is',
  (path) => {
    const responses = responsesOf(path);
    expect(Object.keys(responses)).toEqual(['302', 'default']);
    expect(responses[302]).toMatchObject({ headers: { Location: { required: true } } });
    expect(responses[302]).not.toHaveProperty('content');
  },
);

test('the lists that come as a table, too, have that media type and the header for the next page', () => {
  const table = { content: { 'application/json': {}, 'text/csv': {} }, headers: { Link: {} } };
  expect(responsesOf('/anomalies')[200]).toMatchObject(table);
  expect(responsesOf('/policies')[200]).toMatchObject(table);
  expect(responsesOf('/evidence')[200]?.content).not.toHaveProperty(['text/csv']);
});
