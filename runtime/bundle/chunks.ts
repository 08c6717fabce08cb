/**
 * Decides which modules share a file of the bundle. Left alone, the bundler makes a file for each set of entries that have
 * modules in common, so a thread loads sixty small files, and Node takes longer to find and link each than to run it.
 */
import { readFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import path from 'node:path';
import type { ChunkingContext, CodeSplittingGroup, Plugin } from 'rolldown';

/** What runs before the cache of compiled code is switched on. It is compiled at every start, so it stays small. */
const BOOT = ['runtime/own-modules.ts', 'runtime/bundle/stacks.ts'];
/** Every thread loads these, with all that they import. */
const THREAD = ['runtime/thread/residence.ts', 'runtime/control/endpoint.ts', 'runtime/actor.ts'];
const FORMAT = /^(?:proto\/|actors\/\w+\/protocol\.ts$)/;
/** A format is common when so many entries need it. */
const COMMON_FROM = 6;

const needsPackage = (id: string, context: ChunkingContext): boolean =>
  isBuiltin(id) ||
  id.includes('/node_modules/') ||
  (context.getModuleInfo(id)?.importedIds ?? []).some(
    (other) => other !== id && needsPackage(other, context),
  );

/** The first group that takes a module gets it, together with what that imports. */
export const chunkGroups = (root: string): CodeSplittingGroup[] => {
  const sourceOf = (id: string): string => path.relative(root, id);
  return [
    { name: 'boot', test: (id) => BOOT.includes(sourceOf(id)) },
    { name: 'thread', test: (id) => THREAD.includes(sourceOf(id)) },
    {
      debugName: 'formats',
      name: (id, context) => (needsPackage(id, context) ? null : 'formats'),
      test: (id) => FORMAT.test(sourceOf(id)),
      minShareCount: COMMON_FROM,
    },
  ];
};

/** The files of zod that only gather what others export. */
const ZOD_INDEX = /\/zod\/(?:index|v4\/classic\/external|v4\/core\/index)\.js$/;
const WHOLE = '?whole';

/**
 * The library hands all of zod to its users, with messages in dozens of languages. It gets copies of zod's index files for that, so
 * that our own actors load only what they use. Both reach the same modules behind the index files.
 */
export const wholeZodFor = (library: string): Plugin => ({
  name: 'whole-zod',
  resolveId: {
    filter: { id: /^zod$|\/(?:classic\/external|core\/index)\.js$/ },
    async handler(specifier, importer = '') {
      if (importer !== library && !importer.endsWith(WHOLE)) return null;
      const found = await this.resolve(specifier, importer.replace(WHOLE, ''));
      return found !== null && ZOD_INDEX.test(found.id) ? found.id + WHOLE : found;
    },
  },
  load: {
    filter: { id: /\?whole$/ },
    handler: (id) => readFileSync(id.replace(WHOLE, ''), 'utf8'),
  },
});
