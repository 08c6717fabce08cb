/**
 * These tests take one node and its data folder through a full disk and kill -9 in sequence. The last one lets the
 * node finish, and compares its results with those of an undisturbed node. KILL9_SEEDS=1,2,3 changes the timing of
 * the kills.
 */
import { mkdirSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { hex } from '#proto/bytes.ts';
import { decodeCommit } from '#proto/wire/commit.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import { until } from '#test/kit/actors/system.ts';
import { canMount, NEEDS_ROOT, type SmallDisk, smallDisk } from '#test/kit/machine/small-disk.ts';
import { type CalmRun, calmRun } from '#test/kit/node/calm-run.ts';
import { factsOfChain, factsOfSql } from '#test/kit/node/chain-facts.ts';
import {
  chainOfValidator,
  fatesOf,
  heightOf,
  publishedContents,
  topicLength,
  topicOf,
} from '#test/kit/node/fates.ts';
import { giveDatabase } from '#test/kit/node/new-database.ts';
import {
  killLaunched,
  lastWords,
  type Running,
  temporaryFolder,
} from '#test/kit/node/processes.ts';
import { VALIDATORS } from '#test/kit/node/validators.ts';
import { AT_FULL_SPEED, nodeStarter, type Pace, type Start } from '#test/kit/node/whole-node.ts';
import { random } from '#test/kit/simulator/random.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';

/** At this rate the load lasts until the node's last run, which processes the rest at full speed. */
const PACE: Pace = { perSecondMax: 1 };
const DISK_BYTES = 256 << 20;
/** How many disk-full exits to wait for, over all actors. A supervisor would give up after this many crashes. */
const WAITS = 10;
const SEEDS = (process.env.KILL9_SEEDS ?? '1').split(',').map(Number);

type Seen = { readonly height: number; readonly hash: string };

/** Every block that is on a validator's disk or was published on the bus. */
const seenIn = (dataDir: string): readonly Seen[] => {
  const onDisk = VALIDATORS.filter((name) => heightOf(dataDir, name) > 0).flatMap((name) =>
    chainOfValidator(dataDir, name).map(({ height, hash }) => ({ height, hash })),
  );
  const told = topicOf(dataDir, TOPICS.commits).flatMap(({ value }) => {
    const event = decodeCommit(value);
    return event.ok ? [{ height: event.value.height, hash: hex(event.value.blockHash) }] : [];
  });
  return [...onDisk, ...told];
};

/** Polls until `isThere` holds, and fails at once if the node exits. */
const whileRunning = (run: Running, isThere: () => boolean, lookMs: number): Promise<true> =>
  until(
    () => {
      const end = run.child.exitCode ?? run.child.signalCode;
      if (end !== null) throw new Error(`it ended with ${end}`);
      return isThere();
    },
    PATIENCE_MS,
    lookMs,
  );

const waitsOf = (run: Running): number =>
  run.output().split('"msg":"waits for its disk: ').length - 1;

/** Freezes the node with SIGSTOP at a moment when it has published something that is not yet committed. */
const stopAmidst = (run: Running, dataDir: string): Promise<true> =>
  whileRunning(
    run,
    () => {
      run.signal('SIGSTOP');
      if (fatesOf(dataDir).open.length > 0) return true;
      run.signal('SIGCONT');
      return false;
    },
    20,
  );

let calm: CalmRun;
beforeAll(async () => {
  calm = await calmRun();
});

describe.each(SEEDS)('a node in trouble, seed %i', (seed) => {
  const chance = random(seed);
  const seen: Seen[] = [];
  /** Without root the data folder lies on a disk that never becomes full. */
  let disk: SmallDisk | undefined;
  let place: ReturnType<typeof temporaryFolder>;
  let dataDir: string;
  let start: Start;
  let output = '';

  const starterOf = (folder: string): Promise<Start> =>
    nodeStarter({ dataDir: folder, source: [`--source=pcap:${calm.capture}`] });

  const grows = async (run: Running): Promise<void> => {
    const before = heightOf(dataDir, 'v1');
    await whileRunning(run, () => heightOf(dataDir, 'v1') > before, 50);
  };

  const kill = async (run: Running): Promise<void> => {
    run.signal('SIGKILL');
    expect((await run.done).signal).toBe('SIGKILL');
    output += run.output();
  };

  beforeAll(async () => {
    disk = canMount ? smallDisk(DISK_BYTES) : undefined;
    place = disk ?? temporaryFolder('cybermesh-survival-');
    dataDir = path.join(place.path, 'data');
    await giveDatabase(dataDir);
    calm.giveIdentity(dataDir);
    start = await starterOf(dataDir);
  });
  afterEach(async () => {
    // A node that a failed test has left would hold the data folder against the next test, and keep the disk mounted.
    await killLaunched();
    disk?.free();
  });
  afterAll(() => place.remove());

  describe.skipIf(!canMount)(`on a small disk ${NEEDS_ROOT}`, () => {
    test('a first start on a full disk is refused, and leaves nothing that would stop the next one', async () => {
      const empty = path.join(place.path, 'empty');
      mkdirSync(empty);
      disk!.fill();
      const refused = await (await starterOf(empty))(AT_FULL_SPEED).done;
      expect([refused.code, refused.stderr]).toEqual([
        1,
        expect.stringMatching(/the data folder .* cannot be used: its disk is full: make room/),
      ]);
      expect(readdirSync(empty)).toEqual([]);
    });

    test('filled in the middle, the node says which disk and what to do, waits for as long as it takes, and goes on by itself; killed while it is full, it starts only when there is room', async () => {
      const run = start(PACE);
      await run.saw(/every actor runs/);
      disk!.fill();
      expect(topicLength(dataDir, TOPICS.anomalies)).toBeLessThan(calm.expected.length);
      await whileRunning(run, () => waitsOf(run) >= WAITS, 100);
      // Any store may be the first to fail. If it is the signer's, the validators have nothing to write.
      expect(run.output()).toMatch(
        new RegExp(`${dataDir}/(?:\\w+/)+\\w+\\.sqlite: the disk is full; make room on the disk`),
      );
      const goesOn = grows(run);
      disk!.free();
      await goesOn;

      const waits = waitsOf(run);
      // The node can free room itself, as when it gives up a half-made SQL database, and would then never wait.
      const waitsAgain = (): boolean => {
        disk!.fill();
        return waitsOf(run) > waits;
      };
      await whileRunning(run, waitsAgain, 100);
      await kill(run);
      // Files that were deleted but open are gone with their process, and their room is free.
      disk!.fill();
      const refused = await start(PACE).done;
      expect(refused.code).toBe(1);
      expect(refused.stderr).toMatch(/^error: .*disk is full.*make room/m);
    });

    test('a data folder on a read-only disk is refused by name, with what to do', async () => {
      disk!.readOnly(true);
      const refused = await start(AT_FULL_SPEED).done;
      disk!.readOnly(false);
      expect([refused.code, refused.stderr]).toEqual([
        1,
        expect.stringMatching(/the data folder .* its disk is read-only: .*repair or remount it/),
      ]);
    });
  });

  test('killed with -9 amidst its load and while it recovers, it loses no block, doubles none, skips no flow, and SQL agrees', async () => {
    const loaded = start(PACE);
    for (let blocks = chance.int(1, 4); blocks > 0; blocks--) await grows(loaded);
    await pause(chance.int(0, 200));
    await stopAmidst(loaded, dataDir);
    await kill(loaded);
    seen.push(...seenIn(dataDir));
    expect(seen.length).toBeGreaterThan(0);

    const recovering = start(PACE);
    await recovering.saw(/"ready"/);
    await pause(chance.int(0, 1500));
    await kill(recovering);
    seen.push(...seenIn(dataDir));

    const last = start(AT_FULL_SPEED);
    expect((await last.done).code, lastWords(last.output())).toBe(0);
    expect(output + last.output()).not.toContain('proof of misbehaviour');
    const chain = chainOfValidator(dataDir, 'v1');
    expect(seen.map(({ height }) => ({ height, hash: chain[height - 1]?.hash }))).toEqual(seen);
    expect(fatesOf(dataDir)).toMatchObject({ forks: [], twice: [], invented: [], open: [] });
    expect(publishedContents(dataDir)).toEqual(calm.expected);
    expect(await factsOfSql(dataDir)).toEqual(factsOfChain(dataDir));
  });
});
