/**
 * A typed client of the API: `fetch` and nothing of Node, so that a page uses it as a program does. Its types are those of
 * the schemas by which the node's answers are tested.
 *
 *   const api = client('http://127.0.0.1:9441/api/v1');
 *   const { policies } = await api.ask('GET /policies', { query: { active: true } });
 */

import type { Problem } from './http/problem.ts';
import type { Operations } from './requests/operations.ts';
import type { PARAMETERS } from './requests/parameters.ts';
import type { OutputOf } from './schemas/values.ts';

/** The dashboard's first requests. The server sends preload links for them, so that they need not wait for the script. */
export const FIRST = {
  session: '/session',
  overview: '/dashboard/overview',
  anomalies: '/anomalies?limit=200',
  policies: '/policies?active=true&limit=100',
} as const;

/** Sent in the page's Server-Timing header, which its script can read, if the visitor may read without a further login. */
export const KNOWN = 'known';

/** The detail of a conflict after which the request is to be repeated with the same key. */
export const IN_PROGRESS = 'the first request with this Idempotency-Key is still in progress';

export type OperationName = keyof Operations;
type PathOf<O extends OperationName> = O extends `${string} ${infer P}` ? P : never;
type Taken<O extends OperationName, Part extends 'params' | 'query'> =
  PathOf<O> extends keyof typeof PARAMETERS
    ? (typeof PARAMETERS)[PathOf<O>][Part]['_zod']['output']
    : Record<string, never>;

/** Omits the part if it has no fields. */
type Part<Name extends string, T> = string extends keyof T ? object : { readonly [K in Name]: T };
/** What an operation is given: `params` of its path, `query`, and `body`. */
export type Given<O extends OperationName> = Part<'params', Taken<O, 'params'>> &
  Partial<Part<'query', Partial<Taken<O, 'query'>>>> &
  (Operations[O] extends { readonly body: { readonly _zod: { readonly input: infer B } } }
    ? { readonly body: B }
    : object);
/** A lookup by name, so that the compiler computes each type only once. */
type Answers = { readonly [O in OperationName]: OutputOf<Operations[O]['answer']> };
export type AnswerOf<O extends OperationName> = Answers[O];

type StreamName = {
  [O in OperationName]: Operations[O] extends { readonly type: 'text/event-stream' } ? O : never;
}[OperationName];

/** An error response from the node, with its cause and remedy. */
export class ProblemAnswer extends Error {
  readonly problem: Problem;
  constructor(problem: Problem) {
    super(problem.detail);
    this.name = 'ProblemAnswer';
    this.problem = problem;
  }
}

type Words = { readonly [name: string]: unknown };
type AnyGiven = { readonly params?: Words; readonly query?: Words; readonly body?: unknown };

const pathWith = (path: string, { params = {}, query = {} }: AnyGiven): string => {
  const filled = path
    .replaceAll(/:(\w+)/g, (_, name: string) => encodeURIComponent(String(params[name])))
    .replace('*', () => String(params['*']).split('/').map(encodeURIComponent).join('/'));
  const words = Object.entries(query).filter(([, value]) => value !== undefined);
  const search = new URLSearchParams(
    words.map(([name, value]): [string, string] => [name, String(value)]),
  );
  return words.length === 0 ? filled : `${filled}?${search}`;
};

const problemOf = async (response: Response): Promise<Problem> => {
  const { status, statusText: title } = response;
  const body: unknown = await response.json().catch(() => undefined);
  if (typeof body === 'object' && body !== null && 'detail' in body) return body as Problem;
  return { type: 'about:blank', title, status, detail: `the server answers ${status} ${title}` };
};

/** The data of server-sent events (HTML standard, section 9.2), as our node writes them: one line each. */
async function* eventsIn(body: ReadableStream<Uint8Array>): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  const reader = body.getReader();
  let text = '';
  try {
    for (;;) {
      const { done, value } = await reader.read();
      if (done) return;
      text += decoder.decode(value, { stream: true });
      const frames = text.split('\n\n');
      text = frames.pop()!;
      for (const frame of frames) {
        const data = frame.split('\n').find((line) => line.startsWith('data: '));
        if (data !== undefined) yield data.slice('data: '.length);
      }
    }
  } finally {
    await reader.cancel();
  }
}

export type Sending = {
  readonly signal?: AbortSignal;
  /** Headers for this request only, e.g. an idempotency key. */
  readonly headers?: { readonly [name: string]: string };
};
/** `given` is optional if all its fields are. */
type Arguments<O extends OperationName> =
  object extends Given<O>
    ? [given?: Given<O>, sending?: Sending]
    : [given: Given<O>, sending?: Sending];

/** `base` ends in /api/v1. `headers` is called before each request, e.g. to supply a token. */
export const client = (
  base: string,
  headers: () => { readonly [name: string]: string } = () => ({}),
) => {
  const send = async (name: string, given: AnyGiven, sending: Sending): Promise<Response> => {
    const [method = '', path = ''] = name.split(' ');
    const { body } = given;
    const response = await fetch(base + pathWith(path, given), {
      method,
      headers: {
        ...headers(),
        ...(body !== undefined && { 'content-type': 'application/json' }),
        ...sending.headers,
      },
      ...(body !== undefined && { body: JSON.stringify(body) }),
      ...(sending.signal && { signal: sending.signal }),
    });
    if (!response.ok) throw new ProblemAnswer(await problemOf(response));
    return response;
  };
  return {
    /** Rejects with a `ProblemAnswer` on an error response, and with the error of `fetch` if the node is unreachable. */
    ask: async <O extends Exclude<OperationName, StreamName>>(
      name: O,
      ...[given = {} as Given<O>, sending = {}]: Arguments<O>
    ): Promise<AnswerOf<O>> => {
      const response = await send(name, given as AnyGiven, sending);
      const isJson = response.headers.get('content-type')?.includes('json') ?? false;
      return (await (isJson ? response.json() : response.text())) as AnswerOf<O>;
    },
    /** Yields events until the connection closes. It does not reconnect. */
    follow: async function* <O extends StreamName>(
      name: O,
      ...[given = {} as Given<O>, sending = {}]: Arguments<O>
    ): AsyncGenerator<AnswerOf<O>> {
      const { body } = await send(name, given as AnyGiven, sending);
      if (body === null) return;
      for await (const data of eventsIn(body)) yield JSON.parse(data) as AnswerOf<O>;
    },
  };
};
