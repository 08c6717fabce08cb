/** Access control for an API with accounts: identifies the caller by token, session or address, and checks the role. */

import cookie from '@fastify/cookie';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { IoPort } from '#runtime/actor.ts';
import { invocation } from '#runtime/cli/invocation.ts';
import type { AccountSettings, ApiConfig, OidcSettings } from '../config.ts';
import type { Self } from '../core.ts';
import { ProblemError } from '../http/conventions.ts';
import { isFromHere, isLoopback } from '../http/loopback.ts';
import { READING } from '../http/methods.ts';
import { anyOf, plainAddress } from '../http/networks.ts';
import { type Problem, problem } from '../http/problem.ts';
import { PREFIX } from '../http/routes.ts';
import { bodyOf } from '../http/serving.ts';
import { type Admission, type Door, LOCAL, OPERATOR, refusalFor } from './admission.ts';
import { byCertificate } from './certificates.ts';
import { limitConnections } from './connections.ts';
import { cookieOf, giveCookie, takeCookie } from './cookies.ts';
import { type Accounts, accountsFile, readAccounts, standingAccounts, type Token } from './file.ts';
import { hasRole, type Identity, type Role } from './identity.ts';
import { limitRequests } from './limits.ts';
import type { Authority } from './operator-token.ts';
import { isOfOwner } from './owner-socket.ts';
import { checkPasswords } from './password-check.ts';
import { openSessions, type Session, type Sessions } from './sessions.ts';
import { isWithin, tokenOf } from './tokens.ts';

const BEARER = /^Bearer +([\x21-\x7e]{1,1024})$/i;

/** `connectionsMax` is divided by this for each address, so that a single client cannot take all connections. */
const CLIENTS_MIN = 4;

type Found = {
  readonly identity?: Identity | undefined;
  readonly token?: Token;
  /** The rate limit of the operator's token is exceeded. All callers share it, so it stops only those without other credentials. */
  readonly tooMany?: Problem;
};

type Known = {
  readonly accounts: () => Accounts;
  readonly sessions: Sessions;
  /** undefined where no operator token is configured. */
  readonly authority: Authority | undefined;
  readonly now: () => number;
  readonly isLocal: (request: FastifyRequest) => boolean;
  /** Roles by the common name of a client certificate. */
  readonly certificates: { readonly [name: string]: Role };
};

/** A password session is valid until the user's password changes, and always has the user's current role. */
const standing = (session: Session | undefined, accounts: Accounts): Identity | undefined => {
  if (session === undefined || session.identity.by !== 'password') return session?.identity;
  const { identity, password } = session;
  const user = accounts.users.find((one) => one.name === identity.name);
  return user?.password === password ? { ...identity, role: user.role } : undefined;
};

const byBearer = (request: FastifyRequest, shown: string, known: Known): Found => {
  const token = tokenOf(known.accounts(), shown, known.now());
  if (token !== undefined) {
    return { identity: { name: token.name, role: token.role, by: 'token' }, token };
  }
  if (known.authority === undefined) return {};
  const refusal = known.authority(request.headers.authorization, !READING.has(request.method));
  if (refusal === undefined) return { identity: OPERATOR };
  return refusal.status === 429 ? { tooMany: refusal } : {};
};

const whoIs = (request: FastifyRequest, known: Known, isUse: boolean): Found => {
  const shown = BEARER.exec(request.headers.authorization ?? '')?.[1];
  const found = shown === undefined ? {} : byBearer(request, shown, known);
  if (found.identity !== undefined) return found;
  const secret = cookieOf(request, 'session');
  const session = secret === undefined ? undefined : known.sessions.find(secret, isUse);
  const identity =
    standing(session, known.accounts()) ??
    byCertificate(request, known.certificates) ??
    (known.isLocal(request) ? LOCAL : undefined);
  return { ...found, identity };
};

const admissionOf =
  (known: Known): Admission =>
  (request, needed, isUse) => {
    const { identity, token, tooMany } = whoIs(request, known, isUse);
    if (needed === 'open') {
      return identity === undefined ? { kind: 'nobody' } : { kind: 'identity', identity };
    }
    if (identity === undefined || !hasRole(identity, needed)) {
      return { kind: 'refused', problem: tooMany ?? refusalFor(identity, needed), identity };
    }
    const route = request.routeOptions.url?.slice(PREFIX.length) ?? '';
    if (token !== undefined && !isWithin(token, route)) {
      const detail = `the token ${identity.name} may only call ${token.only.join(', ')}`;
      return { kind: 'refused', problem: problem('forbidden', detail), identity };
    }
    return { kind: 'identity', identity };
  };

