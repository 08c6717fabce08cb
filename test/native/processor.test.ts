import { execFileSync, spawn } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { expect, test } from 'vitest';
import { kernelThread, waitedMs } from '#native/processor.ts';
import { isRoot } from '#test/kit/test-run/skips.ts';

const LOOP = 'for (;;);';

test.skipIf(process.platform !== 'linux')(
  'a thread that shares its processor has waited for it, and is told for how long (needs Linux)',
  () => {
    const thread = kernelThread();
    const beforeMs = waitedMs(thread);
    const crowd = Array.from({ length: 2 * availableParallelism() }, () =>
      spawn(process.execPath, ['-e', LOOP], { stdio: 'ignore' }),
    );
    try {
      const untilMs = performance.now() + 60_000;
      while (waitedMs(thread) - beforeMs < 100) {
        if (performance.now() > untilMs)
          throw new Error(`waited ${waitedMs(thread) - beforeMs} ms`);
      }
    } finally {
      for (const one of crowd) one.kill('SIGKILL');
    }
  },
);

test('of a thread that nobody knows nothing is told', () => {
  expect(waitedMs(0)).toBe(0);
  expect(waitedMs(2 ** 30)).toBe(0);
});

test('a thread that has inherited a lower priority than it asks for keeps that, unless it is privileged', () => {
  const script = `import { setNice } from '#native/processor.ts';
setNice(19);
if (process.getuid() === 0) process.setuid(65534);
console.log(String(setNice(5)));`;
  expect(String(execFileSync(process.execPath, ['--input-type=module', '-e', script]))).toBe(
    'false\n',
  );
});

test.skipIf(!isRoot).each([
  ['without /proc', ['--mount', 'sh', '-c', 'mount -t tmpfs none /proc && exec "$@"', 'sh']],
  ['with the /proc of another pid namespace', ['--pid', '--fork']],
])('a thread starts and gets its priority %s (needs root)', (_, sandbox) => {
  const script = `import { getPriority } from 'node:os';
import { kernelThread, setNice } from '#native/processor.ts';
kernelThread();
console.log(String([setNice(19), getPriority()]));`;
  const words = [...sandbox, process.execPath, '--input-type=module', '-e', script];
  expect(String(execFileSync('unshare', words))).toBe('true,19\n');
});
