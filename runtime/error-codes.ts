/**
 * A structured clone drops the `code` of an error, but keeps the identity of the objects within one message. So the codes travel to
 * another thread beside their errors.
 */
export type ErrorCodes = ReadonlyMap<Error, string | number>;

const CHAIN_MAX = 8;

/** Returns undefined if the error has no code, or one that is neither a text nor a number. */
export const plainCode = (
  error: Error & { readonly code?: unknown },
): string | number | undefined => {
  try {
    const { code } = error;
    return typeof code === 'string' || typeof code === 'number' ? code : undefined;
  } catch {
    return undefined; // A getter has thrown, which must not hide the error itself.
  }
};

/** The codes of the errors among the values, and of those causes that a clone keeps. */
export const codesOf = (values: readonly unknown[]): ErrorCodes => {
  const codes = new Map<Error, string | number>();
  for (let value of values) {
    for (let k = 0; k < CHAIN_MAX && value instanceof Error; k++) {
      const code = plainCode(value);
      if (code !== undefined) codes.set(value, code);
      value = Object.getOwnPropertyDescriptor(value, 'cause')?.value;
    }
  }
  return codes;
};

/** A DOMException has kept its code, which cannot be set. */
export const restoreCodes = (codes: ErrorCodes | undefined): void => {
  for (const [error, code] of codes ?? []) Reflect.set(error, 'code', code);
};
