/** The identity of a caller, and the role that a route requires. */

/** Each may do all that those before it may. */
export const ROLES = ['viewer', 'operator', 'admin'] as const;
export type Role = (typeof ROLES)[number];

/**
 * What a method of a route needs: a role, or nothing, as the page on which one logs in. `impossible` is for what the route
 * does not know, which everybody is told.
 */
export type Access = Role | 'open' | 'impossible';

export type Identity = {
  readonly name: string;
  readonly role: Role;
  /** How they have shown who they are. */
  readonly by: 'loopback' | 'operator-token' | 'password' | 'token' | 'oidc' | 'certificate';
};

export const hasRole = ({ role }: Identity, needed: Role): boolean =>
  ROLES.indexOf(role) >= ROLES.indexOf(needed);

declare module 'fastify' {
  interface FastifyContextConfig {
    /** Each route has it: one without ends the start. `addRoute` sets it. */
    access?: Access;
    /** It is answered for as long as its client stays. */
    isStream?: boolean;
  }
  interface FastifyRequest {
    /** Known once the request has been admitted; whoever calls an open route may be nobody. */
    identity: Identity | undefined;
  }
}
