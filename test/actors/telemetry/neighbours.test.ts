import { expect, test } from 'vitest';
import { newFrame } from '#actors/telemetry/capture/framing.ts';
import { newNeighbours, readNeighbour } from '#actors/telemetry/capture/neighbours.ts';
import { PACKET } from '#proto/flow-batch.ts';
import { ARP_PROTOCOL, formatIp } from '#proto/ip.ts';

const ASKER = [192, 168, 1, 77] as const;

type Said = {
  readonly from?: readonly number[];
  readonly to: readonly number[];
  readonly atS?: number;
};

/** Which of these messages are kept, as whom they ask for whom. */
const keptOf = (messages: readonly (Said & { readonly isAnswer?: boolean })[]): string[] => {
  const neighbours = newNeighbours();
  const out = new DataView(new ArrayBuffer(PACKET.size));
  return messages.flatMap(({ from = ASKER, to, atS = 1, isAnswer = false }) => {
    const bytes = new Uint8Array(42);
    bytes.set([8, 6, 0, 1, 8, 0, 6, 4, 0, isAnswer ? 2 : 1], 12);
    bytes.set(from, 28);
    bytes.set(to, 38);
    const frame = newFrame();
    Object.assign(frame, {
      view: new DataView(bytes.buffer),
      at: 0,
      captured: 42,
      timeUs: atS * 1e6,
    });
    if (!readNeighbour(neighbours, frame, out, 0)) return [];
    expect(PACKET.get.protocol(out, 0)).toBe(ARP_PROTOCOL);
    const [source, target] = [PACKET.address.source(out, 0), PACKET.address.destination(out, 0)];
    return [`${formatIp(source)} ${formatIp(target)}`];
  });
};

const sweep = (count: number, network = [192, 168, 1], everyS = 0): Said[] =>
  Array.from({ length: count }, (_, i) => ({ to: [...network, i + 100], atS: 1 + i * everyS }));

test('who asks for dozens of neighbours that are not there is heard from then on', () => {
  expect(keptOf(sweep(41))).toEqual(['192.168.1.77 192.168.1.139', '192.168.1.77 192.168.1.140']);
});

test('a router, for whom others ask, is heard where he goes through a whole network', () => {
  const seekers = Array.from({ length: 5 }, (_, i) => ({ from: [192, 168, 1, i + 2], to: ASKER }));
  const asks = (count: number): Said[] =>
    Array.from({ length: count }, (_, i) => ({ to: [192, 168, 2 + (i >> 7), i & 127] }));
  const [first, ...rest] = asks(150);
  expect(keptOf([first!, ...seekers, ...rest])).toEqual([]);
  expect(keptOf([first!, ...seekers.slice(1), ...rest])).not.toEqual([]);
  expect(keptOf([first!, ...seekers, ...asks(240)])).not.toEqual([]);
});

test.each([
  ['few', sweep(39)],
  ['within a long time', sweep(80, undefined, 2)],
  ['of the Internet', sweep(80, [203, 0, 113])],
  [
    'for the same again',
    Array.from({ length: 80 }, (_, i) => ({ to: [192, 168, 1, 1], atS: i / 2 })),
  ],
  ['that answer', sweep(80).flatMap((one) => [one, { from: one.to, to: ASKER, isAnswer: true }])],
  ['by hosts without an address', sweep(80).map((one) => ({ ...one, from: [0, 0, 0, 0] }))],
])('questions for neighbours are left out: %s', (_, messages) => {
  expect(keptOf(messages)).toEqual([]);
});

test('a host is no router because five others have asked for it over the months', () => {
  const DAY_S = 86_400;
  const sweepAfter = (apartS: number, seekers: readonly number[]): string[] => {
    const past = seekers.map((last, i) => ({
      from: [192, 168, 1, last],
      to: ASKER,
      atS: i * apartS,
    }));
    const now = sweep(41).map((one) => ({ ...one, atS: seekers.length * apartS }));
    return keptOf([{ to: [192, 168, 1, 1], atS: 0 }, ...past, ...now]);
  };
  expect(sweepAfter(30 * DAY_S, [2, 3, 4, 5, 6])).toEqual(keptOf(sweep(41)));
  const daily = Array.from({ length: 100 }, (_, day) => 2 + (day % 5));
  expect(sweepAfter(DAY_S, daily)).toEqual([]);
});

test('a router stays one although its servers, which are never switched off, ask for it no more', () => {
  const boots = [2, 3, 4, 5, 6].map((last) => ({ from: [192, 168, 1, last], to: ASKER }));
  const later = sweep(60).map((one) => ({ ...one, atS: 30 * 86_400 }));
  expect(keptOf([{ to: [192, 168, 1, 2] }, ...boots, ...later])).toEqual([]);
});
