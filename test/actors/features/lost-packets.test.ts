/** A mirror port that is too busy loses packets which their receivers get. What is left still shows who talks with whom. */
import { expect, test } from 'vitest';
import { QUESTION } from '#proto/flow-batch.ts';
import {
  ACK,
  FIN_ACK,
  lastWindow,
  type Packet,
  RST,
  SYN,
  SYN_ACK,
  session,
  windowsOf,
} from '#test/kit/traffic/traffic.ts';

const [CLIENT, SERVER] = ['10.3.0.9', '10.3.0.7'];
const out = { from: CLIENT, to: SERVER, fromPort: 50_000, toPort: 554, flags: ACK };
const back = { from: SERVER, to: CLIENT, fromPort: 554, toPort: 50_000, flags: ACK };
const HANDSHAKE = [
  { ...out, flags: SYN, sequence: 100 },
  { ...back, flags: SYN_ACK, sequence: 900, acknowledgement: 101 },
  { ...out, sequence: 101, acknowledgement: 901 },
];
const CLIENT_FIRST = [
  ...HANDSHAKE,
  { ...out, sequence: 101, acknowledgement: 901, payload: 140 },
  { ...back, sequence: 901, acknowledgement: 241, payload: 180 },
  { ...out, sequence: 241, acknowledgement: 1_081 },
];
const SERVER_FIRST = [
  ...HANDSHAKE,
  { ...back, sequence: 901, acknowledgement: 101, payload: 30 },
  { ...out, sequence: 101, acknowledgement: 931 },
];

const without = (packets: readonly Omit<Packet, 'atMs'>[], lost: readonly number[]): Packet[] =>
  packets.map((one, atMs) => ({ ...one, atMs })).filter((_, i) => !lost.includes(i));

/** These pings give the client enough traffic to get windows of its own. */
const PINGS = Array.from({ length: 20 }, () => [
  { atMs: 0, from: CLIENT, to: '10.3.0.1', protocol: 1, icmpType: 8 },
  { atMs: 0, from: '10.3.0.1', to: CLIENT, protocol: 1, icmpType: 0 },
]).flat();

const ofClient = (packets: readonly Packet[]) =>
  lastWindow(windowsOf([...PINGS, ...packets]), 'source', CLIENT, 10_000);

test.each([[[]], [[0]], [[1]], [[2]], [[1, 2]]])(
  'a connection is completed, and has not failed, without the packets %j of its handshake',
  (lost) => {
    for (const packets of [CLIENT_FIRST, SERVER_FIRST]) {
      const window = ofClient(without(packets, lost));
      expect([window.of('handshakes'), window.of('failedPairs')]).toEqual([1, 0]);
    }
  },
);

test.each([[[1]], [[2]], [[1, 2]]])(
  'whoever cannot read what the server says proves nothing without the packets %j',
  (lost) => {
    const blind = SERVER_FIRST.map((one) => {
      return one.from === CLIENT && one.flags === ACK ? { ...one, acknowledgement: 932 } : one;
    });
    expect(ofClient(without(blind, lost)).of('handshakes')).toBe(0);
  },
);

test.each([[[1]], [[0, 1]], [[0, 1, 2]]])(
  'the pictures of a camera are no flood without the packets %j of the call for them',
  (lost) => {
    const pictures = Array.from({ length: 700 }, (_, i) => {
      return { ...back, atMs: 2_000 + i, fromPort: 40_000, protocol: 17, flags: 0, payload: 900 };
    });
    const windows = windowsOf([...without(CLIENT_FIRST, lost), ...pictures]);
    expect(lastWindow(windows, 'destination', CLIENT, 1_000).of('unansweredUdp')).toBeLessThan(60);
  },
);

const unansweredAfter = (setup: readonly Packet[], ends: typeof back): number => {
  const stream = Array.from({ length: 200 }, (_, i) => {
    const ports = { fromPort: 40_000, toPort: 40_002 };
    return { ...ends, ...ports, atMs: 2_000 + i, protocol: 17, flags: 0, payload: 900 };
  });
  const windows = windowsOf([...setup, ...stream]);
  return lastWindow(windows, 'destination', ends.to, 1_000).of('unansweredUdp');
};

test('nor are they without any three packets of that call', () => {
  const all = [...CLIENT_FIRST.keys()];
  const losses = Array.from({ length: 2 ** all.length }, (_, bits) =>
    all.filter((i) => (bits >> i) % 2 === 1),
  ).filter(({ length }) => length <= 3);
  const floods = losses.filter((lost) => unansweredAfter(without(CLIENT_FIRST, lost), back) > 1);
  expect(floods).toEqual([]);
});

test.each([
  ['server', back, out],
  ['client', out, back],
])('a flood counts in full if its sender poses as the %s of such a call', (_, ends, reverse) => {
  const own = CLIENT_FIRST.slice(1).filter(({ from }) => from === ends.from);
  for (const lost of [[], [0]]) {
    const setup = without([...own, own.at(-1)!, { ...reverse, flags: RST | ACK }], lost);
    expect(unansweredAfter(setup, ends)).toBe(200);
  }
});

/** A check that a port is open, where the copies of the server's packets arrive after all those of the client. */
const overtaken = (endFlags: number, acknowledgement: number): Packet[] =>
  without(
    [
      HANDSHAKE[0]!,
      { ...out, sequence: 101, acknowledgement },
      { ...out, sequence: 101, acknowledgement, flags: endFlags },
      HANDSHAKE[1]!,
    ],
    [],
  );

