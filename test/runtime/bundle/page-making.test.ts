import { expect, test } from 'vitest';
import { launch, NODE } from '#test/kit/node/processes.ts';

test('a page that has no place to be built in fails with one sentence', async () => {
  const args = ['runtime/bundle/page-making.ts', '/dev/null/pages/page'];
  const { code, stderr } = await launch(NODE, args).done;
  expect(code).toBe(1);
  expect(stderr).toMatch(/^\/dev\/null\/pages cannot be written to \(ENOTDIR\): .*package\n$/);
});
