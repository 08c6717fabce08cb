/**
 * Builds the bundle of a checkout, once for each version of its sources. The launcher runs this before a node starts. If another
 * process is already building, the node runs from the sources.
 *
 *   node runtime/bundle/make.ts
 */
import { readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { isRunning } from '#native/processes.ts';
import { takeLock } from '../cli/lock.ts';
import { build } from './build.ts';
import { handOverCache } from './cache-owner.ts';
import { bundleFolder, isWhole, MODULES, USED_BY } from './folder.js';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const MAKING = 'making';
const UNFINISHED = 'unfinished';
/** A process that has just looked for its bundle may not have written its mark yet. */
const KEPT_MS = 3_600_000;

/** A bundle in use must be kept, because a process loads its parts lazily, e.g. when it replaces a dead thread. */
const isUsed = (folder: string): boolean =>
  Date.now() - statSync(folder).mtimeMs < KEPT_MS ||
  readdirSync(folder).some(
    (name) => name.startsWith(USED_BY) && isRunning(Number(name.slice(USED_BY.length))),
  );

const removeUnused = (bundles: string): void => {
  for (const name of readdirSync(bundles)) {
    const folder = path.join(bundles, name);
    if (name !== MAKING && !isUsed(folder)) rmSync(folder, { recursive: true, force: true });
  }
};

const make = async (folder: string): Promise<void> => {
  const bundles = path.dirname(folder);
  const making = path.join(bundles, MAKING);
  const lock = takeLock(making, Date.now());
  if (!lock.ok) return console.error(lock.error);
  try {
    // Taking the lock has made private folders, and Ctrl-C may end the build.
    handOverCache(ROOT);
    if (isWhole(folder)) return;
    const unfinished = path.join(bundles, UNFINISHED);
    rmSync(unfinished, { recursive: true, force: true });
    await build(unfinished, 'checkout');
    const modules = readdirSync(unfinished).filter(
      (name) => !name.endsWith('.map') && statSync(path.join(unfinished, name)).size > 0,
    );
    writeFileSync(path.join(unfinished, MODULES), modules.join('\n'));
    rmSync(folder, { recursive: true, force: true });
    // If the sources changed during the build, the bundle may mix two versions and is not used.
    if (bundleFolder(ROOT) === folder) renameSync(unfinished, folder);
    removeUnused(bundles);
  } finally {
    lock.value.release();
    handOverCache(ROOT);
  }
};

await make(bundleFolder(ROOT));
