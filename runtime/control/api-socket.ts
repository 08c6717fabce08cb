/** How commands read the HTTP API of a node on this machine. */
import { once } from 'node:events';
import { type ClientRequest, get, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';

/** An API with TLS or accounts also answers here, in plain HTTP and without a login. `actor` is its path in the tree. */
export const apiSocket = (dataDir: string, actor = 'api'): string =>
  join(dataDir, actor === 'api' ? 'api.sock' : `api-${actor}.sock`);

/** Writes a host and a port as in a URL. A URL cannot hold the zone of an IPv6 address, as in `fe80::1%eth0`. */
export const hostAndPort = (host: string, port: number): string =>
  `${host.includes(':') ? `[${host.replace(/%.*$/, '')}]` : host}:${port}`;

export type ApiAnswer = { readonly status: number; readonly body: unknown };

/** There is no socket, or only the file that a killed node has left behind, or the path is too long for one. */
const UNSERVED: ReadonlySet<string | undefined> = new Set(['ENOENT', 'ECONNREFUSED', 'EINVAL']);

const answerTo = async (request: ClientRequest): Promise<ApiAnswer> => {
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  request.on('error', (fault) => response.destroy(fault));
  return { status: response.statusCode!, body: await json(response) };
};

/** Asks through the socket where the API has one, and otherwise at the address of `url`. */
export const readApi = async (
  socketPath: string,
  url: string,
  deadlineMs: number,
): Promise<ApiAnswer> => {
  // The default agent and `fetch` would go through a proxy that the environment names, which cannot reach this machine's loopback.
  const direct = { signal: AbortSignal.timeout(deadlineMs), agent: false };
  const { pathname, search, protocol } = new URL(url);
  try {
    return await answerTo(get({ socketPath, path: pathname + search, ...direct }));
  } catch (fault) {
    if (!UNSERVED.has((fault as NodeJS.ErrnoException).code)) throw fault;
  }
  const ask = protocol === 'https:' ? (await import('node:https')).get : get;
  return answerTo(ask(url, direct));
};
