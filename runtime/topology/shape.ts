/**
 * The keys, types and descriptions of a zod schema at any path. Used for error messages and for the
 * names of environment variables.
 */
import { z } from 'zod';

/** The part of JSON Schema that zod writes. */
export type Shape = {
  readonly $ref?: string;
  readonly $defs?: { readonly [name: string]: Shape };
  readonly type?: string | readonly string[];
  readonly properties?: { readonly [key: string]: Shape };
  readonly additionalProperties?: Shape | boolean;
  readonly items?: Shape | boolean;
  readonly prefixItems?: readonly Shape[];
  readonly anyOf?: readonly Shape[];
  readonly oneOf?: readonly Shape[];
  readonly allOf?: readonly Shape[];
  readonly description?: string;
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
};

const shapes = new WeakMap<z.ZodType, Shape>();

/**
 * The shape of the schema's input, in which fields with defaults are optional. It is computed lazily, because a start without
 * overrides or errors does not need it.
 */
export const shapeOf = (schema: z.ZodType): Shape => {
  const shape = shapes.get(schema) ?? shapeFrom(schema);
  shapes.set(schema, shape);
  return shape;
};

const shapeFrom = (schema: z.ZodType): Shape => {
  const made = z.toJSONSchema(schema, {
    io: 'input',
    unrepresentable: 'any',
    target: 'draft-2020-12',
  }) as Shape & { $schema?: string };
  const { $schema: _, ...shape } = made;
  return shape;
};

const flatten = (root: Shape, shape: Shape, depth = 0): Shape[] => {
  if (depth > 16) return [];
  const name = shape.$ref?.split('/').at(-1);
  const target = shape.$ref === '#' ? root : name === undefined ? undefined : root.$defs?.[name];
  const parts = [...(shape.anyOf ?? []), ...(shape.oneOf ?? []), ...(shape.allOf ?? [])];
  const nested = target === undefined ? parts : [target, ...parts];
  return [shape, ...nested.flatMap((part) => flatten(root, part, depth + 1))];
};

const partOf = (value: unknown, step: PropertyKey): unknown =>
  typeof value === 'object' && value !== null ? Reflect.get(value, step) : undefined;

/** Returns the union members that `value` selects by a discriminator such as `kind`, or all members if it selects none. */
const chosenBy = (value: unknown, shapes: readonly Shape[]): readonly Shape[] => {
  const isChosen = ({ properties = {} }: Shape): boolean =>
    Object.entries(properties).some(
      ([key, part]) => part.const !== undefined && part.const === partOf(value, key),
    );
  if (!shapes.some(isChosen)) return shapes;
  return shapes.filter((shape) => shape.properties === undefined || isChosen(shape));
};

/** The alternatives that are allowed at `path`. The discriminators in the user's input, `written`, narrow them down. */
const shapesAt = (
  root: Shape,
  path: readonly PropertyKey[],
  written?: unknown,
): readonly Shape[] => {
  let value = written;
  let here = chosenBy(value, flatten(root, root));
  for (const step of path) {
    const inner = here.flatMap((shape) => {
      const extra = shape.additionalProperties;
      const item = shape.items;
      const next =
        typeof step === 'number'
          ? (shape.prefixItems?.[step] ?? (typeof item === 'object' ? item : undefined))
          : (shape.properties?.[String(step)] ?? (typeof extra === 'object' ? extra : undefined));
      return next === undefined ? [] : flatten(root, next);
    });
    value = partOf(value, step);
    here = chosenBy(value, inner);
  }
  return here;
};

/** The names of the settings at `path`, without repeats. */
export const keysAt = (
  root: Shape,
  path: readonly PropertyKey[],
  written?: unknown,
): readonly string[] => [
  ...new Set(shapesAt(root, path, written).flatMap((shape) => Object.keys(shape.properties ?? {}))),
];

/** True if any key is allowed at `path`: the schema there is a map with free keys, or accepts anything. */
export const isOpenAt = (root: Shape, path: readonly PropertyKey[]): boolean =>
  shapesAt(root, path).some(
    (shape) =>
      (shape.additionalProperties !== undefined && shape.additionalProperties !== false) ||
      (Object.keys(shape).length === 0 && shape.type === undefined),
  );

/** True if only strings are allowed at `path`, so that `007` on a command line stays a string. */
export const isTextAt = (root: Shape, path: readonly PropertyKey[]): boolean => {
  const types = shapesAt(root, path).flatMap((shape) =>
    shape.type !== undefined ? [shape.type].flat() : (shape.enum ?? []).map((one) => typeof one),
  );
  return types.length > 0 && types.every((type) => type === 'string');
};

export const descriptionAt = (
  root: Shape,
  path: readonly PropertyKey[],
  written: unknown,
): string | undefined =>
  shapesAt(root, path, written).find((shape) => shape.description !== undefined)?.description;

/** The constants that are allowed at `path`: enum values, or the discriminators of a union. */
export const constantsAt = (root: Shape, path: readonly PropertyKey[]): readonly string[] => [
  ...new Set(
    shapesAt(root, path).flatMap((shape) => [
      ...(shape.enum ?? []).map(String),
      ...(shape.const === undefined ? [] : [String(shape.const)]),
    ]),
  ),
];
