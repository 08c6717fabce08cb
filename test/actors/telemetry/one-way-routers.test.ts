/** Many routers export only what comes in, or samples of it. Whether a datagram was requested is then unknown. */
import { expect, test } from 'vitest';
import { rowsOf } from '#actors/telemetry/exporters/rows.ts';
import { bytesOf } from '#proto/flow-batch.ts';
import { address } from '#test/lab/scene.ts';
import { judge } from '../../../bench/detection/evaluation/run.ts';

const MEMCACHED = {
  ...{ flows: 200, net: '203.0.113', senders: 200, sourcePort: 11_211, port: 40_000, portStep: 0 },
  ...{ packets: 60_000, payload: 1_400, tookS: 60, sampling: 1, isAnswered: false },
  watchedS: 0,
};

/** The flows end evenly over half a minute. */
const found = async (over: Partial<typeof MEMCACHED>) => {
  const { flows, net, senders, sourcePort, packets, sampling, ...rest } = { ...MEMCACHED, ...over };
  const records = Array.from({ length: flows }, (_, k) => {
    const lastUs = 1_767_600_000_123_000 + Math.round((30e6 * k) / flows);
    return {
      addresses: Buffer.concat([address(`${net}.${1 + (k % senders)}`), address('10.0.0.5')]),
      ...{ sourcePort, destinationPort: rest.port + k * rest.portStep, protocol: 17, sampling },
      ...{
        icmpType: 0,
        icmpCode: 0,
        firstUs: lastUs - rest.tookS * 1e6,
        lastUs,
        isTimeUnknown: false,
      },
      forward: { packets, bytes: packets * (28 + rest.payload), flags: 0 },
      ...(rest.isAnswered && { backward: { packets, bytes: packets * 80, flags: 0 } }),
    };
  });
  const earlier = Array.from({ length: rest.watchedS / 20 }, (_, k) => {
    const lastUs = records[0]!.lastUs - (rest.watchedS - 20 * k) * 1e6;
    return {
      ...records[0]!,
      firstUs: lastUs,
      lastUs,
      forward: { packets: 1, bytes: 99, flags: 0 },
    };
  });
  const { count, vectors, columns } = rowsOf([...earlier, ...records], 1);
  const batch = { shape: 'rows', count, vectors: bytesOf(vectors), columns } as const;
  const { incidents } = await judge([{ batch, fileEnd: true }], { ml: false });
  return incidents.map(({ threat, target }) => `${threat} ${target}`);
};

test.each([
  ['memcached', {}],
  ['sampled memcached', { sampling: 100, packets: 600 }],
  ['NTP', { sourcePort: 123, payload: 440 }],
  ['SSDP', { sourcePort: 1_900, payload: 320 }],
  ['DNS', { sourcePort: 53 }],
])('amplification by %s is found in a few hundred flows', async (_, over) => {
  expect(await found(over)).toEqual(['ddos 10.0.0.5']);
});

test('bots that flood a web port from fixed ports are found once the sensor knows the network', async () => {
  const bots = { sourcePort: 40_000, port: 80 };
  expect(await found({ ...bots, watchedS: 260 })).toEqual(['ddos 10.0.0.5']);
  expect(await found({ ...bots, watchedS: 260, tookS: 250 })).toEqual([]);
  expect(await found(bots)).toEqual([]);
  expect(await found({ ...bots, watchedS: 260, senders: 16 })).toEqual([]);
  expect(await found({ ...bots, watchedS: 260, net: '10.0.1' })).toEqual([]);
});

const PROBES = {
  senders: 1,
  sourcePort: 50_000,
  port: 1,
  portStep: 3,
  packets: 1,
  payload: 0,
  tookS: 0,
};

test('a scan with empty datagrams is found', async () => {
  expect(await found(PROBES)).toEqual(['port_scan 10.0.0.5']);
});

test.each([
  ['streams that have such a port by chance', { flows: 9 }],
  ['the many sockets of four remote caches', { senders: 4, portStep: 1 }],
  ['internal caches', { net: '10.0.1' }],
  ['caches that were asked', { isAnswered: true }],
  ['IPsec tunnels', { sourcePort: 4_500 }],
  ['SNMP walks', { sourcePort: 161 }],
  ['authenticated time', { sourcePort: 123, payload: 330 }],
  ['the sockets of a DNS forwarder', { sourcePort: 53, payload: 500 }],
  ['signed DNS responses', { sourcePort: 53, flows: 1_000, portStep: 1, packets: 2, tookS: 0 }],
  ['empty keep-alives', { ...PROBES, port: 20_000 }],
  ['responses to low ports of a NAT', { ...PROBES, payload: 48 }],
])('%s are no attack', async (_, over) => {
  expect(await found(over)).toEqual([]);
});
