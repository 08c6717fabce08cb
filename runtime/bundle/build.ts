/**
 * Makes the bundle: our modules and the JavaScript that they import from npm, in a few files that a thread reads in a tenth
 * of the time. Each thing that is loaded by its name (a thread, an actor, a command, a task of the pool) is an entry, and what
 * several of them import is a file of its own, so a thread has each module once.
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
/** What an actor's folder may hold that is loaded by its name. */
const PARTS = ['actor', 'config', 'check', 'cli', 'summaries'];
/** The actor runtime by itself: what programs import, and its threads. */
const LIBRARY = [
  'runtime/library.ts',
  'runtime/remote/program.ts',
  'runtime/thread/worker.ts',
  'runtime/thread/rehearsal.ts',
];
const ENTRIES = ['runtime/main.ts', ...LIBRARY];
/** Run by the pool, or as a process. */
const TASK = /-(?:task|process)\.ts$/;

/** They find files of their own beside them: machine code, WebAssembly, the program of a thread. */
const WITH_FILES = ['koffi', 'onnxruntime-node', '@electric-sql/pglite', 'piscina'];
/** In a package its part for processors lies beside the bundle (packing.ts). */
const OWN_COPY = { 'onnxruntime-node': './onnxruntime-node/dist/index.js' };
/** Large, and loaded by few nodes. */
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

/** Says what the sources are, wherever and whenever they are bundled. */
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

/** What a source exports: by name, and all that other sources do. */
type Exports = { readonly names: readonly string[]; readonly from: readonly string[] };
const EXPORT_ALL = /^export \* from ['"]([^'"]+)['"]/gm;

const inRoot = (id: string): string => path.relative(ROOT, id);

/** Where a module is; with a file of ours it is a thread, a process or a task, which is an entry of the bundle. */
const PLACE = /new URL\('([^']+\.ts)', import\.meta\.url\)|import\.meta\.url/g;

/**
 * Where the source of a module is, or would be in a package, which is wherever it has been installed. Its bundle is in `dist`;
 * that of a checkout may be reached by links, so it names the checkout.
 */
const placeOf = (id: string, isPackage: boolean): string =>
  isPackage
    ? `new URL('../${inRoot(id)}', import.meta.url).href`
    : JSON.stringify(pathToFileURL(id).href);

/**
 * Our modules go on to find files of theirs from where their source is, and say in a register what they export: a module from
 * elsewhere that imports one of them by its source gets what the bundle has (own-modules.ts).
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

/** All names that a source exports, those that it hands on with `export *` among them. */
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
 * To import a module of Node's makes it read everything that it exports, and so load what that stands for: with `node:http` a
 * client for WebSockets, with `node:fs` a command line's history. Asked for by its name it gives what is wanted.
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

/** A source as seen from `dist` of a package, in whichever folder that was made. */
const sourceInPackage = (source: string, map: string): string =>
  `../${inRoot(path.resolve(path.dirname(map), source))}`;

/** For whom a bundle is: this checkout, the package, or the package that has the actor runtime only. */
export type Purpose = 'checkout' | 'package' | 'library';

/** Writes it into a folder of its own. */
export const build = async (folder: string, purpose: Purpose): Promise<void> => {
  const isPackage = purpose !== 'checkout';
  const entries = purpose === 'library' ? LIBRARY : entriesOf();
  const exported = new Map<string, Exports>();
  const bundle = await rolldown({
    cwd: ROOT,
    platform: 'node',
    input: Object.fromEntries(entries.map((entry) => [entryFile(entry), path.join(ROOT, entry)])),
    external: (specifier) => isOf([...WITH_FILES, ...SELDOM], specifier),
    // Node is offered rxjs only as CommonJS, of which nothing unused can be left out.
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
    // Each thread keeps the text of what it runs. Names stay as they are. Under an error in a program of somebody else Node
    // prints a line of it, which should be one that can be read.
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
  // A line for each source: a thread asks for a few of them (own-modules.ts).
  writeFileSync(path.join(folder, 'contents.json'), `{\n${contents.join(',\n')}\n}`);
  if (!isPackage) return;
  const notices = noticesOf(chunks.flatMap(({ moduleIds }) => moduleIds));
  writeFileSync(path.join(folder, 'third-party-licences.txt'), notices);
};
