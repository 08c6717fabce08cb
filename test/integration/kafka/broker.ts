/** The broker that all these tests share. Each has topics and groups of its own, and leaves the broker running. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Admin } from 'kafkajs';
import { afterAll, beforeAll, describe } from 'vitest';
import type { PublishOutcome } from '#runtime/bus/driver.ts';
import type { BusRecord } from '#runtime/bus/record.ts';
import { until } from '#test/kit/actors/system.ts';
import { KAFKA_VERSIONS, type Kafka, kafkaNeeds, provideKafka } from '#test/kit/kafka/broker.ts';
import type { KafkaBus } from '#test/kit/kafka/bus.ts';

/** KAFKA_VERSION=3.9.1 runs the same on the older line. */
export const VERSION = process.env.KAFKA_VERSION ?? KAFKA_VERSIONS.four;
const START_MS = 600_000;

export let broker: Kafka;
beforeAll(async () => {
  if (kafkaNeeds() !== '') return;
  broker = await provideKafka(VERSION, { rights: true });
  await broker.start();
}, START_MS);
afterAll(() => broker?.remove());

/** Tests that need the broker, under a name that says so. */
export const onBroker = (what: string, tests: () => void): void =>
  void describe.skipIf(kafkaNeeds() !== '')(
    `Kafka ${VERSION}, ${what} (needs java, mvn and openssl)`,
    tests,
  );

export const plainAddress = (): string => `127.0.0.1:${broker.ports.plain}`;

export const message = (topic: string, key: string, text: string) => ({
  ...{ topic, key, headers: {} },
  value: new TextEncoder().encode(text),
});

export const textOf = (record: BusRecord): string => new TextDecoder().decode(record.value);

/** Publishes as our actors do: again after `unavailable`, until it is there. */
export const insist = async (
  bus: KafkaBus,
  one: ReturnType<typeof message>,
): Promise<PublishOutcome> => {
  for (;;) {
    const [outcome] = await bus.publish([one]);
    if (outcome!.outcome !== 'unavailable') return outcome!;
    await pause(50);
  }
};

/** The controller confirms before the broker knows of it: what is published meanwhile would be deleted with the topic. */
export const remove = async (admin: Admin, topic: string): Promise<void> => {
  await admin.deleteTopics({ topics: [topic] });
  await until(async () => !(await admin.listTopics()).includes(topic));
};
