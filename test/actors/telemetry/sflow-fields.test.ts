import { expect, test } from 'vitest';
import { block, joined, number, packetSflow } from '#test/kit/traffic/exporter-packets.ts';
import { ends, reader } from '#test/kit/traffic/exporter-reader.ts';

test.for([
  [3, [198, 18, 1, 12], '198.18.1.12:50001 > 198.18.1.13:53'],
  [4, [0xfd, ...Array(14).fill(0), 12], 'fd00::c:50001 > fd00::d:53'],
] as const)(
  'sFlow: addresses that the switch has read itself, in record %i',
  ([kind, from, flow]) => {
    const { read, flows } = reader();
    const words = (...values: number[]) => joined(...values.map((value) => number(value, 4)));
    const both = Uint8Array.of(...from, ...from.slice(0, -1), 13);
    const fields = joined(words(60, 17), both, words(50_001, 53, 0, 0));
    read(packetSflow(1, block(1, words(1, 3, 10, 0, 0, 3, 4, 1), block(kind, fields))));
    expect(flows.map(ends)).toEqual([flow]);
    expect(flows[0]).toMatchObject({ protocol: 17, forward: { packets: 1, bytes: 60 } });
  },
);
