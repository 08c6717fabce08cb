/** CORS for the allowed origins. Their pages must use a token, because the browser does not send our cookies for them. */
import type { FastifyInstance } from 'fastify';

const PREFLIGHT_S = 600;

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
    allowedHeaders: ['authorization', 'content-type', 'idempotency-key', 'x-request-id'],
    exposedHeaders: ['retry-after', 'x-request-id'],
    maxAge: PREFLIGHT_S,
  });
};
