/**
 * Locates the cached bundle of a checkout (make.ts). The folder is named by a hash of the size and modification time of each source
 * and of package-lock.json. This file is JavaScript because the launcher uses it before any of our modules is loaded.
 */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';

const SOURCES = ['proto', 'native', 'supervisors', 'runtime', 'actors'];
export const USED_BY = 'used-by-';

const lineOf = (root, file) => {
  const { size, mtimeMs } = statSync(`${root}${file}`);
  return `${file} ${size} ${mtimeMs}`;
};

/** A line for each source below a folder. */
const linesOf = (root, folder) =>
  readdirSync(`${root}${folder}`, { withFileTypes: true }).flatMap((entry) => {
    const name = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return linesOf(root, name);
    return /\.[jt]s$/.test(name) ? [lineOf(root, name)] : [];
  });

export const bundleFolder = (root) => {
  const lines = SOURCES.flatMap((folder) => linesOf(root, folder));
  const all = [root, lineOf(root, 'package-lock.json'), ...lines].join('\n');
  const name = createHash('sha256').update(all).digest('hex').slice(0, 16);
  return `${root}node_modules/.cache/cybermesh/${name}/`;
};

export const MODULES = 'modules.txt';

/** A power cut can leave files empty, and a cache cleanup can remove some. An empty module would load without any error. */
export const isWhole = (folder) => {
  const hasContent = (name) => statSync(`${folder}${name}`, { throwIfNoEntry: false })?.size > 0;
  return (
    hasContent(MODULES) && readFileSync(`${folder}${MODULES}`, 'utf8').split('\n').every(hasContent)
  );
};

/** Marks the bundle as used by this process, so that make.ts does not remove it. */
const use = (folder) => {
  const mark = `${folder}${USED_BY}${process.pid}`;
  try {
    writeFileSync(mark, '');
    process.on('exit', () => rmSync(mark, { force: true }));
  } catch {
    // A read-only folder needs no marker, because it cannot be removed either.
  }
};

export const madeBundle = (root) => {
  if (process.env.CYBERMESH_BUNDLE === 'off') return undefined;
  try {
    const folder = bundleFolder(root);
    if (!isWhole(folder)) return undefined;
    use(folder);
    return folder;
  } catch {
    return undefined; // A source is being replaced right now, or package-lock.json is missing.
  }
};
