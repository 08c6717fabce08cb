/** Prevents cross-site request forgery. Browsers state where a request comes from, and no page can change that. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { ProblemError } from './conventions.ts';
import { READING } from './methods.ts';

const OTHER_PAGE = 'a page of another origin may change nothing here';
const OTHER_HOST = `${OTHER_PAGE}: the Origin and Host headers differ; a proxy must pass on the browser's Host header with its port (docs/accounts.md)`;

/**
 * Says why the request counts as that of another page; undefined if it does not. Programs send neither header. Browsers send only
 * the second over plain HTTP, and so do those from before 2023.
 */
const objectionTo = ({ headers, host }: FastifyRequest): string | undefined => {
  const site = headers['sec-fetch-site'];
  if (site !== undefined) return site === 'same-origin' || site === 'none' ? undefined : OTHER_PAGE;
  const { origin } = headers;
  if (origin === undefined) return undefined;
  if (!URL.canParse(origin)) return OTHER_PAGE;
  return new URL(origin).host === host ? undefined : OTHER_HOST;
};

/** Pages from `origins` may make changes if they send a token, which a browser never adds automatically. */
export const refuseForgeries = (app: FastifyInstance, origins: readonly string[]): void => {
  const isAllowed = ({ headers: { origin = '', authorization } }: FastifyRequest): boolean =>
    authorization !== undefined && origins.includes(origin);
  app.addHook('onRequest', async (request) => {
    if (READING.has(request.method) || isAllowed(request)) return;
    const objection = objectionTo(request);
    if (objection !== undefined) throw new ProblemError('forbidden', objection);
  });
};
