/** Finds the transitive imports of modules. All are loaded once on one thread, and the import graph shows what each one pulls in. */
import { Worker } from 'node:worker_threads';

const PROGRAM = `
import { registerHooks } from 'node:module';
import { parentPort, workerData } from 'node:worker_threads';
const imports = [];
registerHooks({
  resolve: (specifier, context, next) => {
    const found = next(specifier, context);
    imports.push([context.parentURL, found.url]);
    return found;
  },
});
for (const module of workerData) await import(module);
parentPort.postMessage(imports);
`;

type Imports = readonly (readonly [importer: string, imported: string])[];

const importsWith = async (modules: readonly URL[]): Promise<Imports> => {
  const program = new URL(`data:text/javascript,${encodeURIComponent(PROGRAM)}`);
  const worker = new Worker(program, { workerData: modules.map((one) => one.href) });
  try {
    return await new Promise<Imports>((resolve, reject) => {
      worker.once('message', resolve).once('error', reject);
    });
  } finally {
    await worker.terminate();
  }
};

const packageOf = (url: string): string | undefined =>
  /\/node_modules\/((?:@[^/]+\/)?[^/]+)\//.exec(url)?.[1];

export type Loaded = {
  /** The sorted names of the packages that these modules load. */
  readonly packagesOf: (modules: readonly URL[]) => readonly string[];
  /** The sorted names of the Node built-ins that these modules load. */
  readonly builtinsOf: (modules: readonly URL[]) => readonly string[];
};

/** `modules` must include every module that will be queried. */
export const loadedWith = async (modules: readonly URL[]): Promise<Loaded> => {
  const importedBy = new Map<string, Set<string>>();
  for (const [importer, imported] of await importsWith(modules)) {
    importedBy.set(importer, (importedBy.get(importer) ?? new Set()).add(imported));
  }
  const urlsOf = (of: readonly URL[]): readonly string[] => {
    const found = new Set(of.map((one) => one.href));
    // Iterating over a Set also visits entries that are added along the way.
    for (const url of found) for (const one of importedBy.get(url) ?? []) found.add(one);
    return [...found];
  };
  return {
    packagesOf: (of) => [...new Set(urlsOf(of).flatMap((url) => packageOf(url) ?? []))].toSorted(),
    builtinsOf: (of) =>
      urlsOf(of)
        .filter((url) => url.startsWith('node:'))
        .toSorted(),
  };
};
