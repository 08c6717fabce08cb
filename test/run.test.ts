import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import fc from 'fast-check';
import { afterAll, expect, test, vi } from 'vitest';
import { isAlive } from '#test/kit/machine/small-process.ts';
import {
  killLaunched,
  LAUNCHER,
  launch,
  NODE,
  ROOT,
  temporaryFolder,
  watchNodes,
} from '#test/kit/node/processes.ts';
import { runChecks } from '#test/kit/test-run/checks.ts';
import { compiledFolder } from '#test/kit/test-run/compiled.ts';
import { type FileOutcome, provesAll, type TestOutcome } from '#test/kit/test-run/report.ts';

const FIXTURES = path.join(ROOT, 'test/kit/test-run/fixtures');
const folder = temporaryFolder();
afterAll(() => folder.remove());

const outcome = (
  states: { readonly [name: string]: TestOutcome['state'] },
  errors: readonly string[] = [],
): FileOutcome => {
  const tests = Object.entries(states).map(([name, state]) => ({ name, state }));
  return { file: '/a.test.ts', tests, errors };
};

test('a file that fails beside others runs again alone; one that passes then is named, and the run fails for the other alone', async () => {
  const env = { ...process.env, FIXTURE_FOLDER: folder.path };
  const { code, stdout } = await launch(NODE, [path.join(FIXTURES, 'run.ts')], { env }).done;
  const name = 'test/kit/test-run/fixtures';
  expect(code).toBe(1);
  expect(stdout).toContain(`Failed:\n  ${name}/wrong.fixture.ts > never holds: expected 2 to be 3`);
  expect(stdout).toContain('unlucky.fixture.ts\n  Beside others: its process ended before');
  expect(stdout).toMatch(/^Processor time: \d+ s, of it:\n +\d+\.\d s {2}test.*fixture\.ts$/m);
  expect(stdout.trimEnd().split('\n').slice(-3)).toEqual([
    `passed alone: ${name}/unlucky.fixture.ts`,
    '1 of 3 files passed only alone',
    '4 passed, 1 failed, 1 skipped',
  ]);
  // The failing test launched a process in each of its two runs.
  const left = readFileSync(path.join(folder.path, 'left'), 'utf8').trimEnd().split('\n');
  expect(left.map(Number).map(isAlive)).toEqual([false, false]);
});

test('a node that a test has left is killed, and its last words can still be shown', async () => {
  const logs = watchNodes();
  const node = launch('sh', ['-c', 'echo last words; read line', LAUNCHER, 'start'], {
    input: true,
  });
  await node.saw(/last words/);
  await killLaunched();
  expect(logs()).toEqual(['The log of "start" (SIGKILL) ends with:\nlast words\n']);
});

test('the second run counts only when every test that was due in the first has passed in it', () => {
  const before = outcome({ a: 'passed', b: 'failed', c: 'unreached', d: 'skipped' });
  const now = { a: 'passed', b: 'passed', c: 'passed', d: 'skipped' } as const;
  expect(provesAll(before, outcome(now))).toBe(true);
  expect(provesAll(before, outcome(now, ['an unhandled rejection']))).toBe(false);
  for (const state of ['failed', 'skipped', 'unreached'] as const) {
    for (const name of ['a', 'b', 'c']) {
      expect(provesAll(before, outcome({ ...now, [name]: state }))).toBe(false);
    }
  }
  expect(provesAll(before, outcome({ a: 'passed', b: 'passed' }))).toBe(false);
});

test('a file that could not be read in the first run needs a test that passes in the second', () => {
  const before = outcome({}, ['cannot be imported']);
  expect(provesAll(before, outcome({ a: 'passed' }))).toBe(true);
  expect(provesAll(before, outcome({}))).toBe(false);
  expect(provesAll(before, outcome({ a: 'skipped' }))).toBe(false);
});

test('a check of the sources that fails is named, with all that its program says', async () => {
  const told: unknown[] = [];
  const log = vi.spyOn(console, 'log').mockImplementation((text) => void told.push(text));
  try {
    const node = (title: string, code: string) => ({ title, program: 'node', args: ['-e', code] });
    const wrong = node('wrong', "console.error('a wrong type'); process.exitCode = 2;");
    const checks = await runChecks([node('sound', 'console.log(1)'), wrong]);
    expect(checks).toEqual({ passed: 1, failed: ['wrong'] });
  } finally {
    log.mockRestore();
  }
  expect(told.toSorted()).toEqual([
    expect.stringMatching(/^a wrong type\nFAIL wrong \(\d+\.\d s\)$/),
    expect.stringMatching(/^ok {3}sound \(\d+\.\d s\)$/),
  ]);
});

test('compiled code is kept for the next run, until there is too much of it', () => {
  const cache = compiledFolder(path.join(folder.path, 'compiled'), 1);
  const kept = ['a', 'b'].map((entry) => {
    writeFileSync(path.join(cache, entry), '');
    return existsSync(path.join(compiledFolder(cache, 1), 'a'));
  });
  expect(kept).toEqual([true, false]);
});

test('properties draw arrays as long as their stated maximum allows', () => {
  const drawn = fc.sample(fc.array(fc.boolean(), { maxLength: 100 }), { seed: 1, numRuns: 50 });
  expect(Math.max(...drawn.map(({ length }) => length))).toBeGreaterThan(90);
});
