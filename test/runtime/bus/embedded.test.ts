import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openEmbedded } from '#runtime/bus/embedded.ts';
import { openLog } from '#runtime/bus/embedded-log.ts';
import { readBytes } from '#test/kit/machine/read-bytes.ts';
import { busContract } from './contract.ts';

const folder = mkdtempSync(join(tmpdir(), 'cybermesh-bus-'));
let atMs = 1;
const open = (name: string, topicBytesMax = 1 << 20, said?: string[], partitions = 3) =>
  openEmbedded({
    file: join(folder, `${name}.sqlite`),
    topics: ['a', 'b'],
    partitions,
    recordBytesMax: 65_536,
    topicBytesMax,
    now: () => atMs++,
    failed: (reason) => {
      if (said === undefined) throw new Error(reason);
      said.push(reason);
    },
    recovered: (text) => void said?.push(text),
  });

busContract('embedded', async (name) => open(name));

const large = { topic: 'a', key: 'x', value: new Uint8Array(20_000), headers: {} };

test('a full topic drops what every group has finished, then refuses and says who is behind', async () => {
  const said: string[] = [];
  const bus = open('full', 50_000, said);
  await bus.fetch('a', 'g', [], 10);
  expect(await bus.publish([large, large, large])).toMatchObject([
    { outcome: 'ok' },
    { outcome: 'ok' },
    { outcome: 'unavailable' },
  ]);
  expect(await bus.publish([large])).toMatchObject([{ outcome: 'unavailable' }]);
  expect(said).toEqual([expect.stringMatching(/^a is full .* g has not finished .*topicBytesMax/)]);
  const got = await bus.fetch('a', 'g', [], 10);
  if (got.outcome !== 'ok') throw new Error(got.outcome);
  await bus.commit('a', 'g', got.positions);
  expect(await bus.publish([large])).toMatchObject([{ outcome: 'ok', offset: 2 }]);
  expect(said.slice(1)).toEqual(['a has room again']);
  await bus.close();
});

test('a full topic that no group reads loses its oldest records, and never refuses', async () => {
  const bus = open('unread', 50_000);
  for (let k = 0; k < 6; k++) {
    const [outcome] = await bus.publish([{ ...large, key: `host ${k}`, headers: { k: `${k}` } }]);
    expect(outcome).toMatchObject({ outcome: 'ok' });
  }
  const got = await bus.fetch('a', 'a look', [], 10);
  if (got.outcome !== 'ok') throw new Error(got.outcome);
  expect(got.records.map(({ headers }) => headers.k).sort()).toEqual(['4', '5']);
  await bus.close();
});

test('a record that is larger than a whole topic is too large, and deletes nothing', async () => {
  const bus = open('whole', 50_000, []);
  const outcomes = await bus.publish([large, { ...large, value: new Uint8Array(60_000) }]);
  expect(outcomes).toMatchObject([{ outcome: 'ok' }, { outcome: 'too-large' }]);
  expect(await bus.fetch('a', 'g', [], 10)).toMatchObject({ records: { length: 1 } });
  await bus.close();
});

test('headers and keys count with their bytes towards the limits of a record and of a topic', async () => {
  const bus = open('headers', 50_000);
  const text = 'ü'.repeat(10_000);
  const worded = { ...large, value: new Uint8Array(0), headers: { detail: text } };
  const over = { ...worded, key: text, value: new Uint8Array(30_000) };
  expect(await bus.publish([over])).toEqual([{ outcome: 'too-large' }]);
  await bus.publish([worded, worded, worded]);
  expect(await bus.fetch('a', 'g', [], 10)).toMatchObject({ records: { length: 2 } });
  await bus.close();
});

test('a consumer that is behind gets the oldest records first, whatever their partitions', async () => {
  const bus = open('oldest');
  const keys = Array.from({ length: 12 }, (_, k) => `host ${k}`);
  await bus.publish(keys.map((key) => ({ ...large, key })));
  const read: string[] = [];
  for (let positions: readonly number[] = []; read.length < keys.length; ) {
    const got = await bus.fetch('a', 'g', positions, 2);
    if (got.outcome !== 'ok') throw new Error(got.outcome);
    read.push(...got.records.map(({ key }) => key));
    positions = got.positions;
  }
  expect(read).toEqual(keys);
  await bus.close();
});

test('a full topic deletes its finished records a few at a time, so no publisher waits for all of them', async () => {
  const bus = open('steps', 400_000);
  const small = Array.from({ length: 1000 }, () => ({ ...large, value: new Uint8Array(35) }));
  for (let k = 0; k < 5; k++) {
    await bus.commit('a', 'g', (await bus.ends('a', 'g')).ends);
    expect((await bus.publish(small)).every(({ outcome }) => outcome === 'ok')).toBe(true);
  }
  const got = await bus.fetch('a', 'a look', [], 5000);
  if (got.outcome !== 'ok') throw new Error(got.outcome);
  expect(got.records.length).toBeGreaterThan(3000);
  await bus.close();
});

