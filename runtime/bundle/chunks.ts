/**
 * Decides which modules share a file of the bundle. Left alone, the bundler makes a file for each set of entries that have
 * modules in common, so a thread loads sixty small files, and Node takes longer to find and link each than to run it.
 */
import { readFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import path from 'node:path';
import type { ChunkingContext, CodeSplittingGroup, Plugin } from 'rolldown';

/** These modules run before the compile cache is enabled. They are compiled at every start, so the list must stay short. */
const BOOT = ['runtime/own-modules.ts', 'runtime/bundle/stacks.ts'];
/** Every thread loads these, with all that they import. */
const THREAD = ['runtime/thread/residence.ts', 'runtime/control/endpoint.ts', 'runtime/actor.ts'];
const FORMAT = /^(?:proto\/|actors\/\w+\/protocol\.ts$)/;
/** A format goes into the shared chunk when at least this many entries import it. */
const COMMON_FROM = 6;

const needsPackage = (id: string, context: ChunkingContext): boolean =>
  isBuiltin(id) ||
  id.includes('/node_modules/') ||
  (context.getModuleInfo(id)?.importedIds ?? []).some(
    (other) => other !== id && needsPackage(other, context),
  );

/** A module and its imports go into the first group that matches it. */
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

/** The files of zod that only re-export other files. */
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
