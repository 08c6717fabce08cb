import { expect, onTestFinished, test, vi } from 'vitest';
import { pause } from '#native/pause.ts';
import { partitionOf } from '#runtime/bus/driver.ts';
import { UNKNOWN_TOPIC } from '#runtime/bus/kafka/faults.ts';
import type { Link } from '#runtime/bus/kafka/link.ts';
import { openProducer } from '#runtime/bus/kafka/producer.ts';
import type { KafkaSettings } from '#runtime/bus/kafka/settings.ts';
import { launch, NODE } from '#test/kit/node/processes.ts';

const record = { topic: 't', key: 'k', value: new Uint8Array(1), headers: {} };

/** A producer whose broker refuses the first batch with an error of this type. */
const refusedOnce = (type: string, leaders = () => [1]) => {
  const said: string[] = [];
  const produce = vi
    .fn()
    .mockRejectedValueOnce(Object.assign(new Error(type), { type }))
    .mockResolvedValue({ topics: [{ partitions: [{ baseOffset: '0' }] }] });
  const broker = { produce, initProducerId: async () => ({ producerId: '7', producerEpoch: 0 }) };
  const link = {
    any: async () => broker,
    node: async () => broker,
    place: async () => leaders(),
    known: leaders,
    blame: () => {},
  };
  const settings: Partial<KafkaSettings> = {
    topics: ['t'],
    recordBytesMax: 1000,
    deliveryMs: 600_000,
    say: (_, text) => void said.push(text),
  };
  const health = { failed: () => {}, worked: () => {} };
  return {
    produce,
    said,
    link,
    ...openProducer(link as unknown as Link, settings as KafkaSettings, health),
  };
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

test.for(['OUT_OF_ORDER_SEQUENCE_NUMBER', 'UNKNOWN_PRODUCER_ID', 'INVALID_PRODUCER_EPOCH'])(
  'after %s the batch goes out under a new identity, whose numbers begin at 0',
  async (type) => {
    const { publish, produce, link, said } = refusedOnce('NOT_LEADER_FOR_PARTITION');
    await publish([record]);
    produce.mockClear().mockRejectedValueOnce(Object.assign(new Error(type), { type }));
    vi.spyOn(await link.any(), 'initProducerId').mockResolvedValue({
      producerId: '8',
      producerEpoch: 0,
    });
    expect(await publish([record, record])).toMatchObject([{ outcome: 'ok' }, { outcome: 'ok' }]);
    await publish([record]);
    const sent = produce.mock.calls.map(([one]) => [
      one.producerId,
      one.topicData[0].partitions[0].firstSequence,
    ]);
    expect(sent).toEqual([
      ['7', 1],
      ['8', 0],
      ['8', 2],
    ]);
    expect(said).toEqual([expect.stringContaining('may hold repeats')]);
  },
);

/** A topic has two partitions when a batch is sent to the second, and only one when the broker refuses that batch. */
const shrinking = async () => {
  let leaders = [1, 1];
  const { produce, publish, close, said } = refusedOnce('', () => leaders);
  produce.mockReset();
  produce.mockResolvedValue({ topics: [{ partitions: [{ baseOffset: '0' }] }] });
  produce.mockImplementationOnce(async () => {
    leaders = [1];
    throw Object.assign(new Error('gone'), { type: UNKNOWN_TOPIC });
  });
  const key = ['a', 'b'].find((one) => partitionOf(one, 2) === 1)!;
  const again = () => publish([{ ...record, key }]);
  const outcomes = await again();
  leaders = [1, 1];
  return { outcomes, again, produce, close, said };
};

test('a batch for a partition that a recreated topic lacks goes to one that it has', async () => {
  const { outcomes, close, said } = await shrinking();
  expect.soft(outcomes).toEqual([{ outcome: 'ok', partition: 0, offset: 0 }]);
  await close();
  expect(said).toEqual([]);
});

test('a partition that only seemed gone does not take its next batch for a repeat', async () => {
  const { again, produce, close } = await shrinking();
  await again();
  const [sent] = produce.mock.lastCall![0].topicData[0].partitions;
  expect(sent).toMatchObject({ partition: 1, firstSequence: 1 });
  await close();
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

test('a record that timed out before its broker was reached is sent at its next attempt', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const { publish, link } = refusedOnce('NOT_LEADER_FOR_PARTITION');
  const connecting = Promise.withResolvers<never>();
  vi.spyOn(link, 'node').mockReturnValueOnce(connecting.promise);
  const first = publish([record]);
  await vi.runAllTimersAsync();
  expect(await first).toEqual([{ outcome: 'unavailable' }]);
  vi.useRealTimers();
  connecting.reject(new Error('the broker does not answer'));
  await pause(0);
  expect(await publish([record])).toMatchObject([{ outcome: 'ok' }]);
});
