/** Refuses the ways of sending that the types forbid, for programs that no compiler checks. */
import type { Address } from '../actor.ts';

/** Throws a TypeError unless the value is an address. */
export const checkAddress = (to: Address): void => {
  if (to?.declaration !== undefined) return;
  if (typeof to !== 'object' || to === null) throw new TypeError(`${String(to)} is not an address`);
  throw new TypeError(
    'ok' in to
      ? 'the result of a start is not an address: check its `ok` and use its `value`'
      : 'this object is not an address: use what `address` or `start` returns',
  );
};
