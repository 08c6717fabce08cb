/**
 * Loads modules from the bundle, as nodes do. V8 reloads an imported binding at each use, so code spread over many files runs
 * slower unbundled: by 10 % or more if it does little besides counting.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { Worker } from 'node:worker_threads';
import { transformSync } from 'rolldown/utils';
import { bundleFolder } from '#runtime/bundle/folder.js';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const MAKE = fileURLToPath(new URL('../../runtime/bundle/make.ts', import.meta.url));

/** Maps each source path to the bundle file that contains it and to its exports. */
type Contents = { readonly [source: string]: readonly [file: string, exported: readonly string[]] };
/** Each bundled module registers itself in this map when it is loaded. */
type Modules = ReadonlyMap<string, unknown>;
const MODULES = Symbol.for('cybermesh.modules');

/** By source, the URL of the bundle file that contains it. */
export type Locations = { readonly [source: string]: string };

const made = (): Locations => {
  execFileSync(process.execPath, [MAKE]);
  const folder = bundleFolder(ROOT);
  const contents: Contents = JSON.parse(readFileSync(`${folder}contents.json`, 'utf8'));
  return Object.fromEntries(
    Object.entries(contents).map(([source, [file]]) => [source, pathToFileURL(folder + file).href]),
  );
};
let locations: Locations | undefined;

/** `asNodesRun<typeof import('#actors/features/core.ts')>('actors/features/core.ts')` */
export const asNodesRun = async <T>(source: string): Promise<T> => {
  locations ??= made();
  const file = locations[source];
  if (file === undefined) throw new Error(`${source} is not in the bundle`);
  await import(file);
  const modules = (globalThis as { readonly [MODULES]?: Modules })[MODULES];
  return modules?.get(source) as T;
};

/**
 * Runs a module on a thread that loads no TypeScript, like those of a node, and gives it the `Locations`. Node's type stripper detaches
 * an array buffer, after which V8 checks each access to a typed array on that thread.
 */
export const threadAsNodesRun = (file: string): Worker => {
  locations ??= made();
  const { code } = transformSync(file, readFileSync(file, 'utf8'));
  const url = new URL(`data:text/javascript,${encodeURIComponent(code)}`);
  return new Worker(url, { workerData: locations });
};
