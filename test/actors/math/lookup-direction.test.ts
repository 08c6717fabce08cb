/** A DNS query counts for the host that sent it, whatever its ports are and whichever packet the sensor saw first. */
import { expect, test } from 'vitest';
import { config } from '#actors/math/config.ts';
import { judgeHabits, newHabits } from '#actors/math/habits/habits.ts';
import { bytesOf } from '#proto/flow-batch.ts';
import { flowsOf, meterBytes } from '#test/kit/traffic/metering.ts';
import { type Captured, dnsMessage, ethernet, ip4, pcap, udp } from '#test/kit/traffic/packets.ts';

const [CLIENT, RESOLVER] = ['10.0.0.20', '10.0.0.53'];
const T0 = 1_767_600_000_123_000;
const FLAGS = { query: 0x0100, noSuchName: 0x8183 } as const;

type Way = {
  readonly server?: string;
  readonly ports?: readonly [client: number, server: number];
  /** A negative delay makes the response overtake its query. */
  readonly delayUs?: number;
};

/** The client looks up a nonexistent domain in second `i`. */
const lookup = (i: number, way: Way = {}): Captured[] => {
  const { server = RESOLVER, ports = [40_000 + i, 53], delayUs = 500 } = way;
  const frameOf = (from: string, to: string, fromPort: number, toPort: number, flags: number) => {
    const message = dnsMessage(`x${i}qzvkw.com`, 1, flags);
    const header = udp(fromPort, toPort, message.length).slice(0, 8);
    return ethernet(ip4(from, to, 17, [...header, ...message]));
  };
  const timeUs = T0 + i * 1e6;
  return [
    { timeUs, frame: frameOf(CLIENT, server, ports[0], ports[1], FLAGS.query) },
    {
      timeUs: timeUs + delayUs,
      frame: frameOf(server, CLIENT, ports[1], ports[0], FLAGS.noSuchName),
    },
  ].sort((a, b) => a.timeUs - b.timeUs);
};

/** The hosts that incidents would name: the sources of the flagged flows. */
const accusedBy = (wayOf: (i: number) => Way): string[] => {
  const settings = config.parse({});
  const habits = newHabits(settings);
  const packets = Array.from({ length: 50 }, (_, i) => lookup(i, wayOf(i))).flat();
  const sources = meterBytes(pcap(packets)).batches.flatMap((batch) => {
    const flows = flowsOf([batch]);
    const judged = { flows: batch.count, columns: batch.columns, vectors: bytesOf(batch.vectors) };
    return judgeHabits(settings, habits, judged).map(({ subject }) => flows[subject]!.source);
  });
  return [...new Set(sources)];
};

test.each([
  ['does not make the client a resolver', 0],
  ['does not get the resolver accused', 45],
])('a response that overtakes its query %s', (_, overtaken) => {
  expect(accusedBy((i) => (i === overtaken ? { delayUs: -500 } : {}))).toEqual([CLIENT]);
});

test('a client cannot hide its queries by sending them from port 53', () => {
  expect(accusedBy((i) => ({ server: '203.0.113.9', ports: [53, 5_000 + i] }))).toEqual([CLIENT]);
});
