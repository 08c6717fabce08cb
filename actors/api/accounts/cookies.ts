/** The cookies of a login. They are never exposed to scripts, other sites or unencrypted connections. */
import type { FastifyReply, FastifyRequest } from 'fastify';

const YEAR_S = 365 * 86_400;
/** To log in at the provider. */
const OIDC_S = 600;

/**
 * `session` stands for the login; `device` outlives it and gives nothing but an allowance of wrong passwords; `oidc` is what a
 * browser has to bring back from the provider.
 */
type Name = 'session' | 'device' | 'oidc';

/** Browsers take a name with this prefix only from this very host over TLS. */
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
