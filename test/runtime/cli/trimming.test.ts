import { registerHooks } from 'node:module';
import { expect, onTestFinished, test, vi } from 'vitest';
import { keepTrimming } from '#runtime/cli/trimming.ts';

test('a node that had no file descriptor for the native code tries again a minute later', async () => {
  const codes = ['EMFILE', 'ENOENT'];
  const hooks = registerHooks({
    resolve: (specifier, context, next) => {
      if (!specifier.endsWith('allocator.ts')) return next(specifier, context);
      const code = codes.shift();
      throw Object.assign(new Error(code), { code });
    },
  });
  vi.useFakeTimers({ toFake: ['setTimeout'] });
  onTestFinished(() => {
    vi.useRealTimers();
    hooks.deregister();
  });
  const reasons: string[] = [];
  keepTrimming((reason) => reasons.push(reason));
  await vi.runAllTimersAsync();
  expect(reasons).toEqual(['Error: ENOENT']);
});
