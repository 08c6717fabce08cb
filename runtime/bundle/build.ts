/**
 * Builds the bundle: our modules and their npm dependencies, in a few files that a thread loads in a tenth of the time. Every module
 * that is loaded by name (a thread, an actor, a command, a pool task) is an entry. Modules that several entries import go into shared
 * files, so a thread loads each module once.
 */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import path from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { type OutputChunk, type Plugin, rolldown } from 'rolldown';
import { entryFile } from '../own-modules.ts';
import { chunkGroups, wholeZodFor } from './chunks.ts';
import { noticesOf } from './notices.ts';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const FOLDERS = ['proto', 'native', 'supervisors', 'runtime', 'actors'];
/** The modules of an actor's folder that are loaded by name. */
const PARTS = ['actor', 'config', 'check', 'cli', 'summaries'];
/** The entries of the standalone actor runtime: its public module and the modules that its threads load. */
const LIBRARY = [
  'runtime/library.ts',
  'runtime/mailbox/courier.ts',
  'runtime/remote/program.ts',
  'runtime/thread/worker.ts',
  'runtime/thread/rehearsal.ts',
];
const ENTRIES = ['runtime/main.ts', ...LIBRARY];
/** Matches modules that run as a pool task or as a child process. */
const TASK = /-(?:task|process)\.ts$/;

/** These packages are not bundled because they load files from their own folder: native code, WebAssembly or worker scripts. */
const WITH_FILES = ['koffi', 'onnxruntime-node', '@electric-sql/pglite', 'piscina'];
/** The published package has a CPU-only copy of onnxruntime next to the bundle (packing.ts). */
const OWN_COPY = { 'onnxruntime-node': './onnxruntime-node/dist/index.js' };
/** These packages are not bundled because they are large and few nodes load them. */
const SELDOM = ['@kubernetes/client-node', '@redis/client', 'kafkajs'];

const isOf = (names: readonly string[], specifier: string): boolean =>
  names.some((name) => specifier === name || specifier.startsWith(`${name}/`));

const entriesOf = (): readonly string[] => {
  const actors = readdirSync(path.join(ROOT, 'actors')).flatMap((name) =>
    PARTS.map((part) => `actors/${name}/${part}.ts`),
  );
  const tasks = FOLDERS.flatMap((folder) =>
    readdirSync(path.join(ROOT, folder), { recursive: true, encoding: 'utf8' })
      .filter((file) => TASK.test(file))
      .map((file) => path.join(folder, file)),
  );
  return [...ENTRIES, ...actors, ...tasks].filter((file) => existsSync(path.join(ROOT, file)));
};

/** A hash of the sources that does not depend on where or when they are bundled. */
const buildOf = (): string => {
  const hash = createHash('sha256');
  for (const folder of FOLDERS) {
    const files = readdirSync(path.join(ROOT, folder), { recursive: true, encoding: 'utf8' });
    for (const file of files.filter((name) => /\.[jt]s$/.test(name)).sort()) {
      hash.update(`${file}\0`).update(readFileSync(path.join(ROOT, folder, file)));
    }
  }
  return hash.digest('hex').slice(0, 16);
};

/** A module's named exports, and the modules that it re-exports with `export *`. */
type Exports = { readonly names: readonly string[]; readonly from: readonly string[] };
const EXPORT_ALL = /^export \* from ['"]([^'"]+)['"]/gm;

const inRoot = (id: string): string => path.relative(ROOT, id);

/** Matches uses of `import.meta.url`. A URL of one of our files names a thread, process or task, which is a bundle entry. */
const PLACE = /new URL\('([^']+\.ts)', import\.meta\.url\)|import\.meta\.url/g;

/**
 * Returns an expression for the URL of a module's source. A package can be installed anywhere, so its URLs are relative to the bundle
 * in `dist`. The bundle of a checkout may be reached through symbolic links, so its URLs are absolute.
 */
const placeOf = (id: string, isPackage: boolean): string =>
  isPackage
    ? `new URL('../${inRoot(id)}', import.meta.url).href`
    : JSON.stringify(pathToFileURL(id).href);

/**
 * Makes our bundled modules resolve files relative to their source, and records their exports in a registry. An external module that
 * imports one of our source files then gets the bundled instance (own-modules.ts).
 */
const ours = (isPackage: boolean, exported: Map<string, Exports>): Plugin => ({
  name: 'ours',
  transform: {
    filter: { id: new RegExp(`^${RegExp.escape(ROOT)}(?!node_modules/).*(?<!\\.d)\\.ts$`) },
    handler: (code, id) => {
      const found = code.replace(PLACE, (_, named?: string) =>
        named === undefined
          ? placeOf(id, isPackage)
          : `new URL('./${entryFile(inRoot(path.resolve(path.dirname(id), named)))}', import.meta.url)`,
      );
      const itself = JSON.stringify(`./${path.basename(id)}`);
      const name = JSON.stringify(inRoot(id));
      return {
        code: `${found}
import * as exports$ from ${itself};
(globalThis[Symbol.for('cybermesh.modules')] ??= new Map()).set(${name}, exports$);`,
        map: null,
      };
    },
  },
  moduleParsed: ({ id, exports, code }) => {
    const from = [...(code ?? '').matchAll(EXPORT_ALL)].map((match) => match[1]!);
    exported.set(id, { names: exports.filter((name) => name !== '*'), from });
  },
});

