/** openapi.json, made from the schemas by which requests are checked and answers are tested. */
import { z } from 'zod';
import { PROBLEM_TYPE } from '../http/problem.ts';
import { redirection } from '../schemas/session.ts';
import { OPERATIONS, type Operation } from './operations.ts';
import { PARAMETERS } from './parameters.ts';

type Json = { readonly [key: string]: unknown };
type Shape = Json & {
  readonly $defs?: Json;
  readonly properties?: { readonly [name: string]: Json };
};

const problem = z
  .looseObject({
    type: z.string().describe('urn:cybermesh:problem:<code>'),
    title: z.string(),
    status: z.int(),
    detail: z.string().describe('What is wrong with this request, and the remedy'),
    parameter: z.string().optional().describe('The parameter that is invalid'),
    instance: z.string().optional(),
    requestId: z.string().optional(),
  })
  .meta({ id: 'Problem', description: 'RFC 9457; every error is one' });

const token = {
  type: 'http',
  scheme: 'bearer',
  description: 'A token from `tokens add`, or that of api.operatorTokenFile',
};

const operations: readonly (readonly [string, Operation])[] = Object.entries(OPERATIONS);

/** Converts the schemas to JSON Schema together, so that their shared parts can go into `components`. */
const shapesOf = (schemas: { readonly [name: string]: z.ZodType }, io: 'input' | 'output') => {
  const all = z.toJSONSchema(z.object(schemas), {
    io,
    unrepresentable: 'any',
    override: ({ jsonSchema }) => {
      // An answer may get more fields in a later version: clients accept them.
      if (io === 'output' && jsonSchema.additionalProperties === false) {
        delete jsonSchema.additionalProperties;
      }
    },
  });
  const text = JSON.stringify(all).replaceAll('"#/$defs/', '"#/components/schemas/');
  const { properties = {}, $defs = {} } = JSON.parse(text) as Shape;
  return { properties, parts: $defs };
};

const parametersOf = (path: string): readonly Json[] => {
  if (!Object.hasOwn(PARAMETERS, path)) return [];
  const { params, query } = PARAMETERS[path as keyof typeof PARAMETERS];
  const placed = [
    ['path', params],
    ['query', query],
  ] as const;
  return placed.flatMap(([place, schema]) => {
    const shape = z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' });
    return Object.entries(shape.properties ?? {}).map(([name, one]) => {
      const { description, ...rest } = one as Json;
      return {
        name: name === '*' ? 'key' : name,
        in: place,
        required: place === 'path' || (shape.required ?? []).includes(name),
        ...(description !== undefined && { description }),
        schema: rest,
      };
    });
  });
};

/** As OpenAPI writes a path: `/blocks/{height}`. */
const templateOf = (path: string): string =>
  path.replaceAll(/:(\w+)/g, '{$1}').replace('*', '{key}');

const TEXT = { type: 'string' };
const LOCATION = { description: 'Where the browser goes next', required: true, schema: TEXT };
const LINK = {
  description: 'With format=csv, the next page, unless this is the last',
  schema: TEXT,
};

/** The response to a request that succeeds, by status. */
const successOf = (
  { summary: description, answer, type }: Operation,
  schema: Json | undefined,
  parameters: readonly Json[],
): Json => {
  if (answer === redirection) return { 302: { description, headers: { Location: LOCATION } } };
  const content = { [type ?? 'application/json']: { schema } };
  if (!parameters.some(({ name }) => name === 'format')) return { 200: { description, content } };
  const withTable = { ...content, 'text/csv': { schema: TEXT } };
  return { 200: { description, headers: { Link: LINK }, content: withTable } };
};

/** The operations of one path, by method. */
type Path = { readonly [method: string]: Json };

/** `server` is the base URL of the paths. */
export const openApi = (version: string, server: string): Json => {
  const answers = shapesOf(
    {
      problem,
      ...Object.fromEntries(operations.map(([name, { answer }]) => [name, answer as z.ZodType])),
    },
    'output',
  );
  const bodies = shapesOf(
    Object.fromEntries(
      operations.flatMap(([name, { body }]) => (body ? [[name, body as z.ZodType]] : [])),
    ),
    'input',
  );
  const refused = {
    description: 'What is wrong, and the remedy',
    content: { [PROBLEM_TYPE]: { schema: answers.properties.problem } },
  };
  const paths = new Map<string, Path>();
  for (const [name, described] of operations) {
    const [method = '', path = ''] = name.split(' ');
    const body = bodies.properties[name];
    const given = { required: true, content: { 'application/json': { schema: body } } };
    const parameters = parametersOf(path);
    const operation = {
      summary: described.summary,
      operationId: name.replaceAll(/[^A-Za-z]+/g, '-').replace(/-$/, ''),
      parameters,
      ...(body && { requestBody: given }),
      responses: {
        ...successOf(described, answers.properties[name], parameters),
        default: refused,
      },
    };
    const url = templateOf(path);
    paths.set(url, { ...paths.get(url), [method.toLowerCase()]: operation });
  }
  return {
    openapi: '3.1.1',
    info: { title: 'CyberMesh', version, license: { name: 'Apache-2.0' } },
    servers: [{ url: server }],
    paths: Object.fromEntries(paths),
    // Local readers, sessions and client certificates need no token.
    security: [{ token: [] }, {}],
    components: { schemas: { ...answers.parts, ...bodies.parts }, securitySchemes: { token } },
  };
};
