import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { crashFolder } from '#runtime/flight/crash-files.ts';
import { parseReport } from '#runtime/flight/replay.ts';
import { until } from '#test/kit/actors/system.ts';
import { ONE_DETECTION_THREAD } from '#test/kit/node/few-threads.ts';
import { LITTLE_TRAFFIC, startLocal } from '#test/kit/node/local-node.ts';
import { cybermesh, temporaryFolder } from '#test/kit/node/processes.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';

const STUMBLING = new URL('./fixtures/stumbling/', import.meta.url);
const ACTORS = ['replica', 'executor', 'enforcer'] as const;

test('reports of actors that fall in the midst of their work are replayed into the same exceptions, and the node goes on', async () => {
  const made = temporaryFolder();
  const instead = ACTORS.map((name) => ({ name, module: new URL(`${name}/actor.ts`, STUMBLING) }));
  const dataDir = path.join(made.path, 'data');
  const set = [LITTLE_TRAFFIC, ...ONE_DETECTION_THREAD];
  const node = await startLocal(dataDir, set, { instead, hasSql: false });
  try {
    // Reports are expected from four replicas, four executors and one agent.
    const folder = crashFolder(dataDir);
    const names = (): string[] =>
      (existsSync(folder) ? readdirSync(folder) : []).filter((name) => name.endsWith('.json'));
    const reports = () =>
      names().map((name) => {
        const file = path.join(folder, name);
        return { file, report: parseReport(readFileSync(file, 'utf8')) };
      });
    const of = (actor: string) => reports().find(({ report }) => report.dump?.actor === actor);
    await until(() => ACTORS.every((actor) => of(actor) !== undefined), PATIENCE_MS, 250);
    for (const actor of ACTORS) {
      const { file, report } = of(actor)!;
      expect(report.error).toMatch(/^told to fall over \S+ with [1-9]/);
      expect(report.dump!.stateIs).not.toBe('none');
      const { code, stdout } = await cybermesh(['replay', file, '--actors', STUMBLING.pathname]);
      expect(stdout).toContain(report.error);
      expect([actor, code]).toEqual([actor, 0]);
    }
    const heights = (): number[] =>
      node.system
        .metrics()
        .actors.filter(({ path: at }) => at.endsWith('.replica'))
        .map(({ gauges }) => gauges.consensus_height ?? 0);
    const before = heights();
    await until(() => heights().every((height, k) => height > before[k]!), PATIENCE_MS, 250);
  } finally {
    await node.system.stop();
    made.remove();
  }
});
