/**
 * Runs in the process of each test file: gives it a folder for temporary files, and at its end notes what it has cost and leaves
 * the process as the next file needs it.
 */
import { flushCompileCache } from 'node:module';
import { setFlagsFromString } from 'node:v8';
import fc from 'fast-check';
import { afterAll, expect } from 'vitest';
import { findOwnModules } from '#runtime/own-modules.ts';
import { COSTS_FILE, noteCost, spentS } from './processor-time.ts';
import { takeFolder } from './temporary.ts';

// The heap of this thread has been made. Those of others are made as in a node.
setFlagsFromString('--initial-old-space-size=0');
findOwnModules();
// By itself fast-check draws about ten elements at most, whatever `maxLength` allows: no queue would ever be full.
fc.configureGlobal({ defaultSizeToMaxWhenMaxSpecified: true });
takeFolder(expect.getState().testPath ?? '');
afterAll(() => {
  // The embedded database turns these off. While any flag differs, V8 refuses the compiled code of Node in every new thread.
  setFlagsFromString('--wasm-tier-up --wasm-dynamic-tiering');
  // Other processes of the run would get what this one has compiled only when it ends.
  flushCompileCache();
});
const list = process.env[COSTS_FILE];
// Hooks run in the reverse order of their registration, so this one comes after all of the file.
if (list !== undefined) {
  afterAll(() => {
    const [seconds, file] = [spentS(), expect.getState().testPath];
    if (seconds !== undefined && file !== undefined) noteCost(list, { file, seconds });
  });
}
