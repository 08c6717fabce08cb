/** Finds actors by name and loads their settings schemas and checks, without starting anything. */
import { existsSync, readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { z } from 'zod';
import { err, ok, type Result } from '#proto/result.ts';
import { bundledEntries, importable } from '../own-modules.ts';
import { didYouMean } from './nearest.ts';
import type { Shape } from './shape.ts';
import type { TopologyCheck, TopologyNote, TopologyWarn } from './view.ts';

/** The folder of the actors of this package. */
export const ACTORS_ROOT = new URL('../../actors/', import.meta.url);

export type KnownActor = {
  readonly name: string;
  /** The module whose default export is the actor. */
  readonly module: URL;
  readonly schema: z.ZodType;
  readonly shape: Shape;
  readonly check?: TopologyCheck;
  readonly warn?: TopologyWarn;
  readonly note?: TopologyNote;
};

/** Actors of other packages may be compiled. */
const ENDINGS = ['.ts', '.js'];

/** Also looks in the bundle, because a published package has our actors' modules only there. */
const isThere = (file: URL): boolean =>
  importable(file) !== file.href || existsSync(fileURLToPath(file));

/**
 * The module `actors/<actor>/<part>.ts`, if it exists. Undefined for text that cannot be a name.
 */
export const partOf = (root: URL, actor: string, part: string): URL | undefined => {
  if (!/^[a-z][a-z0-9-]*$/.test(actor)) return undefined;
  return ENDINGS.map((ending) => new URL(`${actor}/${part}${ending}`, root)).find(isThere);
};

/** Names of the folders under `actors/`. */
export const actorFolders = (root: URL): string[] => {
  const own = bundledEntries.flatMap((file) => /^actors\/([^/]+)/.exec(file)?.[1] ?? []);
  if (own.length > 0 && root.href === ACTORS_ROOT.href) return [...new Set(own)].sort();
  return existsSync(fileURLToPath(root)) ? readdirSync(fileURLToPath(root)).sort() : [];
};

/** Names of the folders that hold an actor. */
export const actorNames = (root: URL): string[] =>
  actorFolders(root).filter((name) => partOf(root, name, 'actor') !== undefined);

const isSchema = (value: unknown): value is z.ZodType =>
  typeof value === 'object' && value !== null && 'safeParse' in value;

/** Loads what the topology needs of an actor. The error is a sentence. */
export const loadActor = async (root: URL, name: string): Promise<Result<KnownActor, string>> => {
  const module = partOf(root, name, 'actor');
  if (module === undefined)
    return err(`unknown actor ${name}${didYouMean(name, actorNames(root))}`);
  try {
    const { shapeOf } = await import('./shape.ts'); // Loaded lazily, because many commands need only the actors' names.
    const own = partOf(root, name, 'config');
    const loaded = (await import(importable(own ?? module))) as {
      readonly config?: unknown;
      readonly default?: { readonly config?: unknown };
    };
    const schema = own === undefined ? loaded.default?.config : loaded.config;
    if (!isSchema(schema)) return err(`the actor ${name} exports no configuration schema`);
    const checkFile = partOf(root, name, 'check');
    const checks = (checkFile && (await import(importable(checkFile)))) as
      | Pick<KnownActor, 'check' | 'warn' | 'note'>
      | undefined;
    return ok({
      name,
      module,
      schema,
      get shape() {
        return shapeOf(schema);
      },
      ...(checks?.check === undefined ? {} : { check: checks.check }),
      ...(checks?.warn === undefined ? {} : { warn: checks.warn }),
      ...(checks?.note === undefined ? {} : { note: checks.note }),
    });
  } catch (fault) {
    return err(`the actor ${name} cannot be loaded: ${(fault as Error).message}`);
  }
};
