/** What many answers are made of. Times are Unix milliseconds; hashes, keys and ids are lower-case hex. */
import { z } from 'zod';

export const timeMs = z.number().describe('Unix time in milliseconds');
export const hash = z.string().describe('Lower-case hexadecimal');
export const height = z.int().min(0).describe('A block height');
export const count = z.int().min(0);
/** Any JSON value, passed on unchanged. */
export const anyJson = z.unknown().refine((value) => value !== undefined);
export const jsonObject = z.record(z.string(), z.unknown());
export const next = z
  .string()
  .nullable()
  .describe('The path of the next page; null on the last page');

export const cborFields = {
  encoding: z.literal('cbor'),
  base64: z.string().describe('Base64 with padding (RFC 4648)'),
};
export const cbor = z
  .strictObject(cborFields)
  .meta({ id: 'Cbor', description: 'Canonical CBOR, encoded as Base64' });

/**
 * The deeply read-only type of a response, for both the server and clients. It is kept simple, because every type check expands it.
 */
export type Shown<T> = T extends readonly (infer E)[]
  ? readonly Shown<E>[]
  : T extends object
    ? { readonly [K in keyof T]: Shown<T[K]> }
    : T;

/**
 * The minimal part of a schema that carries its types. Comparing a schema with the whole of `z.ZodType` would add thousands of types
 * to every type check.
 */
export type Typed = { readonly _zod: { readonly output: unknown; readonly input: unknown } };
export type OutputOf<S extends Typed> = Shown<S['_zod']['output']>;

/** The part of a schema with output `T` that validation needs. */
export type Checking<T> = {
  readonly shape: { readonly [field: string]: unknown };
  readonly safeParse: (
    value: unknown,
  ) =>
    | { readonly success: true; readonly data: T }
    | { readonly success: false; readonly error: z.ZodError };
};
