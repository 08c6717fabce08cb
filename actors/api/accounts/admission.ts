/** Authenticates and authorises a caller, before any of the request's body is read. */

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { ProblemError } from '../http/conventions.ts';
import { READING } from '../http/methods.ts';
import { codeOfStatus, type Problem, problem } from '../http/problem.ts';
import type { Access, Identity, Role } from './identity.ts';
import type { Authority } from './operator-token.ts';

export type Admitted =
  | { readonly kind: 'identity'; readonly identity: Identity }
  /** Of an open route. */
  | { readonly kind: 'nobody' }
  /** With `identity` where it is known who was refused, for the audit log. */
  | {
      readonly kind: 'refused';
      readonly problem: Problem;
      readonly identity?: Identity | undefined;
    };

/**
 * Finds out who it is, and refuses whoever has not the role; an open route needs none, and refuses nobody. `isUse` is false for
 * a client that is asked again while its stream goes on.
 */
export type Admission = (
  request: FastifyRequest,
  needed: Role | 'open',
  isUse: boolean,
) => Admitted | Promise<Admitted>;

/** How one may log in: what a page has to offer. */
export type Login = 'operator-token' | 'password' | 'oidc';

/** All that differs between an API with accounts and one without. */
export type Door = {
  readonly admission: Admission;
  readonly logins: readonly Login[];
  /** Sets the identity of the request, and gives the end of the session. */
  readonly logIn: (request: FastifyRequest, reply: FastifyReply) => Promise<number>;
  /** Gives who the caller is without the session. The request keeps its identity, for the audit log. */
  readonly logOut: (request: FastifyRequest, reply: FastifyReply) => Promise<Identity | undefined>;
  /** Where the browser goes to log in at a provider, and, come back, with `isBack`, from there. */
  readonly logInElsewhere: (
    request: FastifyRequest,
    reply: FastifyReply,
    isBack: boolean,
  ) => Promise<string>;
  /** When who calls has to log in again, Unix ms; null: never. */
  readonly untilMs: (request: FastifyRequest) => number | null;
};

export const LOCAL: Identity = { name: 'local', role: 'viewer', by: 'loopback' };
export const OPERATOR: Identity = { name: 'operator', role: 'admin', by: 'operator-token' };

const admitted = (identity: Identity): Admitted => ({ kind: 'identity', identity });

const noAccounts = (): never => {
  const detail = 'this API has no accounts: docs/accounts.md says how to set them up';
  throw new ProblemError('not-found', detail);
};

/** An API that only this machine reaches: everybody on it may read, and whoever has the token do all the rest. */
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
  /** As the router writes it. */
  readonly url: string;
  readonly access: Access;
};

/** Ends the stream of a client as soon as it could not begin one any more. */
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
      return false; // it has no answer left in which it could be told why
    }
  };
  const timer = setInterval(async () => {
    if (!(await isAdmitted())) reply.raw.destroy();
  }, everyMs);
  reply.raw.once('close', () => clearInterval(timer));
};

/**
 * Every route of `app` that is added from here on names its access, or the server does not start. Gives them all, each as
 * soon as it is added. Clients of streams are asked again every `everyMs`.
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
    // Where there is no route, there is nothing to be kept from anybody.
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

/** Why somebody may not: who is known lacks the role, anybody else has to say who they are. */
export const refusalFor = (identity: Identity | undefined, needed: Role): Problem =>
  identity === undefined || identity.by === 'loopback'
    ? problem('unauthorized', 'log in, or send the header Authorization: Bearer <token>')
    : problem('forbidden', `this needs the role ${needed}; ${identity.name} is ${identity.role}`);
