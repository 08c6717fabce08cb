import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

const MODULE = new URL('../../bench/kit/interruption.ts', import.meta.url).href;

/** Ctrl-C reaches the whole process group, and npm passes the same signal on a moment later. */
test.each([
  ['SIGINT', 130],
  ['SIGTERM', 143],
])('a second %s does not cut the clean-up short', (signal, status) => {
  const program = `
    import { writeSync } from 'node:fs';
    import { exitOnSignals } from '${MODULE}';
    exitOnSignals();
    process.prependListener('exit', () => {
      process.kill(process.pid, '${signal}');
      writeSync(1, 'cleaned up');
    });
    setInterval(() => {}, 1_000);
    process.kill(process.pid, '${signal}');`;
  const ended = spawnSync(process.execPath, ['--input-type=module', '-e', program], {
    encoding: 'utf8',
  });
  expect(ended).toMatchObject({ stdout: 'cleaned up', status });
});
