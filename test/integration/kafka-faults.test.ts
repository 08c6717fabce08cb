/** Faults that a single real broker cannot produce: leader changes, brokers that leave and return, and late responses. */
import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { openKafka } from '#runtime/bus/kafka/driver.ts';
import type { KafkaSettings } from '#runtime/bus/kafka/settings.ts';
import { BEGINNING } from '#runtime/bus/protocol.ts';
import { until } from '#test/kit/actors/system.ts';
import { type KafkaMock, mockNeeds, startMock } from '#test/kit/kafka/mock.ts';

const NODES = 3;
const PARTITIONS = 6;
const KEYS = 12;
const EACH = 250;
const OFFSET_COMMIT = 8;
const COORDINATOR_LOAD_IN_PROGRESS = 14;
const NOT_COORDINATOR = 16;
const NEVER_MS = 1_000_000;

describe.skipIf(mockNeeds() !== '')(
  'Kafka, three mock nodes (needs gcc and librdkafka-dev)',
  () => {
    let mock: KafkaMock;
    beforeAll(async () => {
      mock = await startMock(NODES, [
        `t:${PARTITIONS}`,
        `lame:${NODES}`,
        `mute:${NODES}`,
        'solo:1',
      ]);
    });
    afterAll(() => mock.close());

    const open = (given: Partial<KafkaSettings> = {}) =>
      openKafka({
        brokers: mock.brokers,
        clientId: 'test',
        tls: undefined,
        sasl: undefined,
        topics: ['t'],
        create: undefined,
        groupPrefix: '',
        recordBytesMax: 65_536,
        deliveryMs: 1000,
        requestMs: 2500,
        now: Date.now,
        say: () => undefined,
        appended: () => undefined,
        ends: () => undefined,
        ...given,
      });

    /**
     * Moves every leader in rounds that are 300 ms apart. In between, a partition has no leader for 700 ms, a
     * broker is down for 700 ms, or a broker responds 400 ms late.
     */
    const disturb = async (isOver: () => boolean): Promise<void> => {
      for (let round = 0; !isOver(); round++) {
        const node = 1 + (round % NODES);
        for (let part = 0; part < PARTITIONS; part++) {
          await mock.tell(`leader t ${part} ${1 + ((part + round) % NODES)}`);
        }
        if (round % 3 === 0) {
          await mock.tell(`leader t ${round % PARTITIONS} -1`);
          await pause(700);
          await mock.tell(`leader t ${round % PARTITIONS} ${node}`);
        } else if (round % 3 === 1) {
          await mock.tell(`down ${node}`);
          await pause(700);
          await mock.tell(`up ${node}`);
        } else if (round % 3 === 2) {
          await mock.tell(`rtt ${node} 400`);
          await pause(600);
          await mock.tell(`rtt ${node} 0`);
        }
        await pause(300);
      }
    };

    test('while leaders move and nodes go and come, nothing is lost and each key stays in order', async () => {
      const bus = await open();
      let over = false;
      const disturbing = disturb(() => over);
      const publishing = [...Array(KEYS).keys()].map(async (key) => {
        for (let n = 0; n < EACH; n++) {
          const value = new TextEncoder().encode(`${key}:${n}`);
          for (;;) {
            const [outcome] = await bus.publish([
              { topic: 't', key: `k${key}`, value, headers: {} },
            ]);
            if (outcome!.outcome === 'ok') break;
            expect(outcome).toEqual({ outcome: 'unavailable' });
            await pause(30);
          }
          await pause(4);
        }
      });
      const seen = new Map<string, number[]>();
      let missing = KEYS * EACH;
      let positions: readonly number[] = [];
      const consuming = (async () => {
        while (missing > 0) {
          const page = await bus.fetch('t', 'g', positions, 100);
          if (page.outcome === 'ok') {
            positions = page.positions;
            for (const { key, value } of page.records) {
              const n = Number(new TextDecoder().decode(value).split(':')[1]);
              const own = seen.get(key) ?? [];
              // Unlike a real broker, the mock does not deduplicate retries, so only the first occurrence counts.
              if (!own.includes(n)) {
                seen.set(key, [...own, n]);
                missing--;
              }
            }
            await bus.commit('t', 'g', positions);
          }
          await pause(20);
        }
      })();
      await Promise.all(publishing);
      over = true;
      await disturbing;
      await consuming;
      for (const own of seen.values()) expect(own).toEqual([...Array(EACH).keys()]);
      await bus.close();
      const again = await open();
      expect(await again.fetch('t', 'g', [], 10)).toMatchObject({ outcome: 'ok', records: [] });
      await again.close();
    });

    test.each([{ error: COORDINATOR_LOAD_IN_PROGRESS }, { error: NOT_COORDINATOR }])(
      'marks that a coordinator does not take at once (error $error) are written by an orderly end',
      async ({ error }) => {
        const bus = await open();
        const group = `late-${error}`;
        const message = { topic: 't', key: 'k', value: new Uint8Array(1), headers: {} };
        await until(async () => (await bus.publish([message]))[0]!.outcome === 'ok');
        const page = await until(async () => {
          const found = await bus.fetch('t', group, [], 10_000);
          return found.outcome === 'ok' && found.records.length > 0 && found;
        });
        await mock.tell(`refuse ${OFFSET_COMMIT} ${error} 3`);
        await bus.commit('t', group, page.positions);
        await bus.close();
        const again = await open();
        expect((await again.ends('t', group)).committed).toEqual(page.positions);
        await again.close();
      },
    );

    /** A bus whose topic has a partition on each node. The last node stays a leader, but cannot be reached. */
    const openLame = async () => {
      for (let part = 0; part < NODES; part++) await mock.tell(`leader lame ${part} ${part + 1}`);
      await mock.tell(`down ${NODES}`);
      const said: string[] = [];
      const bus = await open({
        ...{ topics: ['lame', 'solo'], deliveryMs: 200 },
        say: (_, text) => void said.push(text),
      });
      onTestFinished(async () => {
        await mock.tell(`up ${NODES}`);
        await bus.close();
      });
      const publishToAll = () =>
        bus.publish(
          Array.from({ length: KEYS }, (_, k) => {
            return { topic: 'lame', key: `k${k}`, value: randomBytes(8), headers: {} };
          }),
        );
      return { bus, said, publishToAll };
    };

    test('a publisher that cannot reach one broker says so once, although the others answer', async () => {
      const { said, publishToAll } = await openLame();
      await until(async () => (await publishToAll()) && said.length > 0);
      await mock.tell(`up ${NODES}`);
      await until(async () => (await publishToAll()) && said.length > 1);
      expect(said).toEqual([
        expect.stringMatching(/^the bus waits for publishing to partition 2 of lame: /),
        'publishing to partition 2 of lame works again',
      ]);
    });

    test('a consumer without positions reads the partitions of the other brokers, and the rest when their broker is back', async () => {
      const { publishToAll } = await openLame();
      await mock.tell(`up ${NODES}`);
      await until(async () => (await publishToAll()).every(({ outcome }) => outcome === 'ok'));
      const late = await openLame();
      const seen = new Set<number>();
      let positions: readonly number[] = [];
      const read = async (): Promise<void> => {
        const page = await late.bus.fetch('lame', 'late', positions, 10_000);
        if (page.outcome !== 'ok') return;
        for (const { partition } of page.records) seen.add(partition);
        positions = page.positions;
      };
      await until(() => read().then(() => late.said.length > 0));
      expect(late.said).toEqual([expect.stringMatching(/waits for some partitions of lame: /)]);
      expect([...seen].toSorted()).toEqual([0, 1]);
      await mock.tell(`up ${NODES}`);
      await until(() => read().then(() => seen.has(2)));
    });

    test('a consumer whose whole topic is on the broker that cannot be reached says so', async () => {
      await mock.tell(`leader solo 0 ${NODES}`);
      const { bus, said } = await openLame();
      await until(async () => {
        for (const topic of ['solo', 'lame']) await bus.fetch(topic, 'g', [0], 1);
        return said.some((text) => text.startsWith('the bus waits for solo: '));
      });
    });

    /** The last node still accepts connections, but answers nothing. */
    const mute = async (): Promise<void> => {
      await mock.tell(`rtt ${NODES} ${NEVER_MS}`);
      onTestFinished(() => mock.tell(`rtt ${NODES} 0`));
    };

    test('a broker that answers nothing holds up only its own partitions, and is read again when it answers', async () => {
      for (let part = 0; part < NODES; part++) await mock.tell(`leader mute ${part} ${part + 1}`);
      const bus = await open({ topics: ['mute'] });
      onTestFinished(() => bus.close());
      const records = Array.from({ length: KEYS }, (_, k) => {
        return { topic: 'mute', key: `k${k}`, value: randomBytes(8), headers: {} };
      });
      await until(async () =>
        (await bus.publish(records)).every(({ outcome }) => outcome === 'ok'),
      );
      await mute();
      let positions: readonly number[] = [BEGINNING];
      const read = async (): Promise<boolean> => {
        const page = await bus.fetch('mute', 'g', positions, 10_000);
        if (page.outcome === 'ok') positions = page.positions;
        return page.outcome === 'ok';
      };
      await until(async () => (await read()) && (await read()) && (await read()));
      expect(positions.map((next) => next > 0)).toEqual([true, true, false]);
      await mock.tell(`rtt ${NODES} 0`);
      await until(async () => (await read()) && positions[2]! > 0);
    });

    test('a first address that answers nothing is passed over', async () => {
      await mock.tell('leader solo 0 1');
      await mute();
      const bus = await open({ topics: ['solo'], brokers: mock.brokers.toReversed() });
      onTestFinished(() => bus.close());
      const record = { topic: 'solo', key: 'k', value: randomBytes(8), headers: {} };
      await until(async () => (await bus.publish([record]))[0]!.outcome === 'ok');
    });
  },
);
