/** A program that starts a system and watches nothing still learns what goes wrong: by standard error and the exit code. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { openReporter, problemText } from '#runtime/unwatched.ts';
import { launch, NODE, ROOT } from '#test/kit/node/processes.ts';

const dataDir = mkdtempSync(path.join(tmpdir(), 'unwatched-'));
afterAll(() => rmSync(dataDir, { recursive: true, force: true }));

const program = path.join(ROOT, 'test/runtime/fixtures/alone.ts');
const run = (how: string, ...flags: string[]) =>
  launch(NODE, [...flags, program, how, dataDir]).done;

test('a crash is printed with its place, and the process ends with code 1', async () => {
  const { code, stderr } = await run('throw');
  expect(code).toBe(1);
  expect(stderr).toMatch(
    /alone crashed in tick: Error: out of \uFFFD\[31mpaint\n\s+at .*alone\.ts:\d+/,
  );
  expect(stderr).toContain('the system gives up: too many restarts');
});

test('an actor that calls process.exit is reported with its code, and garbage is collected at the exit', async () => {
  const { code, stdout, stderr } = await run('exit', '--trace-gc');
  expect(code).toBe(1);
  expect(stderr).toContain('the thread ended itself with process.exit(3)');
  // This prevents a deadlock of Node. V8 gives the reason `testing` for a collection that a program has asked for.
  expect(stdout.trimEnd().split('\n').at(-1)).toMatch(/Mark-Compact .* testing/);
});

test('an address that is missing in `sends` is named, and a system that ends in order has code 0', async () => {
  // Under this flag the collection at the exit is not possible, which must not disturb the program.
  const { code, stderr } = await run('tell', '--expose-gc-as=collect');
  expect(stderr).not.toContain('ReferenceError');
  expect(code).toBe(0);
  expect(stderr.match(/echo exists, but is missing in the `sends` of this actor/g)).toHaveLength(1);
});

test.each([
  { mode: 'cluster_mode', streamed: ['a warn: 9%d\n'], direct: [] },
  { mode: undefined, streamed: [], direct: ['a warn: 9%d\n'] },
])(
  "a replaced `write` of standard error gets the problems only in pm2's cluster mode: $mode",
  ({ mode, streamed, direct }) => {
    const written: string[] = [];
    const lines = { write: (line: string) => written.push(line), takeLost: () => 0, flush() {} };
    vi.stubEnv('exec_mode', mode);
    onTestFinished(() => void vi.unstubAllEnvs());
    const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    onTestFinished(() => write.mockRestore());
    const { watch } = openReporter(lines);
    watch({ kind: 'log', path: 'a', level: 'warn', text: '9%d', fields: {}, atMs: 0 });
    expect(write.mock.calls.map(([text]) => text)).toEqual(streamed);
    expect(written).toEqual(direct);
  },
);

test('what is no problem is not printed', () => {
  expect(problemText({ kind: 'started', path: 'a', incarnation: 0 })).toBeUndefined();
  const line = { kind: 'log', path: 'a', text: 'hello', fields: {}, atMs: 0 } as const;
  expect(problemText({ ...line, level: 'info' })).toBeUndefined();
  expect(problemText({ ...line, level: 'warn' })).toBe('a warn: hello');
});

test('messages that are discarded to break a deadlock are reported', () => {
  const text = problemText({ kind: 'deadlock', paths: ['a', 'b'], discarded: 7 });
  expect(text).toMatch(/^a, b: .* 7 messages are discarded/);
});
