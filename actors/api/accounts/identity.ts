/** The identity of a caller, and the role that a route requires. */

/** Each role includes the rights of the roles before it. */
export const ROLES = ['viewer', 'operator', 'admin'] as const;
export type Role = (typeof ROLES)[number];

/**
 * What a method of a route requires: a role, or nothing (`open`), as for the login page. `impossible` marks a method that the route
 * does not support, for which every caller gets 405.
 */
export type Access = Role | 'open' | 'impossible';

export type Identity = {
  readonly name: string;
  readonly role: Role;
  /** How the caller was authenticated. */
  readonly by: 'loopback' | 'operator-token' | 'password' | 'token' | 'oidc' | 'certificate';
};

export const hasRole = ({ role }: Identity, needed: Role): boolean =>
  ROLES.indexOf(role) >= ROLES.indexOf(needed);

export const isOfSession = (identity: Identity | undefined): boolean =>
  identity?.by === 'password' || identity?.by === 'oidc';

declare module 'fastify' {
  interface FastifyContextConfig {
    /** Set by `addRoute`. The server does not start if a route lacks it. */
    access?: Access;
    /** The response continues for as long as the client stays connected. */
    isStream?: boolean;
  }
  interface FastifyRequest {
    /** Set on admission; undefined for an anonymous caller of an open route. */
    identity: Identity | undefined;
  }
}
