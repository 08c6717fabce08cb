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
/** The polling interval is short, because an anomaly is in flight for only some tenths of a second. */
const GLANCE_MS = 20;
/** KILL_SEEDS=1,2,3 kills the threads in one random order for each seed. */
const SEEDS = (process.env.KILL_SEEDS ?? '1').split(',').map(Number);
/** Each kill uses up only a few scanners, because the load is paused between kills. The rest is processed at full speed. */
const SCANNERS = 100 * SEEDS.length;
/** Anomalies a second. */
const RATE = 1;
const THREADS = 12;
const SIGNER = 'detection.signer';
/**
 * These actors get a message for each published anomaly, so they are killed with a non-empty mailbox. The signer
 * receives all anomalies soon after the start, and is killed while it holds them.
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
/** One actor's path for each thread. Killing that actor kills all actors on the thread. */
const threadsOf = (tree: TreeNode): string[] => {
  const byThread = new Map<number, string>();
  for (const leaf of leaves(tree)) {
    if (!byThread.has(leaf.thread!)) byThread.set(leaf.thread!, leaf.path);
  }
  return [...byThread.values()];
};
const leafOf = (running: LocalNode, at: string): TreeNode =>
  leaves(running.system.tree()).find((leaf) => leaf.path === at)!;

/** A counter's total over all incarnations of an actor. The system keeps counters across restarts. */
const counted = (running: LocalNode, actor: string, name: string): number =>
  Math.max(
    ...running.system
      .metrics()
      .actors.filter((one) => one.actor === actor)
      .map((one) => one.counters[name] ?? 0),
  );

/** Retries a request, because a thread that is restarting or busy refuses it. */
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

/** Kills the target while an anomaly is in flight, and resolves when it runs again. */
const killLoaded = async (running: LocalNode, target: string): Promise<void> => {
  const { inside, kill } = running.system;
  const isOnItsWay = (): boolean =>
    counted(running, 'signer', 'stage_published') > counted(running, 'executor', 'stage_committed');
  const hasMail = (): boolean => (leafOf(running, target).mailboxDepth ?? 0) > 0;
  await insist(() => inside.resume(SIGNER));
  await until(isOnItsWay, PATIENCE_MS, GLANCE_MS);
  if (BEARERS.includes(target)) {
    // While it is suspended, its messages stay in its mailbox.
    await insist(() => inside.suspend(target));
    await until(hasMail, PATIENCE_MS);
  }
  // The load is paused, so that enough remains for the other kills however slow the machine is.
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
      // The limit is raised so that no supervisor gives up.
      'supervise.intensity.restarts=100',
    ],
    { hasSql },
  );

/** Terminates every thread in the order of each seed, and returns the paths that were killed. */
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
  // A signer that dies before it has recorded a publication repeats it. The copy becomes a dead letter.
  const refused = [...fates.rejected].filter(([id]) => !fates.committed.includes(id));
  const copies = [...fates.rejected].filter(([id]) => fates.committed.includes(id));
  expect(copies.filter(([, code]) => code !== 'duplicate' && code !== 'replayed')).toEqual([]);
  expect(fates.committed.length + refused.length).toBe(fates.published.length);
  expect(fates.published.length).toBeGreaterThanOrEqual(SCANNERS);
});
