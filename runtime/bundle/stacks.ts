/**
 * Translates stack traces from lines of the bundle to lines of the sources. The source maps are read only when a stack is reported,
 * so they cost nothing at the start.
 */
import { readFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { HERE } from '../own-modules.ts';

/** A source position in a V8 stack trace. */
const PLACE = /(file:\/\/\/\S+?\.mjs):(\d+):(\d+)/g;
/** The cached bundles of a checkout, and the bundle that contains this module. */
const BUNDLES = [new URL('../../node_modules/.cache/cybermesh/', import.meta.url).href, HERE];
/** Only the most recently used source maps are cached, because each takes several MB. */
const MAPS_MAX = 4;

const maps = new Map<string, SourceMap | undefined>();

const read = (file: string): SourceMap | undefined => {
  try {
    return new SourceMap(JSON.parse(readFileSync(new URL(`${file}.map`), 'utf8')));
  } catch {
    return undefined; // The bundle has been removed, so its positions stay untranslated.
  }
};

const mapOf = (file: string): SourceMap | undefined => {
  const known = maps.has(file);
  const map = known ? maps.get(file) : read(file);
  maps.delete(file);
  maps.set(file, map);
  if (maps.size > MAPS_MAX) maps.delete(maps.keys().next().value!);
  return map;
};

/** Replaces each bundle position in the text with the URL and position of its source. */
export const inSources = (text: string): string => {
  if (!text.includes('.mjs:')) return text;
  return text.replace(PLACE, (given, file: string, line: string, column: string) => {
    if (!BUNDLES.some((folder) => file.startsWith(folder))) return given;
    const found = mapOf(file)?.findOrigin(Number(line), Number(column));
    if (found === undefined || !('fileName' in found)) return given;
    return `${new URL(found.fileName, file).href}:${found.lineNumber}:${found.columnNumber}`;
  });
};
