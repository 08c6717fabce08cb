/**
 * Where a thread or a command finds our own modules. They name each other by whole files, `./x.ts` or `#runtime/x.ts`, so
 * the URL is a matter of text. Node's way asks the disk for links and package.json files, a tenth of a millisecond a module
 * and more, and it remains the way to whatever is not ours.
 *
 * What runs is the bundle of the sources, where it has been made (bundle/build.ts), or the sources themselves. Everybody
 * names modules by their sources: a module from elsewhere that imports one of ours gets what the bundle has of it, since
 * two copies of a module would not know of each other.
 */
import { registerHooks } from 'node:module';

const ROOT = new URL('../', import.meta.url).href;
const NOT_OURS = '/node_modules/';
/** What others call `runtime/library.ts`, by the package that they have. */
const LIBRARY = ['cybermesh/runtime', 'cybermesh-runtime'];
/** Scheme of the modules that hand on what the bundle exports. */
const HANDED = 'cybermesh:';

/**
 * Written into a bundle by who makes it: the sources that have a file of their own there, a name for the state of all sources,
 * and the URL of a file of the bundle.
 */
declare const CYBERMESH_BUNDLE: {
  readonly entries: readonly string[];
  readonly build: string;
  readonly url: string;
};
const BUNDLE = typeof CYBERMESH_BUNDLE === 'undefined' ? undefined : CYBERMESH_BUNDLE;
const ENTRIES = BUNDLE && new Set(BUNDLE.entries);
export const isBundled = ENTRIES !== undefined;
/** In a published package there is no source beside the bundle. */
export const bundledEntries: readonly string[] = [...(ENTRIES ?? [])];
/** The folder of the file that runs: `import.meta.url` is that of the source in a bundle, too. */
export const HERE = new URL('./', BUNDLE?.url ?? import.meta.url).href;

export type Found = { readonly url: string; readonly format: 'module-typescript' | 'module' };

/** Name of the file of the bundle for a source that is an entry of it. */
export const entryFile = (source: string): string =>
  `${source.replaceAll('/', '.').replace(/\.ts$/, '')}.mjs`;

/** What to import for a module that is named by its source. */
export const importable = (module: URL | string): string => {
  const url = String(module);
  const source = url.startsWith(ROOT) ? url.slice(ROOT.length) : '';
  return ENTRIES?.has(source) ? HERE + entryFile(source) : url;
};

/**
 * A name for the code of these modules, another one when any of our sources has changed. Undefined where one of them is not in the
 * bundle: nobody knows when that changes.
 */
export const buildOf = (modules: readonly string[]): string | undefined =>
  modules.every((module) => importable(module) !== module) ? BUNDLE?.build : undefined;

/** Undefined: ask Node. `root` is the URL of the package, a slash at its end. */
export const ownModule = (
  specifier: string,
  parent: string | undefined,
  root = ROOT,
): Found | undefined => {
  const isTyped = specifier.endsWith('.ts');
  if (!isTyped && !specifier.endsWith('.js')) return undefined;
  if (!parent?.startsWith(root) || parent.includes(NOT_OURS, root.length - 1)) return undefined;
  const format = isTyped ? 'module-typescript' : 'module';
  // `imports` of package.json: each name that begins with # is the folder of that name.
  if (specifier.startsWith('#')) return { url: root + specifier.slice(1), format };
  if (!specifier.startsWith('./') && !specifier.startsWith('../')) return undefined;
  const { href: url } = new URL(specifier, parent);
  return url.startsWith(root) ? { url, format } : undefined;
};

/** The file of the bundle that has a source, and what the source exports. */
type Content = readonly [file: string, exported: readonly string[]];
/** One line for each source: `"<source>":<content>,`. */
let contents: string | undefined;

/** Only where a module from elsewhere asks: most threads never read the list, nor need a file system. */
const readContents = (): string => {
  const { readFileSync } = process.getBuiltinModule('node:fs');
  registerHooks({
    load: (url, context, next) =>
      url.startsWith(HANDED)
        ? { format: 'module', source: handingOn(url.slice(HANDED.length)), shortCircuit: true }
        : next(url, context),
  });
  return readFileSync(new URL('contents.json', HERE), 'utf8');
};

/** Undefined for what is not in the bundle. To parse the lines of all sources would take longer than to import one. */
const contentOf = (source: string): Content | undefined => {
  contents ??= readContents();
  const key = `\n${JSON.stringify(source)}:`;
  const at = contents.indexOf(key);
  if (at < 0) return undefined;
  const from = at + key.length;
  const line = contents.slice(from, contents.indexOf('\n', from));
  return JSON.parse(line.replace(/,$/, '')) as Content;
};

/** A module that exports what the bundle has of a source: each of ours has said there what it exports. */
const handingOn = (source: string): string => {
  const [file, exported] = contentOf(source)!;
  const names = exported.map((name, k) => `const _${k} = all[${JSON.stringify(name)}];`);
  const list = exported.map((name, k) => `_${k} as ${name}`);
  return `import ${JSON.stringify(HERE + file)};
const all = globalThis[Symbol.for('cybermesh.modules')].get(${JSON.stringify(source)});
${names.join('\n')}
export { ${list.join(', ')} };`;
};

type ResolvedModule = Found | { readonly url: string; readonly format: string } | undefined;

/** Among the files of the bundle, which lie in one folder, and from elsewhere to them. */
const bundledModule = (specifier: string, parent: string | undefined): ResolvedModule => {
  if (specifier.startsWith(HERE)) return { url: specifier, format: 'module' };
  if (parent?.startsWith(HERE)) {
    return specifier.startsWith('./') && specifier.endsWith('.mjs')
      ? { url: HERE + specifier.slice(2), format: 'module' }
      : undefined;
  }
  const own = ownModule(specifier, parent);
  if (own === undefined) return undefined;
  const source = own.url.slice(ROOT.length);
  return contentOf(source) === undefined ? own : { url: HANDED + source, format: 'module' };
};

let isHooked = false;

/** For what this thread imports from now on. Only the first call does anything. */
export const findOwnModules = (): void => {
  if (isHooked) return;
  isHooked = true;
  const find: (specifier: string, parent: string | undefined) => ResolvedModule = isBundled
    ? bundledModule
    : ownModule;
  const url = importable(`${ROOT}runtime/library.ts`);
  const library = { url, format: isBundled ? 'module' : 'module-typescript' };
  registerHooks({
    resolve: (specifier, { parentURL }, next) => {
      const own = LIBRARY.includes(specifier) ? library : find(specifier, parentURL);
      return own === undefined ? next(specifier) : { ...own, shortCircuit: true };
    },
  });
};
