/**
 * An address on its way from the program to the courier. A clone of its declaration would cost more than the rest of a delivery, so
 * that is serialised once and travels as a string.
 */
import { deserialize, serialize } from 'node:v8';
import type { Declaration } from '#native/lanes/fields.ts';
import { renew } from '#proto/bounded-map.ts';
import { oncePer } from '#proto/once-per.ts';
import type { Address } from '../actor.ts';

export type PackedAddress = Omit<Address, 'declaration'> & { readonly declaration: string };

/** A program may build declarations at run time. One that has been evicted is only unpacked again. */
const UNPACKED_MAX = 256;

/** JSON cannot hold a declaration whose messages carry addresses of their own kind. */
const serialised = oncePer((declaration: Declaration) => ({
  text: serialize(declaration).toString('latin1'),
}));
const unpacked = new Map<string, Declaration>();

export const packAddress = (to: Address): PackedAddress => ({
  ...to,
  declaration: serialised(to.declaration).text,
});

/** Addresses with equal declarations get the same object, so that a thousand workers share one compiled layout. */
export const unpackAddress = (to: PackedAddress): Address => {
  const known = unpacked.get(to.declaration);
  if (known !== undefined) return { ...to, declaration: known };
  const declaration: Declaration = deserialize(Buffer.from(to.declaration, 'latin1'));
  renew(unpacked, to.declaration, declaration, UNPACKED_MAX);
  return { ...to, declaration };
};
