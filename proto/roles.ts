/**
 * Maps keys to their owners and roles, according to the genesis file. It is plain data, so an actor's state that holds it can be
 * copied and saved.
 */
import { hex } from './bytes.ts';
import type { Genesis } from './genesis.ts';
import type { KeyRole } from './wire/control.ts';

export type RoleBook = {
  readonly validators: number;
  /** By public key, lower-case hex. */
  readonly roles: ReadonlyMap<string, KeyRole>;
};

export const roleBook = (genesis: Pick<Genesis, 'validators' | 'producers'>): RoleBook => {
  const roles = new Map<string, KeyRole>();
  for (const one of genesis.producers) roles.set(one.publicKey, one.role);
  for (const one of genesis.validators) roles.set(one.publicKey, 'validator');
  return { validators: genesis.validators.length, roles };
};

/** undefined for a key that nobody registered. */
export const roleOf = ({ roles }: RoleBook, publicKey: Uint8Array): KeyRole | undefined =>
  roles.get(hex(publicKey));

/** Returns `roleOf` bound to one book. */
export const rolesBy =
  (book: RoleBook) =>
  (publicKey: Uint8Array): KeyRole | undefined =>
    roleOf(book, publicKey);
