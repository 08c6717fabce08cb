/** More routers export than the sensor has room for, and each sends in its turn. */
import { expect, test } from 'vitest';
import { data, type Field, packet9, set, template } from '#test/kit/traffic/exporter-packets.ts';
import { reader, SECONDS } from '#test/kit/traffic/exporter-reader.ts';

const FIELDS: readonly Field[] = [
  [8, 4],
  [12, 4],
  [4, 1],
  [2, 4],
  [1, 4],
];
const FLOW = ['10.0.0.7', '192.0.2.80', 17, 3, 300] as const;

type Place = (router: number) => { address: string; port: number };
const ownAddress: Place = (k) => ({ address: `10.9.${k >> 8}.${k & 255}`, port: 50_000 });
const relayed: Place = (k) => ({ address: '10.9.0.1', port: 50_000 + k });

test.each([
  { routers: 1_126, max: 1_024, place: ownAddress },
  { routers: 282, max: 256, place: relayed },
  { routers: 768, max: 256, place: relayed },
])('of $routers routers, nearly $max keep their templates', ({ routers, max, place }) => {
  const { read, flows, said } = reader();
  /** The routers announce their templates, and then send a flow each. Returns how many were read. */
  const round = (first: number, count: number, atS: number): number => {
    const before = flows.length;
    const head = { seconds: SECONDS + atS, uptimeMs: 100_000 + 1000 * atS };
    for (const one of [set(0, template(256, FIELDS)), data(256, FIELDS, FLOW)]) {
      const packet = packet9(head, one);
      for (let k = first; k < first + count; k += 1) read(packet, place(k), head.seconds);
    }
    return flows.length - before;
  };
  expect(round(0, routers, 0)).toBeGreaterThanOrEqual(max - 1);
  expect(said.splice(0)).toContainEqual(expect.stringContaining('too many exporters'));
  expect(round(routers, max, 600)).toBe(max);
  expect(said).not.toContainEqual(expect.stringContaining('too many exporters'));
});

test.each([
  { among: 'addresses', place: ownAddress },
  { among: 'ports of its relay', place: relayed },
])('a new router keeps its templates among $among that send one packet each', ({ place }) => {
  const { read, flows } = reader();
  const head = { seconds: SECONDS, uptimeMs: 100_000 };
  const announcement = packet9(head, set(0, template(256, FIELDS)));
  for (let k = 1; k < 1_200; k += 1) read(announcement, place(k === 1_100 ? 0 : k));
  read(packet9(head, data(256, FIELDS, FLOW)), place(0));
  expect(flows).toHaveLength(1);
});
