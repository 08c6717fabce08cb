import { expect, test, vi } from 'vitest';
import type { Link } from '#runtime/bus/kafka/link.ts';
import { openProducer } from '#runtime/bus/kafka/producer.ts';
import type { KafkaSettings } from '#runtime/bus/kafka/settings.ts';
import { launch, NODE } from '#test/kit/node/processes.ts';

const record = { topic: 't', key: 'k', value: new Uint8Array(1), headers: {} };

/** A producer whose broker refuses the first batch with an error of this type. */
const refusedOnce = (type: string) => {
  const produce = vi
    .fn()
    .mockRejectedValueOnce(Object.assign(new Error(type), { type }))
    .mockResolvedValue({ topics: [{ partitions: [{ baseOffset: '0' }] }] });
  const broker = { produce, initProducerId: async () => ({ producerId: '7', producerEpoch: 0 }) };
  const link = {
    any: async () => broker,
    node: async () => broker,
    place: async () => [1],
    known: () => [1],
    blame: () => {},
  };
  const settings: Partial<KafkaSettings> = {
    topics: ['t'],
    recordBytesMax: 1000,
    deliveryMs: 600_000,
    say: () => {},
  };
  const health = { failed: () => {}, worked: () => {} };
  return { produce, ...openProducer(link as unknown as Link, settings as KafkaSettings, health) };
};

test('a record that is too large for the broker leaves no gap in the sequence numbers', async () => {
  const { publish, produce } = refusedOnce('MESSAGE_TOO_LARGE');
  expect(await publish([record])).toEqual([{ outcome: 'too-large' }]);
  await publish([record]);
  expect(produce.mock.lastCall?.[0].topicData[0].partitions[0].firstSequence).toBe(0);
});

test('no offsets are made up for a batch that the broker had appended before', async () => {
  const { publish } = refusedOnce('DUPLICATE_SEQUENCE_NUMBER');
  expect(await publish([record, record])).toMatchObject([{ offset: -1 }, { offset: -1 }]);
});

test('a program ends when its producer has closed without an answer of the broker', async () => {
  const program = `import { openProducer } from '#runtime/bus/kafka/producer.ts';
const broker = async () => ({ initProducerId: async () => ({}), produce: () => new Promise(() => {}) });
const link = { any: broker, node: broker, place: async () => [1], known: () => [1] };
const producer = openProducer(link, { topics: ['t'], deliveryMs: 600_000, closeMs: 50, say() {} }, {});
const outcomes = producer.publish([{ topic: 't', key: 'k', value: new Uint8Array(1), headers: {} }]);
await producer.close();
console.log((await outcomes)[0].outcome);`;
  const { code, stdout } = await launch(NODE, ['--input-type=module', '-e', program]).done;
  expect([code, stdout]).toEqual([0, 'unavailable\n']);
});
