/** A benchmark that is interrupted leaves the machine as it was. */
import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { until } from '#test/kit/actors/system.ts';
import { isRoot } from '#test/kit/machine/namespaces.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';
import { launch, NODE } from '#test/kit/node/processes.ts';

test.runIf(isRoot && hasPrograms('ip', 'nft'))('SIGTERM removes its namespace', async () => {
  const bench = launch(NODE, ['bench/enforcement.ts']);
  const namespace = `/run/netns/cmbench${bench.child.pid}`;
  await until(() => existsSync(namespace));
  bench.child.kill('SIGTERM');
  await bench.done;
  expect([bench.child.exitCode, existsSync(namespace)]).toEqual([143, false]);
});
