/**
 * Locates the bundled, compressed dashboard page, which is built once for each version of its sources. A published package includes it
 * (packing.ts). In a checkout, the first request builds it, which takes about a second.
 */
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, statSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
/** The build script is not bundled, so it exists only in a checkout. */
const MAKER = path.join(ROOT, 'runtime/bundle/page-making.ts');
/** What the page is made of: its own sources, and those that it shares with the node. */
const SOURCES = ['proto', 'actors/api', 'actors/ensemble', 'actors/dashboard', 'runtime/bundle'];

const linesOf = (folder: string): string[] =>
  readdirSync(path.join(ROOT, folder), { recursive: true, encoding: 'utf8' }).map((name) => {
    const { size, mtimeMs } = statSync(path.join(ROOT, folder, name));
    return `${folder}/${name} ${size} ${mtimeMs}`;
  });

/** The cache folder for built pages. It contains nothing else. */
export const PAGES = path.join(ROOT, 'node_modules/.cache/cybermesh-page');

const folderOfSources = (): string => {
  const { mtimeMs } = statSync(path.join(ROOT, 'package-lock.json'));
  const lines = [mtimeMs, ...SOURCES.flatMap(linesOf)].join('\n');
  return path.join(PAGES, createHash('sha256').update(lines).digest('hex').slice(0, 16));
};

const make = (folder: string): Promise<string> =>
  new Promise((resolve, reject) => {
    const child = spawn(process.execPath, [MAKER, folder], { stdio: ['ignore', 'ignore', 'pipe'] });
    let said = '';
    child.stderr.on('data', (data: Buffer) => {
      said = (said + data).slice(-2000);
    });
    child.on('error', reject);
    child.on('close', (code) =>
      code === 0 ? resolve(folder) : reject(new Error(`the page cannot be built: ${said.trim()}`)),
    );
  });

let making: Promise<string> | undefined;

/** Returns the absolute path of the built page's folder. Rejects with the bundler's error message if the build fails. */
export const builtPage = async (): Promise<string> => {
  if (!existsSync(MAKER)) return path.join(ROOT, 'dist/page');
  const folder = folderOfSources();
  if (existsSync(folder)) return folder;
  making ??= make(folder).finally(() => {
    making = undefined;
  });
  return making;
};
