/**
 * Makes the bundle of a checkout, once for as long as its sources stay as they are. The launcher runs this before a node
 * starts; whoever comes while another process is at it runs the sources.
 *
 *   node runtime/bundle/make.ts
 */
import { readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { isRunning } from '#native/processes.ts';
import { takeLock } from '../cli/lock.ts';
import { build } from './build.ts';
import { bundleFolder, isWhole, MODULES, USED_BY } from './folder.js';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const MAKING = 'making';
const UNFINISHED = 'unfinished';
/** A process that has just looked for its bundle may not have written its mark yet. */
const KEPT_MS = 3_600_000;

/** A process loads parts of its bundle as late as it needs them, e.g. for a thread that takes the place of a dead one. */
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
    if (isWhole(folder)) return;
    const unfinished = path.join(bundles, UNFINISHED);
    rmSync(unfinished, { recursive: true, force: true });
    await build(unfinished, 'checkout');
    const modules = readdirSync(unfinished).filter(
      (name) => !name.endsWith('.map') && statSync(path.join(unfinished, name)).size > 0,
    );
    writeFileSync(path.join(unfinished, MODULES), modules.join('\n'));
    rmSync(folder, { recursive: true, force: true });
    // Somebody who writes sources while they are read gets no bundle of either state.
    if (bundleFolder(ROOT) === folder) renameSync(unfinished, folder);
    removeUnused(bundles);
  } finally {
    lock.value.release();
  }
};

await make(bundleFolder(ROOT));
