/** Three real brokers test replication, leader failover, too few in-sync replicas, and two nodes in one consumer group. */
import { setTimeout as pause } from 'node:timers/promises';
import { Kafka as Client } from 'kafkajs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { partitionOf } from '#runtime/bus/driver.ts';
import { kafkaTypeOf, UNKNOWN_TOPIC } from '#runtime/bus/kafka/faults.ts';
import { openLink } from '#runtime/bus/kafka/link.ts';
import type { KafkaSettings, NewTopics } from '#runtime/bus/kafka/settings.ts';
import type { BusRecord } from '#runtime/bus/record.ts';
import { until } from '#test/kit/actors/system.ts';
import { KAFKA_VERSIONS, kafkaNeeds } from '#test/kit/kafka/broker.ts';
import { type KafkaBus, openBus } from '#test/kit/kafka/bus.ts';
import { type ClusterNode, type KafkaCluster, startCluster } from '#test/kit/kafka/cluster.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';

const version = process.env.KAFKA_VERSION ?? KAFKA_VERSIONS.four;
const CREATE = { partitions: 3, replication: 3, retentionMs: 3_600_000 } as const;
const KEYS = 12;
const EACH = 40;

const textOf = (record: BusRecord): string => new TextDecoder().decode(record.value);
const message = (topic: string, key: string, text: string) => ({
  ...{ topic, key, headers: {} },
  value: new TextEncoder().encode(text),
});

/** Publishes a message and retries after `unavailable`, as our actors do. */
const insist = async (bus: KafkaBus, one: ReturnType<typeof message>): Promise<void> => {
  const untilMs = Date.now() + PATIENCE_MS;
  for (;;) {
    const [outcome] = await bus.publish([one]);
    if (outcome!.outcome === 'ok') return;
    expect(outcome).toEqual({ outcome: 'unavailable' });
    if (Date.now() > untilMs)
      throw new Error(`${one.topic} takes nothing: ${JSON.stringify(bus.said.at(-1))}`);
    await pause(50);
  }
};

/** Reads and commits `count` records, from the group's committed offsets or else from the beginning. */
const reading = async (bus: KafkaBus, topic: string, group: string, count: number) => {
  const records: BusRecord[] = [];
  let positions: readonly number[] = [];
  const untilMs = Date.now() + PATIENCE_MS;
  while (records.length < count) {
    if (Date.now() > untilMs) throw new Error(`${records.length} of ${count} read of ${topic}`);
    const page = await bus.fetch(topic, group, positions, 100);
    if (page.outcome === 'ok') {
      records.push(...page.records);
      positions = page.positions;
      await bus.commit(topic, group, positions);
    }
    if (page.outcome !== 'ok' || page.records.length === 0) await pause(20);
  }
  return records;
};

const numbered = (keys: number, each: number): string[] =>
  Array.from({ length: keys * each }, (_, n) => `${n % keys}:${Math.floor(n / keys)}`);

