/** What a node asks of the memory of hosts whose kernels are set differently. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { startSystem } from '#runtime/library.ts';
import { isRoot } from '#test/kit/machine/namespaces.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';
import { LAUNCHER, launch, NODE, ROOT, temporaryFolder } from '#test/kit/node/processes.ts';
import { scriptedLine } from '../scripts.ts';

const fixtures = path.join(ROOT, 'test', 'runtime', 'fixtures-start');
const made = temporaryFolder();
afterAll(made.remove);

/** Hides the real settings in a mount namespace, which also works on a kernel without huge pages. */
const WITH_MODE = `mount -t tmpfs none /sys/kernel && mkdir -p /sys/kernel/mm/transparent_hugepage &&
  cp "$0" /sys/kernel/mm/transparent_hugepage/enabled && exec "$@"`;

test.skipIf(!isRoot || !hasPrograms('unshare'))(
  'a node declines huge pages on a host that gives them to every program (needs root and unshare)',
  async () => {
    const mode = path.join(made.path, 'mode');
    writeFileSync(mode, '[always] madvise never\n');
    const node = launch('unshare', [
      ...['--mount', 'sh', '-c', WITH_MODE, mode, NODE, LAUNCHER, 'start'],
      ...[path.join(fixtures, 'tick.yaml'), '--actors', path.join(fixtures, 'actors')],
      `--set=node.dataDir=${path.join(made.path, 'node')}`,
    ]);
    await node.saw(/"actor":"ticker"/);
    expect(readFileSync(`/proc/${node.child.pid}/status`, 'utf8')).toMatch(/^THP_enabled:\s+0$/m);
    node.signal('SIGTERM');
    expect((await node.done).code).toBe(0);
  },
);

/** Strict overcommit charges writable mappings in full, however little of them is used. */
const writableCodeMiB = (): number =>
  [...readFileSync('/proc/self/maps', 'utf8').matchAll(/^(\w+)-(\w+) rwx/gm)].reduce(
    (sum, [, from, to]) => sum + Number(BigInt(`0x${to}`) - BigInt(`0x${from}`)) / 2 ** 20,
    0,
  );

test('a thread with a heap limit maps at most 128 MiB for its code', async () => {
  const before = writableCodeMiB();
  const dataDir = path.join(made.path, 'library');
  const children = [scriptedLine('host')];
  const system = await startSystem({ dataDir, spares: 0, memoryMb: 2048, children }, () => {});
  onTestFinished(async () => void (await system.stop()));
  expect(writableCodeMiB() - before).toBeLessThanOrEqual(128);
});
