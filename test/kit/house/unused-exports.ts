/** Finds exports that nothing uses. The linter takes every export as used, so dead code stays behind one. */
import { resolveImport, type Source } from './rules.ts';
import { importsOf } from './source-scan.ts';

const DECLARED = /^export (?:const|class|type|(?:async )?function\*?) (\w+)/gm;
const EVERYTHING = '*';

/** The names that are imported from each file. */
const importedNames = (sources: readonly Source[]): ReadonlyMap<string, ReadonlySet<string>> => {
  const imported = new Map<string, Set<string>>();
  for (const { path, text } of sources) {
    for (const { specifier, names = [EVERYTHING] } of importsOf(text)) {
      const file = resolveImport(path, specifier) ?? specifier;
      const known = imported.get(file) ?? new Set();
      for (const name of names) known.add(name);
      imported.set(file, known);
    }
  }
  return imported;
};

/** A file that nobody imports is an entry point, such as a program or a task of the pool, so its exports are not judged. */
export const unusedExports = (sources: readonly Source[]): string[] => {
  const imported = importedNames(sources);
  return sources.flatMap(({ path, text }) => {
    const used = imported.get(path);
    if (used === undefined || used.has(EVERYTHING)) return [];
    return [...text.matchAll(DECLARED)]
      .map(([, name]) => name!)
      .filter((name) => !used.has(name) && text.split(new RegExp(`\\b${name}\\b`)).length === 2)
      .map((name) => `${path}: ${name}`);
  });
};
