/** Requests to the API of the node that serves this page. */

export const PREFIX = '/api/v1';

/** A failed request, with the message from the node's problem document. */
export class Refusal extends Error {
  /** The HTTP status; 0 if there was no response. */
  readonly status: number;
  readonly code: string;
  constructor(status: number, code: string, detail: string) {
    super(detail);
    this.name = 'Refusal';
    this.status = status;
    this.code = code;
  }
}

const refusalOf = async (response: Response): Promise<Refusal> => {
  const said = (await response.json().catch(() => ({}))) as { code?: string; detail?: string };
  // A proxy sends no problem document, and HTTP/2 has no status text.
  const { status, statusText } = response;
  const answer = `${status} ${statusText}`.trim();
  return new Refusal(status, said.code ?? '', said.detail ?? `The server answers ${answer}.`);
};

const TOKEN = 'cybermesh.token';
/** Stores the operator's token for as long as this tab is open. */
export const setToken = (token: string): void => sessionStorage.setItem(TOKEN, token);
export const hasToken = (): boolean => (sessionStorage.getItem(TOKEN) ?? '') !== '';
const authorization = (): { readonly authorization?: string } =>
  hasToken() ? { authorization: `Bearer ${sessionStorage.getItem(TOKEN)}` } : {};

export type Call = {
  readonly method?: string;
  readonly body?: unknown;
  readonly signal?: AbortSignal;
  /** The node makes a change only once for each key. */
  readonly key?: string;
};

/** `path` is relative to /api/v1, or includes that prefix as the API's `next` links do. */
export const ask = async <T>(
  path: string,
  { method, body, signal, key }: Call = {},
): Promise<T> => {
  const url = path.startsWith(PREFIX) ? path : PREFIX + path;
  const response = await fetch(url, {
    method: method ?? 'GET',
    ...(signal !== undefined && { signal }),
    ...(body !== undefined && { body: JSON.stringify(body) }),
    headers: {
      ...authorization(),
      ...(key !== undefined && { 'idempotency-key': key }),
      ...(body !== undefined && { 'content-type': 'application/json' }),
    },
  }).catch((fault: unknown) => {
    if (signal?.aborted) throw fault;
    throw new Refusal(0, 'unreachable', 'The node does not answer.');
  });
  if (!response.ok) throw await refusalOf(response);
  return (response.status === 204 ? undefined : await response.json()) as T;
};
