/** Prevents cross-site request forgery. Browsers state where a request comes from, and no page can change that. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { ProblemError } from './conventions.ts';
import { READING } from './methods.ts';

/** Programs send neither header; browsers from before 2023 only the second. */
const isOfOtherPage = ({ headers, host }: FastifyRequest): boolean => {
  const site = headers['sec-fetch-site'];
  if (site !== undefined) return site !== 'same-origin' && site !== 'none';
  const { origin } = headers;
  return origin !== undefined && (!URL.canParse(origin) || new URL(origin).host !== host);
};

/** Pages from `origins` may make changes if they send a token, which a browser never adds automatically. */
export const refuseForgeries = (app: FastifyInstance, origins: readonly string[]): void => {
  const isAllowed = ({ headers: { origin = '', authorization } }: FastifyRequest): boolean =>
    authorization !== undefined && origins.includes(origin);
  app.addHook('onRequest', async (request) => {
    if (!READING.has(request.method) && isOfOtherPage(request) && !isAllowed(request)) {
      throw new ProblemError('forbidden', 'a page of another origin may change nothing here');
    }
  });
};
