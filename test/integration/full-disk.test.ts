/** A whole node on a disk that is full at the start, or becomes so in the middle. */
import { mkdirSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { TOPICS } from '#proto/wire/topics.ts';
import { until } from '#test/kit/actors/system.ts';
import { canMount, NEEDS_ROOT, type SmallDisk, smallDisk } from '#test/kit/machine/small-disk.ts';
import { type CalmRun, calmRun } from '#test/kit/node/calm-run.ts';
import { factsOfChain, factsOfSql } from '#test/kit/node/chain-facts.ts';
import { fatesOf, heightOf, publishedContents, topicLength } from '#test/kit/node/fates.ts';
import { giveDatabase } from '#test/kit/node/new-database.ts';
import { lastWords, type Running } from '#test/kit/node/processes.ts';
import { AT_FULL_SPEED, nodeStarter, type Pace } from '#test/kit/node/whole-node.ts';

/** The load lasts beyond the moment at which the disk is filled. */
const PACE: Pace = { perSecondMax: 1 };
const RUN_MS = 900_000;
const DISK_BYTES = 256 << 20;
/** Ends for want of room, of all actors: more than a supervisor takes of crashes. */
const WAITS = 12;

let calm: CalmRun;

const starter = (dataDir: string): Promise<(pace: Pace) => Running> =>
  nodeStarter({ dataDir, source: [`--source=pcap:${calm.capture}`] });

/** So many ends for want of room, all actors together. */
const waited = (run: Running, times: number): Promise<true> =>
  until(
    () => {
      if (run.child.exitCode !== null) throw new Error(`it ended: ${lastWords(run.output())}`);
      return run.output().split('"msg":"waits for its disk: ').length > times;
    },
    RUN_MS,
    100,
  );

describe.skipIf(!canMount)(`a node on a full disk ${NEEDS_ROOT}`, () => {
  let disk: SmallDisk;
  beforeAll(async () => {
    calm = await calmRun();
    disk = smallDisk(DISK_BYTES);
  }, RUN_MS);
  afterEach(() => disk.free());
  afterAll(() => disk.remove());

  const prepare = async (dataDir: string): Promise<void> => {
    await giveDatabase(dataDir);
    calm.giveIdentity(dataDir);
  };

  /** Fills the disk when everything runs, and while there is load. */
  const fillInTheMidst = async (run: Running, dataDir: string): Promise<void> => {
    await run.saw(/every actor runs/);
    disk.fill();
    expect(topicLength(dataDir, TOPICS.anomalies)).toBeLessThan(calm.expected.length);
  };

  const agrees = async (dataDir: string): Promise<void> => {
    const { forks, twice, invented, open } = fatesOf(dataDir);
    expect({ forks, twice, invented, open }).toEqual({
      forks: [],
      twice: [],
      invented: [],
      open: [],
    });
    expect(publishedContents(dataDir)).toEqual(calm.expected);
    expect(await factsOfSql(dataDir)).toEqual(factsOfChain(dataDir));
  };

  /** Nothing is written on a full disk, so a first start leaves nothing that would stop the next one. */
  const isRefusedOnFullDisk = async (dataDir: string): Promise<void> => {
    mkdirSync(dataDir);
    disk.fill();
    const refused = await (await starter(dataDir))(AT_FULL_SPEED).done;
    expect([refused.code, refused.stderr]).toEqual([
      1,
      expect.stringMatching(/the data folder .* cannot be used: its disk is full: make room/),
    ]);
    expect(readdirSync(dataDir)).toEqual([]);
    disk.free();
  };

  test('full at the first start, killed while it is full, and filled once more: the node says which disk and what to do, waits for as long as it takes, and goes on by itself', {
    timeout: 3 * RUN_MS,
  }, async () => {
    const dataDir = path.join(disk.path, 'data');
    await isRefusedOnFullDisk(dataDir);
    await prepare(dataDir);
    const start = await starter(dataDir);

    const killed = start(PACE);
    await fillInTheMidst(killed, dataDir);
    await waited(killed, 1);
    killed.signal('SIGKILL');
    await killed.done;
    // Files that were deleted but open are gone with their process, and their room is free.
    disk.fill();
    const refused = await start(PACE).done;
    expect(refused.code).toBe(1);
    expect(refused.stderr).toMatch(/^error: .*disk is full.*make room/m);
    disk.free();

    const run = start(PACE);
    await fillInTheMidst(run, dataDir);
    await waited(run, WAITS);
    expect(run.child.exitCode).toBe(null);
    // Whoever writes first: where the signer waits, validators have nothing to write.
    expect(run.output()).toMatch(
      new RegExp(`${dataDir}/(?:\\w+/)+\\w+\\.sqlite: the disk is full; make room on the disk`),
    );
    const before = heightOf(dataDir, 'v1');
    disk.free();
    const done = await run.done;
    expect(done.code, lastWords(run.output())).toBe(0);
    expect(heightOf(dataDir, 'v1')).toBeGreaterThan(before);
    expect(killed.output() + run.output()).not.toContain('proof of misbehaviour');
    await agrees(dataDir);
  });

  test('a data folder on a read-only disk is refused by name, with what to do', async () => {
    const dataDir = path.join(disk.path, 'data');
    const start = await starter(dataDir);
    disk.readOnly(true);
    const refused = await start(AT_FULL_SPEED).done;
    disk.readOnly(false);
    expect([refused.code, refused.stderr]).toEqual([
      1,
      expect.stringMatching(/the data folder .* its disk is read-only: .*repair or remount it/),
    ]);
  });
});