test.each([ACK, RST, FIN_ACK])(
  'a connection has not failed if its ACK, and a segment with flags %i, overtake the SYN-ACK',
  (endFlags) => {
    const window = ofClient(overtaken(endFlags, 901));
    expect([window.of('failedPairs'), window.of('synAck')]).toEqual([0, 1]);
    expect(ofClient(overtaken(endFlags, 902)).of('failedPairs')).toBe(1);
  },
);

test.each([ACK, RST, FIN_ACK])('nor is it half-open on either side (flags %i)', (endFlags) => {
  const checks = Array.from({ length: 21 }, (_, k) =>
    overtaken(endFlags, 901).map((one) => ({
      ...one,
      [one.from === CLIENT ? 'fromPort' : 'toPort']: 50_000 + k,
    })),
  );
  const windows = windowsOf(checks.flat());
  expect(lastWindow(windows, 'destination', SERVER, 10_000).of('handshakes')).toBe(21);
  expect(lastWindow(windows, 'source', CLIENT, 10_000).of('handshakes')).toBe(21);
});

test.each([
  [901, 1],
  [902, 0],
])('its TTL can show a shared address only with the right ACK (%i)', (acknowledgement, shared) => {
  const other = session(10, CLIENT, 50_001, SERVER, 554, 140).map((one) => ({ ...one, ttl: 128 }));
  const check = overtaken(RST, acknowledgement).map((one) => ({ ...one, ttl: 64 }));
  expect(ofClient([...check, ...other]).of('sharedSource')).toBe(shared);
});

test('an overtaken handshake counts once for each side if the connection goes on', () => {
  const [syn, synAck, ack, request, ...rest] = CLIENT_FIRST;
  const packets = [...PINGS, ...without([syn!, ack!, request!, synAck!, ...rest], [])];
  const toServer = PINGS.map((one) => (one.from === CLIENT ? { ...one, to: SERVER } : one));
  const windows = windowsOf([...toServer, ...packets]);
  expect(lastWindow(windows, 'source', CLIENT, 10_000).of('handshakes')).toBe(1);
  expect(lastWindow(windows, 'destination', SERVER, 10_000).of('handshakes')).toBe(1);
});

test('half-open checks count the same if their resets overtake the SYN-ACKs', () => {
  const countsOf = (synAckMs: number): number[] => {
    const checks = Array.from({ length: 40 }, (_, k) => {
      const [atMs, port, service] = [200 * k, 50_000 + k, 8_000 + (k % 5)];
      const [there, here] = [
        { fromPort: port, toPort: service },
        { fromPort: service, toPort: port },
      ];
      return [
        { ...HANDSHAKE[0]!, ...there, atMs },
        { ...HANDSHAKE[1]!, ...here, atMs: atMs + synAckMs },
        { ...out, ...there, atMs: atMs + 2, flags: RST, sequence: 101 },
      ].sort((a, b) => a.atMs - b.atMs);
    });
    const { of } = ofClient(checks.flat());
    return [of('synAck'), of('failedPairs'), of('retries'), of('handshakes')];
  };
  expect(countsOf(3)).toEqual(countsOf(1));
});

test('half-open checks stay a routine if the clock steps back by five seconds', () => {
  const checks = Array.from({ length: 200 }, (_, k) => {
    const [atMs, port, service] = [100 * k - (k < 150 ? 0 : 5_000), 50_000 + k, 8_000 + (k % 10)];
    const there = { fromPort: port, toPort: service };
    return [
      { ...HANDSHAKE[0]!, ...there, atMs },
      { ...HANDSHAKE[1]!, fromPort: service, toPort: port, atMs: atMs + 1 },
      { ...out, ...there, atMs: atMs + 2, flags: RST, sequence: 101 },
    ];
  });
  const { of } = lastWindow(windowsOf(checks.flat()), 'destination', SERVER, 10_000);
  expect(of('retries') / of('synOnly')).toBeGreaterThan(0.9);
});

/** The responses that count as reflected at a client, if each is seen `lateMs` before a datagram that the client sends back. */
const reflectedAt = (client: string, lateMs: number, question: number, bytes = 120): number => {
  const packets = Array.from({ length: 100 }, (_, k): Packet[] => {
    const [atMs, port, protocol] = [5 * k, 40_000 + k, 17];
    const response = { from: SERVER, to: client, fromPort: 53, toPort: port, payload: bytes };
    const query = { from: client, to: SERVER, fromPort: port, toPort: 53, payload: 40 };
    return [
      { ...response, atMs, protocol, question: question | QUESTION.answer },
      { ...query, atMs: atMs + lateMs, protocol, question },
    ];
  });
  const windows = windowsOf(packets.flat().sort((a, b) => a.atMs - b.atMs));
  return lastWindow(windows, 'destination', client, 10_000).of('reflectedPackets');
};

test('DNS responses that overtake their queries are not reflected', () => {
  expect(reflectedAt(CLIENT, 1, QUESTION.asked)).toBe(0);
  expect(reflectedAt('203.0.113.9', 1, QUESTION.asked, 1_400)).toBe(0);
});

test.each([
  ['the victim echoes them', CLIENT, 1, QUESTION.asked | QUESTION.answer],
  ['a query comes seconds later', CLIENT, 3_000, QUESTION.asked],
  ['they amplify spoofed queries', '203.0.113.9', 1, QUESTION.asked | QUESTION.unusual],
])('they still are if %s', (_, client, lateMs, question) => {
  expect(reflectedAt(client, lateMs, question, 1_400)).toBeGreaterThan(90);
});
