import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { TreeNode } from '#runtime/actor.ts';
import { until } from '#test/kit/actors/system.ts';
import { sendVisitors } from '#test/kit/api/visitors.ts';
import { fatesOf } from '#test/kit/node/fates.ts';
import { FEW_THREADS } from '#test/kit/node/few-threads.ts';
import { type LocalNode, ownPorts, sourceSet, startLocal } from '#test/kit/node/local-node.ts';
import { random } from '#test/kit/simulator/random.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { campaign } from '#test/kit/traffic/campaign.ts';

const RUN_MS = 900_000;
/** An anomaly is on its way for some tenths of a second. */
const GLANCE_MS = 20;
/** KILL_SEEDS=1,2,3 takes other orders, or more of them. */
const SEEDS = (process.env.KILL_SEEDS ?? '1').split(',').map(Number);
/** A kill takes a few of them, since the load stands still in between; what is left goes through at full speed. */
const SCANNERS = 100 * SEEDS.length;
/** Anomalies a second. */
const RATE = 1;
const THREADS = 12;
const SIGNER = 'detection.signer';
/**
 * Each anomaly that is published is a message to these: they are killed with mail. The signer has taken over all anomalies soon
 * after the start, and is killed with those that it keeps.
 */
const BEARERS = ['bus', 'v1.replica', 'persistence', 'enforcer', 'feedback'];
let dataDir = '';
let node: LocalNode | undefined;

beforeEach(() => {
  dataDir = mkdtempSync(path.join(tmpdir(), 'cybermesh-kill-'));
});
afterEach(async () => {
  await node?.system.stop();
  node = undefined;
  rmSync(dataDir, { recursive: true, force: true });
});

const shuffled = <T>(items: readonly T[], seed: number): T[] => {
  const chance = random(seed);
  const list = [...items];
  for (let k = list.length - 1; k > 0; k--) {
    const other = chance.int(0, k);
    [list[k], list[other]] = [list[other]!, list[k]!];
  }
  return list;
};

const leaves = (tree: TreeNode): TreeNode[] =>
  tree.kind === 'actor' ? [tree] : (tree.children ?? []).flatMap(leaves);
/** One path for each thread: killing it kills all that live there. */
const threadsOf = (tree: TreeNode): string[] => {
  const byThread = new Map<number, string>();
  for (const leaf of leaves(tree)) {
    if (!byThread.has(leaf.thread!)) byThread.set(leaf.thread!, leaf.path);
  }
  return [...byThread.values()];
};
const leafOf = (running: LocalNode, at: string): TreeNode =>
  leaves(running.system.tree()).find((leaf) => leaf.path === at)!;

/** Sums a counter over all incarnations: what an actor counted before it died is not forgotten by the system. */
const counted = (running: LocalNode, actor: string, name: string): number =>
  Math.max(
    ...running.system
      .metrics()
      .actors.filter((one) => one.actor === actor)
      .map((one) => one.counters[name] ?? 0),
  );

/** A thread that starts again or is busy refuses, and is asked once more. */
const insist = (order: () => Promise<void>): Promise<true> =>
  until(
    () =>
      order().then(
        () => true as const,
        () => false as const,
      ),
    PATIENCE_MS,
    50,
  );

/** Kills it while something is on its way: what bears it has mail then. Resolves when it runs again. */
const killLoaded = async (running: LocalNode, target: string): Promise<void> => {
  const { inside, kill } = running.system;
  const isOnItsWay = (): boolean =>
    counted(running, 'signer', 'stage_published') > counted(running, 'executor', 'stage_committed');
  const hasMail = (): boolean => (leafOf(running, target).mailboxDepth ?? 0) > 0;
  await insist(() => inside.resume(SIGNER));
  await until(isOnItsWay, PATIENCE_MS, GLANCE_MS);
  if (BEARERS.includes(target)) {
    // What comes to it stays in its mailbox.
    await insist(() => inside.suspend(target));
    await until(hasMail, PATIENCE_MS);
  }
  // However long a busy machine takes for the rest, there is load for all kills.
  await insist(() => inside.suspend(SIGNER));
  const before = leafOf(running, target).restarts;
  await kill(target);
  await until(() => {
    const leaf = leafOf(running, target);
    return leaf.restarts > before && leaf.state === 'running';
  }, PATIENCE_MS);
};

const start = (set: readonly string[], perSecondMax: number, hasSql = true): Promise<LocalNode> =>
  startLocal(
    path.join(dataDir, 'data'),
    [
      ...set,
      `detection.signer.config.perSecondMax=${perSecondMax}`,
      // What is tested is each restart, not the point at which supervisors give up.
      'supervise.intensity.restarts=100',
    ],
    { hasSql },
  );

/** Terminates every thread in the order of each seed: the paths of those killed. */
const killEach = async (running: LocalNode): Promise<readonly string[]> => {
  const kills: string[] = [];
  for (const seed of SEEDS) {
    for (const target of shuffled(threadsOf(running.system.tree()), seed)) {
      await killLoaded(running, target).catch((error: unknown) => {
        throw new Error(`${target} (seed ${seed}, after ${kills.join(', ')})`, { cause: error });
      });
      kills.push(target);
    }
  }
  return kills;
};

const completed = (running: LocalNode): Promise<unknown> =>
  Promise.race([
    running.complete,
    running.failed.then((reason) => Promise.reject(new Error(reason))),
    new Promise((_, reject) =>
      setTimeout(() => reject(new Error('not complete')), PATIENCE_MS).unref(),
    ),
  ]);

test(`every thread is terminated once in the order of ${SEEDS.length === 1 ? 'seed' : 'each of seeds'} ${SEEDS.join(' and ')}, under load; after a stop in the midst of it the rest goes through, and nothing is lost`, {
  timeout: RUN_MS * SEEDS.length,
}, async () => {
  const file = path.join(dataDir, 'campaign.pcap');
  writeFileSync(file, campaign(SCANNERS, 40));
  const ports = await ownPorts();
  const set = [...ports.set, ...sourceSet('pcap', file)];
  node = await start([...set, 'node.threads.spares=1'], RATE);
  const stopVisitors = sendVisitors(ports.apiPort);
  try {
    const kills = await killEach(node);
    expect(kills).toHaveLength(THREADS * SEEDS.length);
    expect(kills).toEqual(expect.arrayContaining(BEARERS));
  } finally {
    await stopVisitors();
  }
  await node.system.stop();
  node = await start([...set, ...FEW_THREADS], SCANNERS, false);
  await completed(node);
  await node.system.stop();
  const fates = fatesOf(node.dataDir);
  expect(fates.forks).toEqual([]);
  expect(fates.twice).toEqual([]);
  expect(fates.invented).toEqual([]);
  expect(fates.open).toEqual([]);
  // A second copy of what is committed (a signer that died between publishing and noting it) goes to the dead letters.
  const refused = [...fates.rejected].filter(([id]) => !fates.committed.includes(id));
  const copies = [...fates.rejected].filter(([id]) => fates.committed.includes(id));
  expect(copies.filter(([, code]) => code !== 'duplicate' && code !== 'replayed')).toEqual([]);
  expect(fates.committed.length + refused.length).toBe(fates.published.length);
  expect(fates.published.length).toBeGreaterThanOrEqual(SCANNERS);
});