/** All names that a module exports, including those re-exported with `export *`. */
const namesOf = (id: string, exported: ReadonlyMap<string, Exports>): readonly string[] => {
  const { names = [], from = [] } = exported.get(id) ?? {};
  const others = from.flatMap((specifier) => {
    const other = specifier.startsWith('#')
      ? path.join(ROOT, specifier.slice(1))
      : path.resolve(path.dirname(id), specifier);
    if (!exported.has(other))
      throw new Error(`${inRoot(id)}: export * from ${specifier}, not ours`);
    return namesOf(other, exported).filter((name) => name !== 'default');
  });
  return [...new Set([...names, ...others])];
};

const IMPORT = /^import (?:([\w$]+)(?:, )?)?(?:\{([^}]*)\} )?\s*from "([^"]+)";$/gm;

/**
 * Importing a built-in module evaluates all its lazy exports: `node:http` loads a WebSocket client, and `node:fs` loads the readline
 * history. This plugin uses `process.getBuiltinModule` instead, which loads only the exports that are used.
 */
const builtins: Plugin = {
  name: 'builtins',
  renderChunk: (code) => ({
    code: code.replace(IMPORT, (given, whole?: string, parts?: string, name = '') => {
      if (!isBuiltin(name)) return given;
      const module = `process.getBuiltinModule(${JSON.stringify(name)})`;
      const taken = parts && `{${parts.replace(/ as /g, ': ')}} = ${module}`;
      return `const ${[whole && `${whole} = ${module}`, taken].filter(Boolean).join(', ')};`;
    }),
    map: null,
  }),
};

/** The path of a source relative to the package's `dist`, regardless of the folder in which the bundle was built. */
const sourceInPackage = (source: string, map: string): string =>
  `../${inRoot(path.resolve(path.dirname(map), source))}`;

/** The target of a bundle: this checkout, the full package, or the package with only the actor runtime. */
export type Purpose = 'checkout' | 'package' | 'library';

/** Writes the bundle into `folder`, which should contain nothing else. */
export const build = async (folder: string, purpose: Purpose): Promise<void> => {
  const isPackage = purpose !== 'checkout';
  const entries = purpose === 'library' ? LIBRARY : entriesOf();
  const exported = new Map<string, Exports>();
  const bundle = await rolldown({
    cwd: ROOT,
    platform: 'node',
    input: Object.fromEntries(entries.map((entry) => [entryFile(entry), path.join(ROOT, entry)])),
    external: (specifier) => isOf([...WITH_FILES, ...SELDOM], specifier),
    // Under Node, rxjs resolves to its CommonJS build, which cannot be tree-shaken.
    resolve: { alias: { rxjs: path.join(ROOT, 'node_modules/rxjs/dist/esm/index.js') } },
    transform: {
      define: {
        CYBERMESH_BUNDLE: `{ entries: ${JSON.stringify(entries)}, build: '${buildOf()}', url: import.meta.url }`,
      },
    },
    plugins: [
      ours(isPackage, exported),
      builtins,
      wholeZodFor(path.join(ROOT, 'runtime/library.ts')),
    ],
    logLevel: 'warn',
  });
  const { output } = await bundle.write({
    dir: folder,
    format: 'esm',
    ...(isPackage ? { paths: OWN_COPY } : {}),
    codeSplitting: { groups: chunkGroups(ROOT) },
    sourcemap: true,
    sourcemapExcludeSources: true,
    ...(isPackage ? { sourcemapPathTransform: sourceInPackage } : {}),
    // Whitespace is removed because each thread keeps the source text in memory. Names are not mangled. The library keeps its
    // whitespace, because Node prints the failing line when a user's program throws.
    minify: {
      ...{ compress: false, mangle: false },
      // One character beyond Latin-1 makes V8 keep the whole file in two bytes a character.
      codegen: { removeWhitespace: purpose !== 'library', asciiOnly: true },
    },
    entryFileNames: '[name]',
    chunkFileNames: '[name]-[hash].mjs',
  });
  const chunks = output.filter((one): one is OutputChunk => one.type === 'chunk');
  const contents = chunks.flatMap(({ fileName, moduleIds }) =>
    moduleIds
      .filter((id) => id.startsWith(ROOT) && !id.includes('/node_modules/'))
      .map(
        (id) =>
          `${JSON.stringify(inRoot(id))}:${JSON.stringify([fileName, namesOf(id, exported)])}`,
      ),
  );
  // Each source gets its own line, because a thread looks up only a few of them (own-modules.ts).
  writeFileSync(path.join(folder, 'contents.json'), `{\n${contents.join(',\n')}\n}`);
  if (!isPackage) return;
  const notices = noticesOf(chunks.flatMap(({ moduleIds }) => moduleIds));
  writeFileSync(path.join(folder, 'third-party-licences.txt'), notices);
};
