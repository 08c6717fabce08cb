/** The addresses of brokers: which ones are accepted, and where the driver connects for them. */
import { expect, test } from 'vitest';
import { brokers } from '#runtime/bus/kafka/access.ts';
import { withIpv6Seeds } from '#runtime/bus/kafka/seeds.ts';
import { kafkaOptions } from '#runtime/durable/kafka-options.ts';

const isAccepted = (address: string): readonly boolean[] => [
  brokers.safeParse([address]).success,
  kafkaOptions.safeParse({ brokers: [address] }).success,
];

const ADDRESSES = [
  ['kafka-1.example:9092', 'kafka-1.example'],
  ['project_kafka_1:9092', 'project_kafka_1'],
  ['127.0.0.1:9092', '127.0.0.1'],
  ['[::1]:9092', '::1'],
  ['[fe80::1%eth0]:9092', 'fe80::1%eth0'],
  ['::1:9092', '::1'],
] as const;

test.each(ADDRESSES)('a topology and a program accept the broker %s', (address) => {
  expect(isAccepted(address)).toEqual([true, true]);
});

test.each(['kafka', ':9092', 'kafka:', 'kafka:port', '[::1]', 'kafka://a:9092', 'a:9092,b:9092'])(
  'both refuse %s',
  (address) => {
    expect(isAccepted(address)).toEqual([false, false]);
  },
);

test('the driver tries each broker in turn at its host and port, and those of the cluster as they are named', async () => {
  const asked: unknown[] = [];
  const { build } = withIpv6Seeds(
    { build: async (place) => asked.push(place) },
    ADDRESSES.map(([address]) => address),
  );
  for (let k = 0; k <= ADDRESSES.length; k++) await build();
  await build({ host: 'other', port: 1 });
  const places = ADDRESSES.map(([, host]) => ({ host, port: 9092 }));
  expect(asked).toEqual([...places, places[0], { host: 'other', port: 1 }]);
});
