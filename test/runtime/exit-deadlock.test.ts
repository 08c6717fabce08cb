/** The deadlock itself needs a race between two threads, so this checks the collection that prevents it. */
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { LAUNCHER, NODE } from '#test/kit/node/processes.ts';

test('a command collects garbage just before it exits, and keeps its exit code', () => {
  const run = spawnSync(NODE, ['--trace-gc', LAUNCHER, 'no-such-command'], { encoding: 'utf8' });
  // V8 gives the reason `testing` for a collection that a program has asked for.
  expect(run.stdout.trimEnd().split('\n').at(-1)).toMatch(/Mark-Compact .* testing/);
  expect(run.status).toBe(2);
});
