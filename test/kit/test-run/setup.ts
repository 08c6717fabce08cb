/**
 * Runs before each test file, in its process, and sets its temporary folder. After the file it records the CPU time used and
 * resets the process for the next file.
 */
import { flushCompileCache } from 'node:module';
import { setFlagsFromString } from 'node:v8';
import fc from 'fast-check';
import { afterAll, beforeEach, expect } from 'vitest';
import { findOwnModules } from '#runtime/own-modules.ts';
import { killLaunched, watchNodes } from '../node/processes.ts';
import { COSTS_FILE, noteCost, spentS } from './processor-time.ts';
import { takeFolder } from './temporary.ts';

// This thread already has its large heap. Reset the flag so that new threads get the same heap as in a node.
setFlagsFromString('--initial-old-space-size=0');
findOwnModules();
// By default fast-check generates at most about ten elements, whatever `maxLength` allows, so no queue would ever fill up.
fc.configureGlobal({ defaultSizeToMaxWhenMaxSpecified: true });
takeFolder(expect.getState().testPath ?? '');
// Print the nodes' logs on failure, because only they show why a node did not do what the test expected.
beforeEach(({ onTestFailed }) => {
  const logs = watchNodes();
  onTestFailed(() => {
    for (const log of logs()) console.error(log);
  });
});
// Tests in a file may share a node or a server, so kill them only at the end. One left by a failed test would slow all later
// files and outlive the run, because Vitest ends its workers with a signal.
afterAll(killLaunched);
afterAll(() => {
  // The embedded database turns these off. While any flag differs, V8 rejects Node's built-in code cache in every new thread.
  setFlagsFromString('--wasm-tier-up --wasm-dynamic-tiering');
  // Otherwise the other test processes could use this one's compiled code only after it exits.
  flushCompileCache();
});
const list = process.env[COSTS_FILE];
// Hooks run in reverse order of registration, so this one runs after all the hooks of the test file.
if (list !== undefined) {
  afterAll(() => {
    const [seconds, file] = [spentS(), expect.getState().testPath];
    if (seconds !== undefined && file !== undefined) noteCost(list, { file, seconds });
  });
}
