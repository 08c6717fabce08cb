/** The size of a session does not depend on how often TCP had to send its bytes. */
import { expect, test } from 'vitest';
import { contactOf } from '#actors/math/habits/contact.ts';
import { CLUE } from '#proto/clues.ts';
import { F, RESENT_BYTES_MAX, recordsOf, TCP_FLAG } from '#proto/flow-batch.ts';
import { meterBytes } from '#test/kit/traffic/metering.ts';
import { captureOf, type LabPacket, TCP, UDP } from '#test/lab/packet.ts';
import { newScene } from '#test/lab/scene.ts';
import type { Side } from '#test/lab/talk.ts';

/** `offset` counts from the sender's first byte of payload. */
type Segment = readonly [side: Side, offset: number, bytes: number, text?: string];

const { syn, ack } = TCP_FLAG;
const scene = newScene(7, { oneWay: false, v6: false });
const [client, server] = [scene.inside(20), scene.outside()];
const ENDS = {
  client: { from: client, to: server, fromPort: 50_000, toPort: 993 },
  server: { from: server, to: client, fromPort: 993, toPort: 50_000 },
};

const metered = (segments: readonly Segment[], first = 1_000, isBegun = true, protocol = TCP) => {
  const packetOf = ([side, offset, payload, text]: Segment, flags: number = ack) => ({
    ...{ ...ENDS[side], protocol, flags, payload, text },
    ...{ sequence: (first + offset) >>> 0, acknowledgement: first },
  });
  const opening = isBegun
    ? [packetOf(['client', -1, 0], syn), packetOf(['server', -1, 0], syn | ack)]
    : [packetOf(['client', 0, 0]), packetOf(['server', -1, 1])];
  const packets = [...opening, packetOf(['client', 0, 0]), ...segments.map((one) => packetOf(one))];
  const timed = packets.map(
    (one, i): LabPacket => ({ ...one, timeUs: scene.beganUs + 10_000 * (i + 1) }),
  );
  const { columns, vectors } = meterBytes(captureOf(timed)).batches[0]!;
  const { upBytes, downBytes, clues } = contactOf(recordsOf(columns), 0, vectors)!;
  const features = [vectors[F.totlen_fwd_pkts], vectors[F.totlen_bwd_pkts]];
  return { sizes: [upBytes, downBytes], features, clues };
};

const up = (offset: number, bytes: number): Segment => ['client', offset, bytes];
const down = (offset: number, bytes: number): Segment => ['server', offset, bytes];

test.each<[string, Segment[]]>([
  ['repeated', [up(0, 300), up(0, 300), down(0, 500), down(0, 500)]],
  ['merged when repeated', [up(0, 100), up(100, 100), up(0, 300), down(0, 500)]],
  ['reordered', [up(200, 100), up(0, 100), up(100, 100), down(100, 400), down(0, 100)]],
  ['repeated before a gap is filled', [up(100, 200), up(100, 200), up(0, 100), down(0, 500)]],
  ['probed by keep-alives', [up(0, 300), down(0, 500), up(299, 1), up(299, 1), down(499, 1)]],
  ['missed in part by the sensor', [up(0, 100), up(900, 200), down(0, 500)]],
  ['far ahead', [up(0, 100), up(2 ** 30, 100), up(100, 100), down(0, 500)]],
  ['half of all numbers away', [up(0, 100), up(2 ** 31 + 100, 100), up(100, 100), down(0, 500)]],
])('each byte counts once if segments are %s, also where sequence numbers wrap', (_, segments) => {
  expect(metered(segments).sizes).toEqual([300, 500]);
  expect(metered(segments, 2 ** 32 - 150).sizes).toEqual([300, 500]);
});

test('the same holds in a capture that begins in the middle of a connection', () => {
  const segments = [up(0, 300), up(0, 300), down(0, 499), down(0, 499)];
  expect(metered(segments, 3e9, false).sizes).toEqual([300, 500]);
});

test('the features count every packet, as CICFlowMeter does, and so does a contact over UDP', () => {
  const segments = [up(0, 300), up(0, 300), down(0, 500), down(0, 500)];
  expect(metered(segments).features).toEqual([600, 1_000]);
  expect(metered(segments, 1_000, true, UDP).sizes).toEqual([600, 1_000]);
});

test('an upload cannot hide behind one sequence number', () => {
  const segments = [down(0, 500), ...Array.from({ length: 200 }, () => up(0, 1_000))];
  expect(metered(segments).sizes).toEqual([200_000 - RESENT_BYTES_MAX, 500]);
});

test('retransmissions do not change whether a certificate came without its issuer', () => {
  const hello: Segment = ['client', 0, 300, '\x16\x03\x01\x01\x27\x01'];
  const answer: Segment = ['server', 0, 1_400, '\x16\x03\x03\0\x5a\x02'];
  const isLone = (...segments: Segment[]): boolean =>
    (metered([...segments, up(300, 200)]).clues & CLUE.lone) !== 0;
  expect(isLone(hello, answer, hello, down(1_400, 1_400))).toBe(false);
  expect(isLone(hello, answer, answer)).toBe(true);
  expect(isLone(hello, answer, hello)).toBe(true);
});
