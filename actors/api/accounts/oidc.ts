/**
 * OpenID Connect login, using the authorisation code flow with PKCE. The state of a pending login is kept in a cookie, so only the
 * browser that began a login can finish it, and the server stores nothing.
 */
import type { FastifyReply, FastifyRequest } from 'fastify';
import * as openid from 'openid-client';
import { passwordIn } from '#native/postgres.ts';
import { plain } from '#proto/text.ts';
import type { OidcSettings } from '../config.ts';
import { ProblemError } from '../http/conventions.ts';
import { PREFIX } from '../http/routes.ts';
import { cookieOf, giveCookie, takeCookie } from './cookies.ts';
import type { Identity } from './identity.ts';
import { type Claims, claimOf, identityOf } from './oidc-claims.ts';

export const CALLBACK = `${PREFIX}/login/oidc/callback`;
const TIMEOUT_S = 5;
/** A provider may move its endpoints or sign with another algorithm, so what it says of itself is used only for this long. */
const DISCOVERED_MS = 60_000;

export type Oidc = {
  /** Returns the URL of the provider's login page. */
  readonly begin: (request: FastifyRequest, reply: FastifyReply) => Promise<string>;
  /** Returns the identity of the user who has come back from the provider, or throws a problem for the client. */
  readonly finish: (request: FastifyRequest, reply: FastifyReply) => Promise<Identity>;
};

/** The redirect URI. It uses the address that the browser called, also behind a trusted proxy. */
const returnOf = ({ protocol, host }: FastifyRequest): string => {
  const url = `${protocol}://${host}${CALLBACK}`;
  // The library redeems the code with the normal form, which has no default port, and the provider must get the same text both times.
  if (URL.canParse(url)) return new URL(url).href;
  const detail = `${plain(url)} is no address to return to: check the headers Host, X-Forwarded-Host and X-Forwarded-Proto`;
  throw new ProblemError('bad-request', detail);
};

/** The library's own message says only which kind of thing went wrong. */
const reasonOf = (fault: unknown): string => {
  if (
    fault instanceof openid.ResponseBodyError ||
    fault instanceof openid.AuthorizationResponseError
  ) {
    return plain(`the provider says ${fault.error} ${fault.error_description ?? ''}`);
  }
  if (fault instanceof openid.WWWAuthenticateChallengeError) {
    return plain(
      `the provider answers ${fault.status} ${fault.response.headers.get('www-authenticate')}`,
    );
  }
  const { message, cause, code } = fault as NodeJS.ErrnoException;
  if (cause instanceof Response) return plain(`${message}: ${cause.status} from ${cause.url}`);
  if (cause instanceof Error) return plain(`${message}: ${reasonOf(cause)}`);
  const issuer = (cause as { readonly body?: { readonly issuer?: unknown } })?.body?.issuer;
  if (typeof issuer === 'string') return plain(`the provider calls itself ${issuer}`);
  return plain(message || String(code));
};

/** In the code flow a provider need not put more than `sub` into the ID token (OpenID Connect Core, 5.4). */
const claimsOf = async (
  configuration: openid.Configuration,
  tokens: Awaited<ReturnType<typeof openid.authorizationCodeGrant>>,
  { rolesClaim }: OidcSettings,
): Promise<Claims> => {
  const claims = tokens.claims()!;
  const hasMore = configuration.serverMetadata().userinfo_endpoint !== undefined;
  if (!hasMore || claimOf(claims, rolesClaim) !== undefined) return claims;
  return {
    ...(await openid.fetchUserInfo(configuration, tokens.access_token, claims.sub)),
    ...claims,
  };
};

type Log = (fault: string, detail: string) => void;

/**
 * Returns a function that runs discovery on first use, on each use until it succeeds, when the secret has been replaced, and when the
 * result is old. An old result stays in use while there is no new one.
 */
const providerOf = (
  { issuer, clientId, clientSecretFile, clientAuth }: OidcSettings,
  now: () => number,
  log: Log,
): (() => Promise<openid.Configuration>) => {
  let askedMs = 0;
  let found: Promise<openid.Configuration> | undefined;
  let secret: string | undefined;
  const discover = (): Promise<openid.Configuration> => {
    askedMs = now();
    // The configuration allows http only for a provider on this machine.
    const execute = issuer.startsWith('http:') ? [openid.allowInsecureRequests] : [];
    const options = { timeout: TIMEOUT_S, execute };
    const isBasic = secret !== undefined && clientAuth === 'client_secret_basic';
    const authentication = isBasic ? openid.ClientSecretBasic(secret) : undefined;
    return openid.discovery(new URL(issuer), clientId, secret, authentication, options);
  };
  const renewed = (known: Promise<openid.Configuration>): Promise<openid.Configuration> =>
    discover().catch((fault: unknown) => {
      log(
        'the provider of OpenID Connect does not describe itself; what it said before is used',
        reasonOf(fault),
      );
      return known;
    });
  return async (): Promise<openid.Configuration> => {
    try {
      const current = clientSecretFile === undefined ? undefined : passwordIn(clientSecretFile);
      if (current !== secret) [secret, found] = [current, undefined];
      found ??= discover();
      // The clock may have been set back.
      if (Math.abs(now() - askedMs) >= DISCOVERED_MS) found = renewed(found);
      return await found;
    } catch (fault) {
      found = undefined;
      log('the provider of OpenID Connect cannot be used', reasonOf(fault));
      throw new ProblemError('unavailable', `${issuer} cannot be used; the log says more`);
    }
  };
};

export const openOidc = (settings: OidcSettings, now: () => number, log: Log): Oidc => {
  const { scope } = settings;
  const provider = providerOf(settings, now, log);
  return {
    begin: async (request, reply) => {
      const configuration = await provider();
      const [state, nonce] = [openid.randomState(), openid.randomNonce()];
      const verifier = openid.randomPKCECodeVerifier();
      giveCookie(request, reply, 'oidc', [state, nonce, verifier].join('.'));
      const asked = openid.buildAuthorizationUrl(configuration, {
        ...{ redirect_uri: returnOf(request), scope, state, nonce },
        code_challenge: await openid.calculatePKCECodeChallenge(verifier),
        code_challenge_method: 'S256',
      });
      return asked.href;
    },
    finish: async (request, reply) => {
      const [expectedState, expectedNonce, pkceCodeVerifier] =
        cookieOf(request, 'oidc')?.split('.') ?? [];
      takeCookie(request, reply, 'oidc');
      if (!expectedState || !expectedNonce || !pkceCodeVerifier) {
        const detail = `this browser has not begun to log in: begin at ${PREFIX}/login/oidc`;
        throw new ProblemError('unauthorized', detail);
      }
      const configuration = await provider();
      const url = new URL(request.url, returnOf(request));
      const checks = { expectedState, expectedNonce, pkceCodeVerifier };
      const claims = await openid
        .authorizationCodeGrant(configuration, url, checks)
        .then((tokens) => claimsOf(configuration, tokens, settings))
        .catch((fault: unknown) => {
          log('a login at the provider of OpenID Connect has failed', reasonOf(fault));
          // This error came through the user's own browser, so it is safe to show. Other errors may reveal our settings.
          const isForUser = fault instanceof openid.AuthorizationResponseError;
          const why = isForUser ? reasonOf(fault) : 'the log says why';
          throw new ProblemError(
            'unauthorized',
            `the provider does not confirm who you are; ${why}`,
          );
        });
      return identityOf(claims, settings);
    },
  };
};
