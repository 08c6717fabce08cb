/**
 * Makes programs that tests start load the product's modules from the bundle, as users' programs do. That starts faster than the
 * sources.
 */
import { readFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { madeBundle } from '#runtime/bundle/folder.js';
import { ROOT } from './processes.ts';

const RESOLVER = 'runtime/own-modules.ts';

const optionsFor = (folder: string): readonly string[] => {
  const [file] = JSON.parse(readFileSync(`${folder}contents.json`, 'utf8'))[RESOLVER];
  const preload = `import ${JSON.stringify(pathToFileURL(folder + file).href)};
globalThis[Symbol.for('cybermesh.modules')].get('${RESOLVER}').findOwnModules();`;
  return [`--import=data:text/javascript,${encodeURIComponent(preload)}`];
};

const folder = madeBundle(`${ROOT}/`);

/** Options for Node. Where no bundle has been made there are none, and the program runs the sources. */
export const BUNDLED: readonly string[] = folder === undefined ? [] : optionsFor(folder);