describe.skipIf(kafkaNeeds() !== '')(
  `Kafka ${version}, three brokers (needs java, mvn and openssl)`,
  () => {
    let cluster: KafkaCluster;
    /** An address at which nothing listens. It comes first in every list of brokers. */
    let nobody: string;
    beforeAll(async () => {
      cluster = await startCluster(version);
      nobody = `127.0.0.1:${await freePort()}`;
    });
    afterAll(() => cluster.remove());

    const open = (topics: readonly string[], create: NewTopics = CREATE): Promise<KafkaBus> =>
      openBus({ ports: { plain: 0 } }, topics, {
        brokers: [nobody, ...cluster.addresses],
        create,
        deliveryMs: 1000,
        requestMs: 2500,
      });
    const admin = async <T>(
      ask: (admin: ReturnType<Client['admin']>) => Promise<T>,
    ): Promise<T> => {
      const client = new Client({ brokers: [...cluster.addresses], logLevel: 0 });
      const one = client.admin();
      await one.connect();
      try {
        return await ask(one);
      } finally {
        await one.disconnect();
      }
    };
    /** The broker that is asked may not have heard of a new topic yet. */
    const onceKnown = <T>(ask: () => Promise<T>): Promise<T> =>
      until(() =>
        ask().catch((fault) => {
          if (kafkaTypeOf(fault) !== UNKNOWN_TOPIC) throw fault;
          return undefined;
        }),
      );
    const metadataOf = (topic: string) =>
      onceKnown(() => admin((one) => one.fetchTopicMetadata({ topics: [topic] })));
    /** A plain client of kafkajs refuses the whole answer if a partition has no leader. */
    const leadersOf = async (topic: string): Promise<readonly number[]> => {
      const settings: Partial<KafkaSettings> = {
        brokers: cluster.addresses,
        clientId: 'test',
        requestMs: 60_000,
        now: Date.now,
      };
      const link = openLink(settings as KafkaSettings);
      return onceKnown(() => link.place(topic)).finally(link.close);
    };
    const inSync = async (topic: string): Promise<readonly number[]> => {
      const { topics } = await metadataOf(topic);
      return topics[0]!.partitions.map(({ isr }) => isr.length);
    };
    const withId = (id: number): ClusterNode => cluster.nodes.find((one) => one.id === id)!;

    test('a topic that it makes has three copies, of which two must have a record; an address of nobody is passed over', async () => {
      const bus = await open(['made']);
      await insist(bus, message('made', 'k', 'x'));
      const { topics } = await metadataOf('made');
      expect(topics[0]!.partitions.map(({ replicas }) => replicas.length)).toEqual([3, 3, 3]);
      const { resources } = await admin((one) =>
        one.describeConfigs({
          includeSynonyms: false,
          resources: [{ type: 2, name: 'made', configNames: ['min.insync.replicas'] }],
        }),
      );
      expect(resources[0]!.configEntries[0]!.configValue).toBe('2');
      await bus.close();
    });

    test('a partition without a leader waits alone: the others are written and read, and its records arrive when it is back', async () => {
      const { length: partitions } = cluster.nodes;
      const create = { partitions, replication: 1, retentionMs: 3_600_000 };
      const bus = await open(['alone'], create);
      /** A key for each partition. */
      const keys = [...Array(partitions).keys()].map(
        (part) => [...Array(99).keys()].find((n) => partitionOf(`k${n}`, partitions) === part)!,
      );
      const all = (text: string) => keys.map((key) => message('alone', `k${key}`, text));
      await Promise.all(all('before').map((one) => insist(bus, one)));
      const leaders = await leadersOf('alone');
      const lost = leaders.findIndex((id) => id !== cluster.nodes.at(-1)!.id);
      const others = keys.filter((_, part) => part !== lost).map((key) => `k${key}`);
      await withId(leaders[lost]!).kill();
      await expect
        .poll(async () => (await leadersOf('alone'))[lost], { timeout: PATIENCE_MS })
        .toBe(-1);
      const waiting = insist(bus, all('after')[lost]!);
      await Promise.all(
        all('after').flatMap((one, part) => (part === lost ? [] : insist(bus, one))),
      );
      // A second consumer starts without committed offsets, while the first offset of the leaderless partition is unknown.
      const late = await open(['alone'], create);
      const seen = await reading(late, 'alone', 'g', 2 * others.length);
      expect(seen.map((one) => `${one.key} ${textOf(one)}`).toSorted()).toEqual(
        others.flatMap((key) => [`${key} after`, `${key} before`]).toSorted(),
      );
      await until(() =>
        bus.said.some(({ text }) => text.includes(`to partition ${lost} of alone`)),
      );
      await until(async () => {
        await late.fetch('alone', 'g', [], 10);
        return late.said.some(({ text }) => /waits for some partitions of alone/.test(text));
      }, PATIENCE_MS);
      await withId(leaders[lost]!).start();
      await waiting;
      const rest = await reading(late, 'alone', 'g', 2);
      expect(rest.map(textOf)).toEqual(['before', 'after']);
      expect(late.said.filter(({ text }) => /had not read|made anew/.test(text))).toEqual([]);
      await Promise.all([bus.close(), late.close()]);
    });

    test('two nodes of one group each read everything, and the one that takes over begins at the mark of both', async () => {
      const [one, other] = [await open(['shared']), await open(['shared'])];
      for (let n = 0; n < 30; n++) await insist(one, message('shared', `k${n}`, String(n)));
      const wanted = Array.from({ length: 30 }, (_, n) => String(n)).toSorted();
      const read = await Promise.all([
        reading(one, 'shared', 'g', 30),
        reading(other, 'shared', 'g', 30),
      ]);
      for (const records of read) expect(records.map(textOf).toSorted()).toEqual(wanted);
      await Promise.all([one.close(), other.close()]);
      const heir = await open(['shared']);
      await insist(heir, message('shared', 'k0', 'new'));
      expect((await reading(heir, 'shared', 'g', 1)).map(textOf)).toEqual(['new']);
      await heir.close();
    });

    // Starting a broker takes seconds of processor time, so the last test continues with the cluster that the previous one left.
    describe('that lose one broker after the other', () => {
      let few: KafkaBus;
      let dead: ClusterNode;
      beforeAll(async () => {
        few = await open(['few']);
        // A restarted broker cannot become a leader until its replicas are in sync.
        await until(async () => (await inSync('few')).every((copies) => copies === 3));
        await insist(few, message('few', 'k', 'before'));
        // Followers learn the high watermark with the next record. Without this one, the last surviving broker
        // could hide `before` from consumers, because it cannot advance the watermark alone.
        await insist(few, message('few', 'k', 'more'));
      });

      test('a leader killed with -9 under load: another one leads, nothing is lost, nothing twice, each key in order', async () => {
        const bus = await open(['moved']);
        let placed = 0;
        const publishing = Array.from({ length: KEYS }, async (_, key) => {
          for (let n = 0; n < EACH; n++) {
            await insist(bus, message('moved', `k${key}`, `${key}:${n}`));
            placed++;
          }
        });
        const consuming = reading(bus, 'moved', 'g', KEYS * EACH);
        await until(() => placed >= (KEYS * EACH) / 3, PATIENCE_MS);
        const leaders = await leadersOf('moved');
        const partition = leaders.findIndex((id) => id !== cluster.nodes.at(-1)!.id);
        const leader = leaders[partition]!;
        await withId(leader).kill();
        await Promise.all(publishing);
        const seen = await consuming;
        expect((await leadersOf('moved'))[partition]).not.toBe(leader);
        expect(seen.map(textOf).toSorted()).toEqual(numbered(KEYS, EACH).toSorted());
        for (let key = 0; key < KEYS; key++) {
          const own = seen.filter((one) => one.key === `k${key}`).map(textOf);
          expect(own).toEqual(Array.from({ length: EACH }, (_, n) => `${key}:${n}`));
        }
        dead = withId(leader);
        await bus.close();
      });

      test('with one copy of three left a publisher is told to wait and the log says why; with a second one it goes on', async () => {
        await cluster.nodes.find((one) => one !== dead)!.kill();
        const after = insist(few, message('few', 'k', 'after'));
        const isSaid = (): boolean =>
          few.said.some(({ text }) =>
            /min\.insync\.replicas asks for \(NOT_ENOUGH_REPLICAS/.test(text),
          );
        await until(isSaid, PATIENCE_MS, 50);
        const said = few.said.find(({ text }) => /NOT_ENOUGH/.test(text))!;
        expect(said.fields!.remedy).toMatch(/bring the missing brokers back/);
        // The acknowledged record can still be read.
        expect((await reading(few, 'few', 'early', 1)).map(textOf)[0]).toBe('before');
        await dead.start();
        await after;
        expect((await reading(few, 'few', 'late', 3)).map(textOf)).toEqual([
          'before',
          'more',
          'after',
        ]);
        expect(await few.fetch('few', 'late', [], 10)).toMatchObject({ records: [] });
        // Fetches succeeded throughout, which must not be logged as a recovery of publishing.
        const news = few.said.filter(({ text }) => /^publishing to few works/.test(text));
        expect(news).toHaveLength(1);
        await few.close();
      });
    });
  },
);
