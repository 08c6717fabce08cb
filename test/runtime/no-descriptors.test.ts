import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';

test('without a free file descriptor, a thread answers the watchdog', () => {
  const script = `import { openSync } from 'node:fs';
import { memoryUsage } from '#native/memory-usage.ts';
import { beatOf } from '#runtime/thread/beat.ts';
const { stdout } = process;
const before = memoryUsage().rss > 0;
try {
  for (;;) openSync('/dev/null');
} catch ({ code }) {
  stdout.write(String([code, before, memoryUsage().rss, beatOf([], 0, 0).heapBytes]));
}`;
  const node = [process.execPath, '--input-type=module', '-e', script];
  const words = ['-c', 'ulimit -n 256 && exec "$@"', 'sh', ...node];
  expect(String(execFileSync('sh', words, { timeout: PATIENCE_MS }))).toBe('EMFILE,true,0,0');
});
