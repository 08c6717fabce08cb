import { expect, test } from 'vitest';
import { launch, NODE, ROOT } from '#test/kit/node/processes.ts';

/** Frees 60 MiB between blocks that stay, and prints by how many MiB the process shrinks when it is trimmed. */
const PROGRAM = `import koffi from 'koffi';
import { openTrim } from '${ROOT}/native/allocator.ts';
const libc = koffi.load('libc.so.6');
const [strdup, free] = [libc.func('void *strdup(str text)'), libc.func('void free(void *block)')];
const [trim, text] = [openTrim(), 'x'.repeat(65_536)];
const blocks = Array.from({ length: 1_024 }, () => strdup(text));
for (const [k, block] of blocks.entries()) if (k % 16 < 15) free(block);
const before = process.memoryUsage.rss();
trim();
console.log(String((before - process.memoryUsage.rss()) / 2 ** 20));`;

test('memory that was freed in the middle of the heap goes back to the system', async () => {
  const { stdout } = await launch(NODE, ['--input-type=module', '-e', PROGRAM]).done;
  expect(Number(stdout)).toBeGreaterThan(40);
});
