/** Maps the claims of an OpenID Connect provider to a user name and a role. */
import { plain } from '#proto/text.ts';
import type { OidcSettings } from '../config.ts';
import { ProblemError } from '../http/conventions.ts';
import { type Identity, ROLES } from './identity.ts';

const NAME_CHARACTERS_MAX = 64;

export type Claims = { readonly sub: string; readonly [claim: string]: unknown };

const fieldOf = (value: unknown, name: string): unknown =>
  typeof value === 'object' && value !== null && Object.hasOwn(value, name)
    ? Reflect.get(value, name)
    : undefined;

/** Looks up a claim by its full name, which may be a URL, and otherwise as a dotted path such as Keycloak's `realm_access.roles`. */
export const claimOf = (claims: Claims, name: string): unknown =>
  fieldOf(claims, name) ?? name.split('.').reduce<unknown>(fieldOf, claims);

/** Returns an identity with the highest role that the claim's values map to. Throws a 403 problem if there is none. */
export const identityOf = (
  claims: Claims,
  { nameClaim, rolesClaim, roles }: OidcSettings,
): Identity => {
  const name = plain(String(claimOf(claims, nameClaim) ?? claims.sub), NAME_CHARACTERS_MAX);
  const values = [claimOf(claims, rolesClaim)].flat().filter((value) => typeof value === 'string');
  const role = ROLES.findLast((one) => values.some((value) => fieldOf(roles, value) === one));
  if (role !== undefined) return { name, role, by: 'oidc' };
  const why =
    values.length > 0
      ? `api.accounts.oidc.roles has none of their ${rolesClaim}: ${plain(values.join(', '))}`
      : `the provider sends no ${rolesClaim}. Its claims are ${plain(Object.keys(claims).join(', '))}`;
  throw new ProblemError('forbidden', `${name} has no role here: ${why}`);
};
