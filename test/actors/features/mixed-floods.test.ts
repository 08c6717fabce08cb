/** Forged TCP segments look like the connections at a sensor that sees one direction, where unanswered datagrams count less. */
import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { lastWindow, windowsOf } from '#test/kit/traffic/traffic.ts';

const { syn, ack, rst } = TCP_FLAG;
const VICTIM = '10.0.0.7';
const DATAGRAMS = 160;

/** Each of 50 hosts sends a segment with the flags `first` and an ACK. The first `replies` of them get `reply`. A flood follows. */
const unansweredAfter = (first: number, reply: number, replies: number): number => {
  const segments = Array.from({ length: 50 }, (_, atMs) => {
    const there = { from: `81.3.0.${1 + atMs}`, to: VICTIM, fromPort: 40_000, toPort: 80, atMs };
    const back = { from: VICTIM, to: there.from, fromPort: 80, toPort: 40_000, atMs };
    return [
      { ...there, flags: first, sequence: 5, acknowledgement: 9 },
      { ...there, flags: ack, sequence: 6, acknowledgement: 9 },
      ...(atMs < replies ? [{ ...back, flags: reply, sequence: 700, acknowledgement: 6 }] : []),
    ];
  }).flat();
  const datagram = { from: '81.3.0.1', to: VICTIM, toPort: 7_777, protocol: 17, payload: 900 };
  const flood = Array.from({ length: DATAGRAMS }, (_, i) => ({ ...datagram, atMs: 2_000 + i }));
  const windows = windowsOf([...segments, ...flood]);
  return lastWindow(windows, 'destination', VICTIM, 1_000).of('unansweredUdp');
};

test.each([
  ['a SYN that is reset', syn, rst | ack],
  ['a SYN to an open port', syn, syn | ack],
  ['a SYN-ACK that is reset', syn | ack, rst],
])('an ACK after %s does not hide a UDP flood', (_, first, reply) => {
  expect(unansweredAfter(first, reply, 50)).toBe(DATAGRAMS);
});

test('replies on a few routes do not show that the sensor sees those of the others', () => {
  expect(unansweredAfter(syn, rst | ack, 10)).toBe(DATAGRAMS / 16);
});
