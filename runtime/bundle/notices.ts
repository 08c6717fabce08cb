/** Collects the licences of the bundled packages, which must be distributed with every copy. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';

const LICENCE = /^(?:licen[cs]e|copying|notice)(?:[-.].*)?$/i;
const FOLDER = 'node_modules/';

/** The folder of the package that a module belongs to; undefined for a module of ours. */
const packageOf = (module: string): string | undefined => {
  const at = module.lastIndexOf(FOLDER);
  if (at < 0) return undefined;
  const [scope, name] = module.slice(at + FOLDER.length).split('/') as [string, string];
  return module.slice(0, at + FOLDER.length) + (scope.startsWith('@') ? `${scope}/${name}` : scope);
};

const noticeOf = (folder: string): string => {
  const { name, version, license } = JSON.parse(
    readFileSync(path.join(folder, 'package.json'), 'utf8'),
  ) as { readonly [key: string]: string };
  const texts = readdirSync(folder)
    .filter((file) => LICENCE.test(file))
    .map((file) => readFileSync(path.join(folder, file), 'utf8').trim());
  return [`${name} ${version} (${license})`, ...texts].join('\n\n');
};

/** One text for all packages of these modules (absolute paths), sorted by their folders. */
export const noticesOf = (modules: readonly string[]): string => {
  const folders = new Set(modules.map(packageOf).filter((folder) => folder !== undefined));
  const known = [...folders].filter((folder) => existsSync(path.join(folder, 'package.json')));
  // The same version of a dependency may be installed under several packages.
  const notices = new Set(known.sort().map(noticeOf));
  return `${[...notices].join(`\n\n${'-'.repeat(80)}\n\n`)}\n`;
};