test('a group that no longer reads does not keep a full topic from being written for ever', async () => {
  const before = open('left', 50_000);
  await before.commit('a', 'gone', [0, 0, 0]);
  await before.publish([large, large]);
  await before.close();
  const said: string[] = [];
  const bus = open('left', 50_000, said);
  const { ends } = await bus.ends('a', 'slow');
  await bus.commit('a', 'slow', ends);
  // The group is given time, because it may still be starting.
  expect(await bus.publish([large])).toMatchObject([{ outcome: 'unavailable' }]);
  // Setting the clock forward does not shorten that time.
  atMs += 3_600_000;
  expect(await bus.publish([large])).toMatchObject([{ outcome: 'unavailable' }]);
  const later = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 3_600_000);
  onTestFinished(() => later.mockRestore());
  expect(await bus.publish([large, large, large])).toMatchObject([
    { outcome: 'ok' },
    { outcome: 'ok' },
    { outcome: 'unavailable' },
  ]);
  expect(said).toContainEqual(expect.stringMatching(/^a keeps no records for gone any more/));
  expect(said.at(-1)).toMatch(/slow has not finished/);
  await bus.close();
});

test('fewer partitions in the settings hide no records that are in the log', async () => {
  const before = open('fewer');
  await before.publish([0, 1, 2, 3, 4, 5].map((k) => ({ ...large, key: `host ${k}` })));
  await before.close();
  const bus = open('fewer', undefined, undefined, 1);
  expect(await bus.fetch('a', 'g', [], 10)).toMatchObject({ records: { length: 6 } });
  await bus.close();
});

test('fewer partitions in the settings make no consumer read its topic again', async () => {
  const before = open('narrowed', undefined, undefined, 64);
  await before.publish([large]);
  const { ends } = await before.ends('a', 'g');
  await before.commit('a', 'g', ends);
  await before.close();
  const bus = open('narrowed');
  expect(await bus.fetch('a', 'g', ends, 10)).toMatchObject({ records: { length: 0 } });
  await bus.close();
});

test('a reader reaches the end of a partition whose records have all been deleted', async () => {
  const bus = open('emptied', 50_000);
  await bus.publish([{ ...large, key: 'y' }, large, large]);
  const { ends } = await bus.ends('a', 'g');
  expect(ends.toSorted()).toEqual([0, 1, 2]);
  const got = await bus.fetch('a', 'g', [], 10);
  expect(got).toMatchObject({ records: { length: 2 }, positions: ends });
  await bus.close();
});

test('a start does not read the records that the log has gathered', async () => {
  const before = open('gathered', 1 << 30);
  await before.publish(Array(200).fill(large));
  await before.close();
  const bytes = readBytes();
  const bus = open('gathered', 1 << 30);
  expect(readBytes() - bytes).toBeLessThan(200_000);
  await bus.close();
});

test('the size of a topic is known after records were dropped, and in a log of release 0.1.0', async () => {
  const bus = open('sized', 50_000);
  for (let k = 0; k < 6; k++) await bus.publish([{ ...large, key: `${k}` }]);
  await bus.close();
  const file = join(folder, 'sized.sqlite');
  const sizes = (): number[] => {
    const log = openLog(file);
    const found = ['a', 'b'].map(log.bytes);
    log.close();
    return found;
  };
  expect(sizes()).toEqual([2 * 20_065, 0]);
  const old = new DatabaseSync(file);
  old.exec('ALTER TABLE ends DROP COLUMN bytes; PRAGMA user_version = 1');
  old.close();
  expect(sizes()).toEqual([2 * 20_065, 0]);
});

test('a partition that was added keeps its records for a group that has not read it yet', async () => {
  const before = open('more', 50_000, [], 1);
  for (const group of ['fast', 'slow']) await before.commit('a', group, [0]);
  await before.close();
  const bus = open('more', 50_000, []);
  const added = { ...large, key: 'y' };
  expect(await bus.publish([added, added])).toMatchObject([{ partition: 1 }, { partition: 1 }]);
  await bus.commit('a', 'fast', (await bus.ends('a', 'fast')).ends);
  await bus.publish([large]);
  const got = await bus.fetch('a', 'slow', [], 10);
  expect(got.outcome === 'ok' && got.records.map(({ key }) => key)).toEqual(['y', 'y']);
  await bus.commit('a', 'slow', (await bus.ends('a', 'slow')).ends);
  expect(await bus.publish([large])).toMatchObject([{ outcome: 'ok' }]);
  await bus.close();
});

test('a late commit for a log that has been replaced skips and deletes nothing of the new one', async () => {
  const bus = open('replaced', 50_000, []);
  await bus.commit('a', 'g', [900, 900, 900]);
  await bus.publish([large, large]);
  expect.soft(await bus.fetch('a', 'g', [], 10)).toMatchObject({ records: { length: 2 } });
  expect(await bus.publish([large])).toEqual([{ outcome: 'unavailable' }]);
  await bus.close();
});
