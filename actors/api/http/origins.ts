/** CORS for the allowed origins. Their pages must use a token, because the browser does not send our cookies for them. */
import type { FastifyInstance } from 'fastify';

const PREFLIGHT_S = 600;
const ALLOWED = [
  'authorization',
  'content-type',
  'idempotency-key',
  'if-none-match',
  'x-request-id',
];
const EXPOSED = ['etag', 'link', 'retry-after', 'x-request-id'];
const ALLOW_ORIGIN = 'access-control-allow-origin';

/** Without allowed origins the plugin is not loaded, and browsers hide all responses from pages of other origins. */
export const allowOrigins = async (
  app: FastifyInstance,
  origins: readonly string[],
): Promise<void> => {
  if (origins.length === 0) return;
  const { default: cors } = await import('@fastify/cors');
  await app.register(cors, {
    origin: [...origins],
    methods: ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE'],
    allowedHeaders: ALLOWED,
    exposedHeaders: EXPOSED,
    maxAge: PREFLIGHT_S,
  });
  // The limits refuse a request before the plugin sees it. Without these headers the page would see only a network error.
  app.addHook('onSend', async ({ headers: { origin = '' } }, reply) => {
    if (reply.hasHeader(ALLOW_ORIGIN) || !origins.includes(origin)) return;
    reply.header(ALLOW_ORIGIN, origin).header('vary', 'Origin');
    reply.header('access-control-expose-headers', EXPOSED.join(', '));
  });
};
