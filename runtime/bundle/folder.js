/**
 * Where the bundle of a checkout is kept once it is made (make.ts). Its name says what it is made of: size and time of each
 * source, and of the list of packages. The launcher asks before anything of ours is loaded, so this is JavaScript.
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

/** A power cut leaves files empty, and a cleanup of caches removes some. An empty module runs, and does nothing. */
export const isWhole = (folder) => {
  const hasContent = (name) => statSync(`${folder}${name}`, { throwIfNoEntry: false })?.size > 0;
  return (
    hasContent(MODULES) && readFileSync(`${folder}${MODULES}`, 'utf8').split('\n').every(hasContent)
  );
};

/** Says that this process runs from there, so that nobody removes it (make.ts). */
const use = (folder) => {
  const mark = `${folder}${USED_BY}${process.pid}`;
  try {
    writeFileSync(mark, '');
    process.on('exit', () => rmSync(mark, { force: true }));
  } catch {
    // Where nothing can be written nothing can be removed.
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
    return undefined; // A source that is being replaced just now, or no list of packages.
  }
};
