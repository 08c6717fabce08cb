/** Authenticates and authorises a caller, before any of the request's body is read. */

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { ProblemError } from '../http/conventions.ts';
import { READING } from '../http/methods.ts';
import { codeOfStatus, type Problem, problem } from '../http/problem.ts';
import type { Access, Identity, Role } from './identity.ts';
import type { Authority } from './operator-token.ts';

export type Admitted =
  | { readonly kind: 'identity'; readonly identity: Identity }
  /** An anonymous caller of an open route. */
  | { readonly kind: 'nobody' }
  /** `identity` is set if the refused caller is known, for the audit log. */
  | {
      readonly kind: 'refused';
      readonly problem: Problem;
      readonly identity?: Identity | undefined;
    };

/**
 * Identifies the caller and refuses one without the required role; an open route refuses nobody. `isUse` is false when the client of a
 * running stream is checked again.
 */
export type Admission = (
  request: FastifyRequest,
  needed: Role | 'open',
  isUse: boolean,
) => Admitted | Promise<Admitted>;

/** A login method that the dashboard can offer. */
export type Login = 'operator-token' | 'password' | 'oidc';

/** All that differs between an API with accounts and one without. */
export type Door = {
  readonly admission: Admission;
  readonly logins: readonly Login[];
  /** Sets the identity of the request, and returns when the session expires. */
  readonly logIn: (request: FastifyRequest, reply: FastifyReply) => Promise<number>;
  /** Returns the caller's identity without the session. The request gets that of the session, for the audit log. */
  readonly logOut: (request: FastifyRequest, reply: FastifyReply) => Promise<Identity | undefined>;
  /** Returns the redirect target: the provider's login page or, with `isBack`, the page that follows the login. */
  readonly logInElsewhere: (
    request: FastifyRequest,
    reply: FastifyReply,
    isBack: boolean,
  ) => Promise<string>;
  /** When the caller must log in again, in Unix ms; null if never. */
  readonly untilMs: (request: FastifyRequest) => number | null;
};

export const LOCAL: Identity = { name: 'local', role: 'viewer', by: 'loopback' };
export const OPERATOR: Identity = { name: 'operator', role: 'admin', by: 'operator-token' };

const admitted = (identity: Identity): Admitted => ({ kind: 'identity', identity });

const noAccounts = (): never => {
  const detail = 'this API has no accounts: docs/accounts.md says how to set them up';
  throw new ProblemError('not-found', detail);
};

/** Access control for a loopback-only API: every local caller may read, and everything else needs the operator's token. */
export const localDoor = (authority: Authority, hasToken: boolean): Door => ({
  admission: ({ headers: { authorization }, method }, needed) => {
    if (needed === 'viewer' || (needed === 'open' && authorization === undefined)) {
      return admitted(LOCAL);
    }
    const refusal = authority(authorization, !READING.has(method));
    if (refusal === undefined) return admitted(OPERATOR);
    return needed === 'open' ? admitted(LOCAL) : { kind: 'refused', problem: refusal };
  },
  logins: hasToken ? ['operator-token'] : [],
  logIn: noAccounts,
  logOut: noAccounts,
  logInElsewhere: noAccounts,
  untilMs: () => null,
});

export type ServedRoute = {
  readonly method: string;
  /** The route pattern, in the router's syntax. */
  readonly url: string;
  readonly access: Access;
};

/** Checks the client of a stream periodically, and closes the stream once the client would be refused. */
const askAgain = (
  admission: Admission,
  request: FastifyRequest,
  reply: FastifyReply,
  needed: Role,
  everyMs: number,
): void => {
  const isAdmitted = async (): Promise<boolean> => {
    try {
      return (await admission(request, needed, false)).kind !== 'refused';
    } catch {
      return false; // The response has begun, so no error can be sent.
    }
  };
  const timer = setInterval(async () => {
    if (!(await isAdmitted())) reply.raw.destroy();
  }, everyMs);
  reply.raw.once('close', () => clearInterval(timer));
};

/**
 * Requires every route that is added to `app` from now on to declare its access, or the server does not start. Returns a list that
 * grows as routes are added. Clients of streams are checked again every `everyMs`.
 */
export const admitBy = (
  app: FastifyInstance,
  admission: Admission,
  everyMs: number,
): readonly ServedRoute[] => {
  const routes: ServedRoute[] = [];
  app.decorateRequest('identity', undefined);
  app.addHook('onRoute', ({ method, url, config }) => {
    const access = config?.access;
    if (access === undefined) throw new Error(`the route ${url} names no role`);
    if (access === 'impossible') return;
    for (const one of [method].flat()) routes.push({ method: one, url, access });
  });
  app.addHook('onRequest', async (request, reply) => {
    // An unknown route or method has nothing to protect.
    const { access = 'impossible', isStream = false } = request.routeOptions.config;
    if (access === 'impossible') return;
    const found = await admission(request, access, true);
    if (found.kind !== 'nobody') request.identity = found.identity;
    if (found.kind === 'refused') {
      const { status, detail } = found.problem;
      if (status === 401) reply.header('www-authenticate', 'Bearer realm="cybermesh"');
      // Only a throw ends the request for certain. A hook that awaits its own reply also resolves
      // when the client hangs up, and Fastify then goes on to the handler.
      throw new ProblemError(codeOfStatus(status), detail);
    }
    if (isStream && access !== 'open') askAgain(admission, request, reply, access, everyMs);
  });
  return routes;
};

/** Returns 403 for an authenticated caller who lacks the role, and 401 for any other caller. */
export const refusalFor = (identity: Identity | undefined, needed: Role): Problem =>
  identity === undefined || identity.by === 'loopback'
    ? problem('unauthorized', 'log in, or send the header Authorization: Bearer <token>')
    : problem('forbidden', `this needs the role ${needed}; ${identity.name} is ${identity.role}`);
