import fc from 'fast-check';
import { expect, test } from 'vitest';
import { follow, newSequence } from '#actors/telemetry/exporters/sequence.ts';
import { block, joined, number, packet5, packetSflow } from '#test/kit/traffic/exporter-packets.ts';
import { reader, SECONDS } from '#test/kit/traffic/exporter-reader.ts';

const SEED = 20_261_226;

test(`an exporter that numbers by RFC 7011 has lost nothing, also where packets have templates alone (seed ${SEED})`, () => {
  const counts = fc.array(fc.integer({ min: 0, max: 8 }), { maxLength: 30 });
  const property = fc.property(counts, fc.nat({ max: 2 ** 32 - 1 }), (all, first) => {
    const sequence = newSequence();
    let number = first;
    for (const count of all) {
      expect(follow(sequence, number, count)).toBe(0);
      number = (number + count) >>> 0;
    }
  });
  fc.assert(property, { seed: SEED });
});

test('records that are missing behind such a packet are counted', () => {
  const sequence = newSequence();
  const lost = (
    [
      [10, 0],
      [10, 4],
      [21, 2],
    ] as const
  ).map(([number, count]) => follow(sequence, number, count));
  expect(lost).toEqual([0, 0, 7]);
});

const FLOW5 = {
  ...{ from: '198.51.100.7', to: '192.0.2.80', ports: [40_000, 443], packets: 6, bytes: 900 },
  ...{ uptimes: [90_000, 95_000], flags: 0x1b },
} as const;

test.each([
  ['two that change places', [0, 2, 1, 3], undefined],
  ['one that several overtake', [0, 2, 3, 4, 5, 1, 6], undefined],
  ['one of two missing ones that comes late', [0, 3, 1, 4], 30],
])('of packets out of order only those that never come are lost: %s', (_, order, lost) => {
  const { read, counters, said } = reader();
  const send = (k: number, seconds: number): void => {
    const head = { seconds, uptimeMs: 100_000, sequence: 30 * k };
    read(packet5(head, Array(30).fill(FLOW5)), undefined, seconds);
  };
  for (const k of order) send(k, SECONDS);
  send(Math.max(...order) + 1, SECONDS + 1);
  expect(counters.exporter_records_lost).toBe(lost);
  expect(said).toHaveLength(lost === undefined ? 0 : 1);
});

/** Sends packets of NetFlow v5, each given by its sequence number, its number of records and its second. */
const afterPackets = (packets: readonly (readonly [number, number, number])[]) => {
  const { read, counters, said } = reader();
  for (const [sequence, count, second] of packets) {
    const head = { seconds: SECONDS + second, uptimeMs: 100_000 + second * 1e3, sequence };
    read(packet5(head, Array(count).fill(FLOW5)), undefined, head.seconds);
  }
  return { lost: counters.exporter_records_lost, said };
};

test('a packet that comes again after three others is neither a reset nor a loss', () => {
  const burst = [0, 30, 60, 90, 120, 30, 150].map((sequence) => [sequence, 30, 0] as const);
  expect(afterPackets([...burst, [180, 30, 1]])).toEqual({ lost: undefined, said: [] });
});

test('a loss is counted although the numbers look for once as if they included their own packet', () => {
  const { lost } = afterPackets([
    [0, 30, 0],
    [30, 5, 0],
    // The 25 missing records and the 5 before them are as many as this packet has.
    [60, 30, 0],
    [90, 30, 1],
  ]);
  expect(lost).toBe(25);
});

test('numbers that begin again after a pause are a reset, however few there were', () => {
  const { lost, said } = afterPackets([
    [0, 20, 0],
    [20, 5, 0],
    [0, 30, 60],
    [30, 30, 60],
    [60, 30, 61],
  ]);
  expect([lost, said]).toEqual([undefined, ['an exporter has reset its sequence numbers']]);
});

/** A datagram of the switch whose address ends in `agent`, with the sample of one UDP packet. */
const sampled = (sequence: number, agent = 1, port = 50_001, rate = 1): Uint8Array => {
  const words = (...all: readonly number[]) => joined(...all.map((one) => number(one, 4)));
  const packet = block(3, words(60, 17, 0x0a000001, 0x0a000002, port, 53, 0, 0));
  const datagram = packetSflow(sequence, block(1, words(1, 3, rate, 0, 0, 3, 4, 1), packet));
  datagram.set(number(agent, 2), 10);
  return datagram;
};

test('the datagrams of two switches behind one relay are numbered separately', () => {
  const { read, flows, counters, said } = reader();
  for (const second of [0, 1, 2]) {
    read(sampled(1 + second, 1), undefined, SECONDS + second);
    read(sampled(500 + second, 2), undefined, SECONDS + second);
  }
  expect([flows.length, counters.exporter_packets_lost, said]).toEqual([6, undefined, []]);
});

test('the losses of each of 300 switches behind one relay are counted, and their rate is logged once', () => {
  const { read, counters, said } = reader();
  for (const sequence of [1, 3, 4]) {
    for (let agent = 0; agent < 300; agent++) {
      read(sampled(sequence, agent, 50_001, 512), undefined, SECONDS + sequence);
    }
  }
  expect.soft(said.filter((text) => text.includes('one packet of 512')).length).toBe(1);
  expect(counters.exporter_packets_lost).toBe(300);
});

test.each([
  ['the same sender', undefined],
  ['another relay', { address: '192.0.2.99', port: 6_343 }],
])('an sFlow datagram that comes again from %s counts once', (_, sender) => {
  const { read, flows, counters, said } = reader();
  for (const sequence of [1, 2, 3]) read(sampled(sequence));
  for (const sequence of [1, 2, 3]) read(sampled(sequence), sender);
  read(sampled(4), sender, SECONDS + 1);
  read(sampled(4), undefined, SECONDS + 1);
  read(sampled(5), undefined, SECONDS + 2);
  read(sampled(6), undefined, SECONDS + 4);
  expect([flows.length, said]).toEqual([6, []]);
  expect(counters).toEqual({ exporter_packets: 10, exporter_packets_repeated: 4 });
});

test('an sFlow datagram with the same number is no copy if it has other samples, or comes much later', () => {
  const { read, flows } = reader();
  read(sampled(1));
  read(sampled(1, 1, 50_002));
  read(sampled(1, 1, 50_002), undefined, SECONDS + 60);
  expect(flows).toHaveLength(3);
});
