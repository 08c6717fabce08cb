/** A tap with two interfaces may deliver a server's answer before the request. Who asked whom stays the same. */
import { expect, test } from 'vitest';
import { QUESTION } from '#proto/flow-batch.ts';
import { halfOpen } from '#proto/unsolicited.ts';
import {
  ACK,
  lastWindow,
  newWindows,
  type Packet,
  rowsOf,
  SYN,
  SYN_ACK,
  session,
  windowsOf,
} from '#test/kit/traffic/traffic.ts';

const [CLIENT, SERVER] = ['198.51.100.9', '10.3.0.7'];
const out = { from: CLIENT, to: SERVER };
const back = { from: SERVER, to: CLIENT };

const times = (count: number, some: (k: number) => Packet[]): Packet[] =>
  Array.from({ length: count }, (_, k) => some(k)).flat();

const earlySession = (k: number, client: string): Packet[] => {
  const [syn, synAck, ...rest] = session(k, client, 50_000 + k, SERVER, 443, 140);
  return [{ ...synAck!, atMs: k }, syn!, ...rest];
};

test('the visitors of a server complete their handshakes if each SYN-ACK is seen before its SYN', () => {
  const windows = windowsOf(times(250, (k) => earlySession(k, `198.51.100.${k}`)));
  const { view, row, of } = lastWindow(windows, 'destination', SERVER, 1_000);
  expect([halfOpen(view, row), of('handshakes')]).toEqual([0, 250]);
});

test('their client proves its address, has no failures and gets no strays', () => {
  const windows = windowsOf(times(40, (k) => earlySession(k, CLIENT)));
  const client = lastWindow(windows, 'source', CLIENT, 1_000);
  expect([client.of('handshakes'), client.of('failedPairs')]).toEqual([40, 0]);
  expect(lastWindow(windows, 'destination', CLIENT, 1_000).of('strays')).toBe(0);
});

test('SYNs that are seen after their SYN-ACKs and never completed are a flood', () => {
  const flood = times(250, (k) => [
    { ...back, atMs: k, fromPort: 443, toPort: 50_000 + k, flags: SYN_ACK, sequence: 900 },
    { ...out, atMs: k, fromPort: 50_000 + k, toPort: 443, flags: SYN, sequence: 100 },
  ]);
  const { view, row } = lastWindow(windowsOf(flood), 'destination', SERVER, 1_000);
  expect(halfOpen(view, row)).toBeGreaterThan(240);
});

const ping = (atMs: number): Packet => ({ ...out, atMs, protocol: 1, icmpType: 8 });
const reply = (atMs: number): Packet => ({ ...back, atMs, protocol: 1, icmpType: 0 });

const pingsAt = (packets: readonly Packet[], address: string): number =>
  rowsOf(windowsOf(packets))
    .findLast((row) => row.side === 'destination' && row.address === address)!
    .of('icmpPackets');

test('a flood of pings counts at its victim if the capture begins with a reply', () => {
  const flood = times(300, (k) => [reply(k), ping(k)]);
  expect(pingsAt(flood, SERVER)).toBeGreaterThan(290);
  expect(pingsAt(flood, CLIENT)).toBe(0);
});

test('a flood of replies goes on counting after its victim has pinged the sender', () => {
  const flood = times(300, (k) => (k === 100 ? [ping(30 * k)] : [reply(30 * k)]));
  expect(pingsAt(flood, CLIENT)).toBeGreaterThan(290);
});

const lookup = (atMs: number, port: number): Packet[] => [
  {
    ...{ ...back, atMs, protocol: 17, fromPort: 53, toPort: port, payload: 120 },
    question: QUESTION.asked | QUESTION.answer,
  },
  { ...out, atMs, protocol: 17, fromPort: port, toPort: 53, payload: 45, question: QUESTION.asked },
];

test('a resolver whose responses were seen first is known to its client when it goes down', () => {
  const retries = times(640, (k) => lookup(100 + k, 40_000 + k).slice(1));
  const windows = windowsOf([...times(5, (k) => lookup(k, 50_000 + k)), ...retries]);
  expect(lastWindow(windows, 'destination', SERVER, 1_000).of('unansweredUdp')).toBeLessThan(15);
});

test('a request stalls although the acknowledgement of each of its parts is seen first', () => {
  const slow = times(20, (k) => {
    const opened = session(k, CLIENT, 50_000 + k, SERVER, 80, 140).slice(0, 4);
    const ack = { ...opened[1]!, flags: ACK, sequence: 901, acknowledgement: 251, atMs: 5_000 };
    return [...opened, ack, { ...opened[3]!, sequence: 241, payload: 10, atMs: 5_001 }];
  }).toSorted((a, b) => a.atMs - b.atMs);
  expect(lastWindow(windowsOf(slow), 'source', CLIENT, 10_000).of('stalls')).toBe(20);
});

const sweep = (replyBytes: (k: number) => number): number => {
  const pings = times(20, (k) => [
    { ...reply(100 * k), payload: replyBytes(k) },
    { ...ping(100 * k + 1), payload: 1_400 + k },
  ]);
  return lastWindow(windowsOf(pings), 'source', CLIENT, 10_000).of('swollenEchoes');
};

test('growing pings are no tunnel if each reply is seen first, but larger replies are', () => {
  expect(sweep((k) => 1_400 + k)).toBe(0);
  expect(sweep(() => 1_450)).toBeGreaterThan(17);
});

test('the payload of a late SYN is not taken for that of its SYN-ACK', () => {
  const [synAck, syn, ...rest] = earlySession(20, CLIENT).slice(0, 3);
  const carrying: Packet = { ...syn!, payload: 200, intrusion: 'loads' };
  const before = times(20, (k) => earlySession(k, CLIENT));
  const windows = windowsOf([...before, synAck!, carrying, ...rest]);
  expect(lastWindow(windows, 'source', CLIENT, 10_000).of('intrusions')).toBe(0);
});

test('a client that pauses before its request has not waited for the response that is seen first', () => {
  const windows = newWindows();
  const opened = session(0, CLIENT, 50_000, SERVER, 80, 140).slice(0, 3);
  const ack = { ...opened[1]!, flags: ACK, sequence: 901, acknowledgement: 241, atMs: 5_000 };
  windowsOf([...opened, ack, { ...ack, payload: 500 }], windows);
  expect(windows.connections.turn.waitedSeconds).toBe(0);
});

test('an upload stays one connection while only its acknowledgements are seen', () => {
  const opened = session(0, CLIENT, 50_000, SERVER, 80, 140).slice(0, 4);
  const acks = times(15, (k) => [
    {
      ...opened[1]!,
      flags: ACK,
      sequence: 901,
      acknowledgement: 300 + 100 * k,
      atMs: 10_000 * k + 50,
    },
  ]);
  const windows = newWindows();
  windowsOf([...opened, ...acks], windows);
  expect(windows.connections.turn.isProven).toBe(true);
});

test('segments that the sensor has missed do not make a pause in a request', () => {
  const steady = times(20, (k) => {
    const opened = session(k, CLIENT, 50_000 + k, SERVER, 80, 140).slice(0, 4);
    const ack = { ...opened[1]!, flags: ACK, sequence: 901, acknowledgement: 251, atMs: 2_000 };
    return [...opened, ack, { ...opened[3]!, sequence: 251, payload: 10, atMs: 4_000 }];
  }).toSorted((a, b) => a.atMs - b.atMs);
  expect(lastWindow(windowsOf(steady), 'source', CLIENT, 10_000).of('stalls')).toBe(0);
});
