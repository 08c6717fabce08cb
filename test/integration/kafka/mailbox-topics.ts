/** What a durable mailbox makes of a topic that has changed while its node was away. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { type Admin, Kafka as Client } from 'kafkajs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { address, delivery, type IoPort, u32 } from '#runtime/actor.ts';
import { partitionOf } from '#runtime/bus/driver.ts';
import type { Self } from '#runtime/durable/core.ts';
import { openDesk } from '#runtime/durable/desk.ts';
import { sealed } from '#runtime/durable/letter.ts';
import { openTopic, written } from '#runtime/durable/topic.ts';
import { until } from '#test/kit/actors/system.ts';
import { CREATE, openBus } from '#test/kit/kafka/bus.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { broker, insist, onBroker, plainAddress, remove } from './broker.ts';

const { declaration } = address('shop', { order: delivery({ id: u32 }) });

/** Writes a record for each order, and makes the topic where it is missing. */
const write = async (
  topic: string,
  ids: readonly number[],
  partitions = 1,
  sender = 'till',
): Promise<void> => {
  const bus = await openBus(broker, [topic], { create: { ...CREATE, partitions } });
  for (const n of ids) {
    const from = { sender, n, trace: '' };
    const letter = sealed(declaration, { kind: 'order', id: n } as never, from);
    const value = written([{ letter, delivery: { from: 0, n, gap: 0 } }]).slice();
    await insist(bus, { topic, key: sender, value, headers: {} });
  }
  await bus.close();
};

onBroker('the topic of a mailbox', () => {
  const made = temporaryFolder('mailbox-topics-');
  let admin: Admin;
  beforeAll(async () => {
    admin = new Client({ brokers: [plainAddress()], logLevel: 0 }).admin();
    await admin.connect();
  });
  afterAll(async () => {
    await admin.disconnect();
    made.remove();
  });

  /** The mailbox runs until it has the order `last`, or has logged an error that matches it. Returns all orders that it has ever read, and the errors of this run. */
  const readUpTo = async (topic: string, last: number | RegExp) => {
    const errors: string[] = [];
    const port = {
      ...{ dataDir: path.join(made.path, topic), path: 'shop', now: Date.now },
      ...{ deliver: () => true, gauge: () => {} },
      log: (level: string, text: string) => level === 'error' && errors.push(text),
    } as unknown as IoPort<Self>;
    const keeping = { actor: 'shop', path: 'shop', isHere: true, maxMb: 1 };
    const desk = openDesk(declaration, keeping, port);
    const post = await openTopic(topic, { brokers: [plainAddress()] }, port, desk);
    const ids = (): number[] => desk.letters.after(0, 100).map(({ n }) => n);
    const isThere = (): boolean =>
      typeof last === 'number' ? ids().includes(last) : errors.some((one) => last.test(one));
    try {
      await Promise.race([post.read(), until(isThere)]);
      return { ids: ids(), errors };
    } finally {
      await post.close();
      desk.letters.close();
    }
  };
  /** Gives the store the first version of its schema, in which a mark is an offset and nothing else. */
  const withPlainMarks = (topic: string): void => {
    using store = new DatabaseSync(path.join(made.path, topic, 'letters.sqlite'));
    store.exec(`UPDATE letters SET layout = (SELECT text FROM layouts); DROP TABLE layouts;
      ALTER TABLE letters DROP COLUMN layout_id; DROP TABLE last_records; PRAGMA user_version = 1`);
  };
  const anew = [expect.stringMatching(/was deleted and recreated: it is read from its beginning/)];

  test.each([
    ['remade', () => {}],
    ['remade-plain', withPlainMarks],
  ])(
    'is read from its beginning when it was made anew and is longer (%s)',
    async (topic, change) => {
      await write(topic, [1, 2]);
      await readUpTo(topic, 2);
      change(topic);
      await remove(admin, topic);
      await write(topic, [3, 4, 5]);
      expect(await readUpTo(topic, 5)).toEqual({ ids: [1, 2, 3, 4, 5], errors: anew });
    },
  );

  test('is known to be another one even where its record at the mark repeats a known delivery', async () => {
    await write('repeats', [1, 2]);
    await readUpTo('repeats', 2);
    await remove(admin, 'repeats');
    await write('repeats', [3, 2, 4]);
    expect(await readUpTo('repeats', 4)).toEqual({ ids: [1, 2, 3, 4], errors: anew });
  });

  test('is read to its end when it was made anew with fewer partitions', async () => {
    await write('fewer', [1], 7);
    await readUpTo('fewer', 1);
    await remove(admin, 'fewer');
    const later = Array.from({ length: 70 }, (_, k) => k + 2); // more than one fetch brings
    await write('fewer', later);
    expect(await readUpTo('fewer', 71)).toEqual({ ids: [1, ...later], errors: anew });
  });

  test("is not read beyond damage on the broker's disk until that batch is given up", async () => {
    const topic = 'damaged';
    await write(topic, [1, 2, 3]);
    const file = path.join(broker.folder, 'data', `${topic}-0`, `${'0'.repeat(20)}.log`);
    const log = readFileSync(file);
    // The three batches have the same size, so this is the end of the second one's letter.
    log[(2 * log.length) / 3 - 2]! ^= 1;
    writeFileSync(file, log, { flag: 'r+' });
    const errors = [expect.stringContaining('the batch at offset 1 of partition 0 is damaged')];
    expect(await readUpTo(topic, /damaged/)).toEqual({ ids: [1], errors });
    await admin.fetchTopicOffsets(topic); // The client learns who leads the partition.
    await admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: '2' }] });
    expect((await readUpTo(topic, 3)).ids).toEqual([1, 3]);
  });

  test('is said once to have dropped unread letters, although their partition stays empty', async () => {
    const topic = 'expired';
    await write(topic, [1], 2);
    await readUpTo(topic, 1);
    await write(topic, [2, 3]);
    await admin.fetchTopicOffsets(topic); // The client learns who leads the partition.
    const partitions = [{ partition: partitionOf('till', 2), offset: '3' }];
    await admin.deleteTopicRecords({ topic, partitions });
    // This sender writes to the other partition.
    await write(topic, [4], 2, 'till1');
    const errors = ['expired dropped records that shop had not read'];
    expect(await readUpTo(topic, 4)).toEqual({ ids: [1, 4], errors });
    await write(topic, [5], 2, 'till1');
    expect(await readUpTo(topic, 5)).toEqual({ ids: [1, 4, 5], errors: [] });
    await write(topic, [6]);
    expect(await readUpTo(topic, 6)).toEqual({ ids: [1, 4, 5, 6], errors: [] });
  });

  test('is not taken for a new one when it has grown, or has dropped what was read', async () => {
    await write('same', [1]);
    await readUpTo('same', 1);
    await write('same', [2]);
    expect(await readUpTo('same', 2)).toEqual({ ids: [1, 2], errors: [] });
    withPlainMarks('same');
    await write('same', [3]);
    expect(await readUpTo('same', 3)).toEqual({ ids: [1, 2, 3], errors: [] });
    await admin.fetchTopicOffsets('same'); // The client learns who leads the partition.
    await admin.deleteTopicRecords({ topic: 'same', partitions: [{ partition: 0, offset: '3' }] });
    await write('same', [4]);
    expect(await readUpTo('same', 4)).toEqual({ ids: [1, 2, 3, 4], errors: [] });
  });
});
