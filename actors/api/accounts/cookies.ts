/** The cookies of a login. They are never exposed to scripts, other sites or unencrypted connections. */
import type { FastifyReply, FastifyRequest } from 'fastify';

const YEAR_S = 365 * 86_400;
/** How long a login at the provider may take. */
const OIDC_S = 600;

/**
 * `session` identifies the login. `device` outlives it, and only gives the browser its own limit on wrong passwords. `oidc` holds the
 * state of a login that is in progress at the provider.
 */
type Name = 'session' | 'device' | 'oidc';

/** Browsers accept a cookie with the `__Host-` prefix only from this exact host over TLS. */
const nameOf = (request: FastifyRequest, name: Name): string =>
  `${request.protocol === 'https' ? '__Host-' : ''}cybermesh-${name}`;

const STRICT = { path: '/', httpOnly: true, secure: true, sameSite: 'strict' } as const;
const OPTIONS = {
  session: STRICT,
  device: { ...STRICT, maxAge: YEAR_S },
  // The provider's page sends the browser back, which is a request from another site.
  oidc: { ...STRICT, sameSite: 'lax', maxAge: OIDC_S },
} as const;

export const cookieOf = (request: FastifyRequest, name: Name): string | undefined =>
  request.cookies[nameOf(request, name)];

export const giveCookie = (
  request: FastifyRequest,
  reply: FastifyReply,
  name: Name,
  secret: string,
): void => {
  reply.setCookie(nameOf(request, name), secret, OPTIONS[name]);
};

export const takeCookie = (request: FastifyRequest, reply: FastifyReply, name: Name): void => {
  const { maxAge: _, ...options } = { maxAge: 0, ...OPTIONS[name] };
  reply.clearCookie(nameOf(request, name), options);
};
