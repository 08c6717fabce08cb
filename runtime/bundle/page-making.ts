/**
 * Bundles the dashboard page. Scripts and styles are named by their content hash, so browsers can cache them indefinitely. Each file
 * is stored compressed, ready to be sent.
 *
 *   node runtime/bundle/page-making.ts <folder>
 */
import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { rolldown } from 'rolldown';
import { syncTree } from '#native/disk.ts';
import { codeOf } from '#native/disk-refusal.ts';
import { handOverCache } from './cache-owner.ts';
import { noticesOf } from './notices.ts';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const SOURCE = path.join(ROOT, 'actors/dashboard/page');
/** The styles of packages come first, so that ours override them. */
const STYLES = ['node_modules/uplot/dist/uPlot.min.css'];
/** Old builds are kept for this long, because a running node may still serve one after the sources have changed. */
const KEPT_MS = 3_600_000;

const write = (folder: string, name: string, content: string): void =>
  writeFileSync(path.join(folder, `${name}.gz`), gzipSync(content, { level: 9 }));

const styles = (): string => {
  const own = readdirSync(path.join(SOURCE, 'styles')).sort();
  const files = [...STYLES, ...own.map((name) => path.join(SOURCE, 'styles', name))];
  return files.map((file) => readFileSync(path.resolve(ROOT, file), 'utf8')).join('\n');
};

/** Preloads a static import of the entry, which the browser would otherwise discover only after loading the entry. */
const preloaded = (file: string): string => `<link rel="modulepreload" href="/assets/${file}" />`;

/** Writes `index.html` and `assets/` into a folder of its own. */
export const makePage = async (folder: string): Promise<void> => {
  const assets = path.join(folder, 'assets');
  mkdirSync(assets, { recursive: true });
  const bundle = await rolldown({
    cwd: ROOT,
    platform: 'browser',
    input: { page: path.join(SOURCE, 'main.tsx') },
    // The domain code imports Node's cryptography. In the browser, @noble replaces it.
    resolve: { alias: { '#native/crypto.ts': path.join(SOURCE, 'proof/crypto.ts') } },
    transform: {
      jsx: { runtime: 'automatic' },
      define: { 'process.env.NODE_ENV': '"production"' },
    },
    // React packages mark browser code with "use client". The directive can be ignored, because all of this runs in the browser.
    checks: { moduleLevelDirective: false },
    logLevel: 'warn',
  });
  const { output } = await bundle.generate({
    format: 'esm',
    minify: true,
    entryFileNames: '[name]-[hash].js',
    chunkFileNames: '[name]-[hash].js',
    // Everything that the first view needs goes into one file, even shared code: each extra request would delay the first paint.
    codeSplitting: { groups: [{ name: 'first', tags: ['$initial'] }] },
  });
  const chunks = output.filter((one) => one.type === 'chunk');
  for (const { fileName, code } of chunks) write(assets, fileName, code);
  const css = styles();
  const sheet = `page-${createHash('sha256').update(css).digest('hex').slice(0, 8)}.css`;
  write(assets, sheet, css);
  write(folder, 'licences.txt', noticesOf(chunks.flatMap(({ moduleIds }) => moduleIds)));
  const entry = chunks.find(({ isEntry }) => isEntry)!;
  const html = readFileSync(path.join(SOURCE, 'index.html'), 'utf8')
    .replace('page.css', sheet)
    .replace('page.js', entry.fileName)
    .replace('</head>', `${entry.imports.map(preloaded).join('')}</head>`);
  write(folder, 'index.html', html);
};

const removeOld = (pages: string): void => {
  for (const name of readdirSync(pages)) {
    const folder = path.join(pages, name);
    if (Date.now() - statSync(folder).mtimeMs > KEPT_MS) rmSync(folder, { recursive: true });
  }
};

if (import.meta.main) {
  const [folder] = process.argv.slice(2);
  if (folder === undefined) throw new Error('usage: page-making.ts <folder>');
  const unfinished = `${folder}.${process.pid}`;
  try {
    mkdirSync(unfinished, { recursive: true });
  } catch (fault) {
    // The `recursive` option reports a read-only disk as ENOENT.
    const code = codeOf(fault as Error).replace('ENOENT', 'EROFS');
    // The browser shows this text in place of the dashboard.
    const why = `${path.dirname(folder)} cannot be written to (${code})`;
    console.error(`${why}: let the node's user write there, or install the packed package`);
    process.exit(1);
  }
  try {
    await makePage(unfinished);
    await syncTree(unfinished);
    // Another process may have finished an identical build first.
    if (!existsSync(folder)) renameSync(unfinished, folder);
  } finally {
    rmSync(unfinished, { recursive: true, force: true });
    handOverCache(ROOT);
  }
  removeOld(path.dirname(folder));
}
