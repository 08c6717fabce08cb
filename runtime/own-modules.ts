/**
 * Resolves this package's own modules for threads and commands. They import each other by full file name (`./x.ts`, `#runtime/x.ts`),
 * so the URL can be computed from the text. Node's resolver checks the disk for links and package.json files, which takes 0.1 ms or
 * more per module. It still resolves all other modules.
 *
 * The process runs the bundle if it has been built (bundle/build.ts), and otherwise the sources. Modules are always named by their
 * source files. An external module that imports one of ours gets the bundled version, because two copies of a module would not share
 * state.
 */
import { registerHooks } from 'node:module';

const ROOT = new URL('../', import.meta.url).href;
const NOT_OURS = '/node_modules/';
/** The specifiers under which programs import `runtime/library.ts`, depending on the package that they have installed. */
const LIBRARY = ['cybermesh/runtime', 'cybermesh-runtime'];
/** The URL scheme of generated modules that re-export from the bundle. */
const HANDED = 'cybermesh:';

/**
 * Defined by the bundler: the sources that are entry points of the bundle, an identifier for the state of all sources, and the URL of
 * a file of the bundle.
 */
declare const CYBERMESH_BUNDLE: {
  readonly entries: readonly string[];
  readonly build: string;
  readonly url: string;
};
const BUNDLE = typeof CYBERMESH_BUNDLE === 'undefined' ? undefined : CYBERMESH_BUNDLE;
const ENTRIES = BUNDLE && new Set(BUNDLE.entries);
export const isBundled = ENTRIES !== undefined;
/** The entry points of the bundle. A published package has no source files in which to find them. */
export const bundledEntries: readonly string[] = [...(ENTRIES ?? [])];
/** The folder of the running file. `import.meta.url` is not enough, because it names the source even in a bundle. */
export const HERE = new URL('./', BUNDLE?.url ?? import.meta.url).href;

export type Found = { readonly url: string; readonly format: 'module-typescript' | 'module' };

/** The name of the bundle file for an entry point. */
export const entryFile = (source: string): string =>
  `${source.replaceAll('/', '.').replace(/\.ts$/, '')}.mjs`;

/** What to import for a module that is named by its source. */
export const importable = (module: URL | string): string => {
  const url = String(module);
  const source = url.startsWith(ROOT) ? url.slice(ROOT.length) : '';
  return ENTRIES?.has(source) ? HERE + entryFile(source) : url;
};

/**
 * An identifier for the code of these modules, which changes when any of our sources does. Undefined if a module is outside the
 * bundle, because changes to it cannot be detected.
 */
export const buildOf = (modules: readonly string[]): string | undefined =>
  modules.every((module) => importable(module) !== module) ? BUNDLE?.build : undefined;

/** Returns undefined if Node has to resolve the specifier. `root` is the URL of the package, with a trailing slash. */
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

/** Called only when an external module imports one of ours, so most threads neither read the list nor load `node:fs`. */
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

/** Undefined for a source outside the bundle. Only one line is parsed, because parsing all would take longer than the import. */
const contentOf = (source: string): Content | undefined => {
  contents ??= readContents();
  const key = `\n${JSON.stringify(source)}:`;
  const at = contents.indexOf(key);
  if (at < 0) return undefined;
  const from = at + key.length;
  const line = contents.slice(from, contents.indexOf('\n', from));
  return JSON.parse(line.replace(/,$/, '')) as Content;
};

/** Generates a module that re-exports a bundled source. Each bundled module registers its exports in a global map. */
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

/** Resolves imports between the bundle's files, which are all in one folder, and imports of them from outside. */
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

/** Installs the resolver for this thread's later imports. Only the first call has an effect. */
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
