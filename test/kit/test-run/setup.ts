/**
 * Runs in the process of each test file: gives it a folder for temporary files, and at its end notes what it has cost and leaves
 * the process as the next file needs it.
 */
import { flushCompileCache } from 'node:module';
import { setFlagsFromString } from 'node:v8';
import fc from 'fast-check';
import { afterAll, beforeEach, expect } from 'vitest';
import { findOwnModules } from '#runtime/own-modules.ts';
import { killNodes, watchNodes } from '../node/processes.ts';
import { COSTS_FILE, noteCost, spentS } from './processor-time.ts';
import { takeFolder } from './temporary.ts';

// The heap of this thread has been made. Those of others are made as in a node.
setFlagsFromString('--initial-old-space-size=0');
findOwnModules();
// By itself fast-check draws about ten elements at most, whatever `maxLength` allows: no queue would ever be full.
fc.configureGlobal({ defaultSizeToMaxWhenMaxSpecified: true });
takeFolder(expect.getState().testPath ?? '');
// Why a node did not do what a test waited for stands only in its log.
beforeEach(({ onTestFailed }) => {
  const logs = watchNodes();
  onTestFailed(() => {
    for (const log of logs()) console.error(log);
  });
});
// Tests of a file may share a node. One that a failed test has left would slow all later files, and outlive a worker that is killed.
afterAll(killNodes);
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