/** Begins a session, which replaces the browser's previous one, and returns when it expires. */
const enter = (
  request: FastifyRequest,
  reply: FastifyReply,
  sessions: Sessions,
  identity: Identity,
  password = '',
): number => {
  sessions.end(cookieOf(request, 'session') ?? '');
  const { secret, untilMs } = sessions.begin(identity, password);
  giveCookie(request, reply, 'session', secret);
  request.identity = identity;
  return untilMs;
};

const logInTo = (app: FastifyInstance, { accounts, sessions }: Known): Door['logIn'] => {
  const passwords = checkPasswords(app);
  return async (request, reply) => {
    const { name, password } = bodyOf(request, 'POST /login');
    const user = accounts().users.find((one) => one.name === name);
    const device = cookieOf(request, 'device');
    if (!(await passwords.isRight(request, { user, password, device })) || user === undefined) {
      throw new ProblemError('unauthorized', 'name or password is wrong');
    }
    giveCookie(request, reply, 'device', passwords.newDevice(name));
    const identity: Identity = { name, role: user.role, by: 'password' };
    return enter(request, reply, sessions, identity, user.password);
  };
};

/** Loads the OpenID Connect library only if a provider is configured. */
const elsewhere = async (
  settings: OidcSettings | undefined,
  port: IoPort<Self>,
  sessions: Sessions,
): Promise<Door['logInElsewhere']> => {
  if (settings === undefined) {
    return () => {
      throw new ProblemError('not-found', 'there is no provider: set api.accounts.oidc');
    };
  }
  const { openOidc } = await import('./oidc.ts');
  const oidc = openOidc(settings, port.now, (text, fault) => port.log('warn', text, { fault }));
  return async (request, reply, isBack) => {
    if (!isBack) return oidc.begin(request, reply);
    enter(request, reply, sessions, await oidc.finish(request, reply));
    return '/';
  };
};

/** Call this before adding routes, so that the plugins' hooks apply to them. */
export const openDoor = async (
  app: FastifyInstance,
  config: ApiConfig,
  settings: AccountSettings,
  port: IoPort<Self>,
  authority: Authority,
): Promise<Door> => {
  const { idleMs, sessionMs, file, requestsMax, oidc, certificates } = settings;
  const place = accountsFile(port.node.dataDir, file);
  const { users } = readAccounts(place);
  if (users.length === 0 && oidc === undefined) {
    const command = `${invocation()} users add <name> <topology>`;
    port.log('warn', `nobody can log in yet: add somebody with \`${command}\``, { place });
  }
  // Behind a proxy, local callers cannot be distinguished from remote ones.
  const isLocal = (request: FastifyRequest): boolean =>
    config.trustedProxies.length === 0 && isFromHere(request);
  await app.register(cookie);
  await limitRequests(app, requestsMax, (request) => isOfOwner(request) || isLocal(request));
  const isProxy = anyOf(config.trustedProxies);
  limitConnections(
    app.server,
    Math.ceil(config.connectionsMax / CLIENTS_MIN),
    (address) => isLoopback(plainAddress(address)) || isProxy(address),
  );
  const sessions = openSessions({ idleMs, lastsMs: sessionMs }, port.now);
  const known: Known = {
    accounts: standingAccounts(place, (fault) =>
      port.log('error', 'nobody has an account', { fault }),
    ),
    sessions,
    authority: config.operatorTokenFile === undefined ? undefined : authority,
    now: port.now,
    isLocal,
    certificates,
  };
  return {
    admission: admissionOf(known),
    logins: [
      'password',
      ...(oidc === undefined ? [] : (['oidc'] as const)),
      ...(known.authority === undefined ? [] : (['operator-token'] as const)),
    ],
    logIn: logInTo(app, known),
    logInElsewhere: await elsewhere(oidc, port, sessions),
    logOut: async (request, reply) => {
      const secret = cookieOf(request, 'session') ?? '';
      request.identity =
        standing(sessions.find(secret, false), known.accounts()) ?? request.identity;
      sessions.end(secret);
      takeCookie(request, reply, 'session');
      return isLocal(request) ? LOCAL : undefined;
    },
    untilMs: (request) => sessions.find(cookieOf(request, 'session') ?? '', false)?.untilMs ?? null,
  };
};
