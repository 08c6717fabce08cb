/**
 * Loads modules from the bundle, as nodes do. V8 reloads an imported binding at each use, so code spread over many files runs
 * slower unbundled: by 10 % or more if it does little besides counting.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { bundleFolder } from '#runtime/bundle/folder.js';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const MAKE = fileURLToPath(new URL('../../runtime/bundle/make.ts', import.meta.url));

/** Maps each source path to the bundle file that contains it and to its exports. */
type Contents = { readonly [source: string]: readonly [file: string, exported: readonly string[]] };
/** Each bundled module registers itself in this map when it is loaded. */
type Modules = ReadonlyMap<string, unknown>;
const MODULES = Symbol.for('cybermesh.modules');

const made = (): { readonly folder: string; readonly contents: Contents } => {
  execFileSync(process.execPath, [MAKE]);
  const folder = bundleFolder(ROOT);
  return { folder, contents: JSON.parse(readFileSync(`${folder}contents.json`, 'utf8')) };
};
let bundle: ReturnType<typeof made> | undefined;

/** `asNodesRun<typeof import('#actors/features/core.ts')>('actors/features/core.ts')` */
export const asNodesRun = async <T>(source: string): Promise<T> => {
  bundle ??= made();
  const [file] = bundle.contents[source] ?? [];
  if (file === undefined) throw new Error(`${source} is not in the bundle`);
  await import(pathToFileURL(bundle.folder + file).href);
  const modules = (globalThis as { readonly [MODULES]?: Modules })[MODULES];
  return modules?.get(source) as T;
};
