/** How a host's failed connection attempts and logins are counted. */
import { expect, test } from 'vitest';
import { DOUBT } from '#proto/doubts.ts';
import { PACKET, QUESTION, recordsOf, SPEECH } from '#proto/flow-batch.ts';
import { networkAt } from '#proto/named-networks.ts';
import {
  ACK,
  FIN_ACK,
  lastWindow,
  type Packet,
  packetRecords,
  RST,
  SYN,
  SYN_ACK,
  windowsOf,
} from '#test/kit/traffic/traffic.ts';

const A = '192.0.2.1';
const B = '192.0.2.2';
const ICMP = 1;
const UDP = 17;
const SCTP = 132;

const unreachable = (atMs: number, from: string, to: string): Packet => ({
  ...{ atMs, from, to, protocol: ICMP, icmpType: 3, payload: 28 },
});

const probed = (i: number): Packet => ({
  ...{ atMs: i * 2, from: A, to: B, protocol: UDP, fromPort: 40_000, toPort: 1 + i },
});

test('a scanner is told for each datagram that its port is closed, and is no victim of a flood', () => {
  const told = Array.from({ length: 400 }, (_, i) => [probed(i), unreachable(i * 2 + 1, B, A)]);
  const window = lastWindow(windowsOf(told.flat()), 'destination', A, 1_000);
  expect(window.of('icmpPackets')).toBeLessThan(5);
});

test('a recording of nothing but refusals tells of the one who asked', () => {
  const refusals = (over: Partial<Packet>): Packet[] =>
    Array.from({ length: 60 }, (_, i) => ({
      ...{ atMs: i * 20, from: B, to: A, fromPort: 1 + i, toPort: 40_000, window: 0 },
      ...{ flags: RST | ACK, ...over },
    }));
  const asked = windowsOf(refusals({}));
  expect(lastWindow(asked, 'source', A, 10_000).of('failedPairs')).toBeGreaterThan(50);
  const gotten = lastWindow(asked, 'destination', A, 10_000);
  expect(gotten.of('strays')).toBe(0);
  // Resets that go to a service port, or that have a nonzero window, are not real refusals.
  for (const flood of [{ toPort: 80 }, { window: 512 }]) {
    const flooded = windowsOf(refusals(flood));
    expect(lastWindow(flooded, 'destination', A, 10_000).of('strays')).toBeGreaterThan(50);
  }
});

test('the victim of a spoofed SYN flood has not probed those who reset its answers', () => {
  const flood = (synsTo: number): Packet[] =>
    Array.from({ length: 600 }, (_, i) => ({
      ...{ atMs: i, from: `198.51.${i >> 8}.${i & 255}`, to: A, fromPort: 2_000 + i, window: 0 },
      ...(i % 10 === 9 ? { toPort: 30_120, flags: RST } : { toPort: synsTo, flags: SYN }),
    }));
  const own = { atMs: 0, from: A, to: B, flags: SYN };
  const failed = (packets: Packet[]): number => {
    const calls = Array.from({ length: 20 }, () => own);
    return lastWindow(windowsOf([...calls, ...packets]), 'source', A, 10_000).of('failedPairs');
  };
  expect(failed(flood(30_120))).toBeLessThan(5);
  // A flood at another port does not hide a scan.
  expect(failed(flood(80))).toBeGreaterThan(50);
});

test('resets at a busy port are refusals if one host sends many and none of the SYNs', () => {
  const heard = (synsFrom: (i: number) => string) =>
    windowsOf([
      ...Array.from({ length: 20 }, () => ({ atMs: 0, from: A, to: B, flags: SYN })),
      ...Array.from({ length: 600 }, (_, i) => ({
        ...{ atMs: i, to: A, fromPort: 2_000 + i, toPort: 30_120, window: 0 },
        ...(i % 2 === 1 ? { from: B, flags: RST } : { from: synsFrom(i), flags: SYN }),
      })),
    ]);
  const failed = (synsFrom: (i: number) => string): number =>
    lastWindow(heard(synsFrom), 'source', A, 10_000).of('failedPairs');
  expect(failed((i) => `198.51.${i >> 8}.${i & 255}`)).toBeGreaterThan(200);
  expect(failed(() => B)).toBeLessThan(10);
});

test('whoever goes by names is no scanner, although nobody lets him through; but other ports have no names', () => {
  const callsAt = (toPort: number, isNamed: boolean): Packet[] =>
    Array.from({ length: 60 }, (_, i) => {
      const site = `198.51.${i}.7`;
      const record = recordsOf(packetRecords([{ atMs: 0, from: site, to: A }]));
      const network = networkAt(record, PACKET.offset.source);
      const answer = { from: B, to: A, protocol: UDP, fromPort: 53, toPort: 40_000 + i };
      const call = { from: A, to: site, fromPort: 50_000 + i, toPort };
      return [
        ...(isNamed
          ? [{ ...answer, atMs: i * 100, question: QUESTION.answer, sequence: network }]
          : []),
        { ...call, atMs: i * 100 + 5, flags: SYN },
        // Some firewalls send a reset on behalf of the blocked site.
        ...(i % 2
          ? [
              {
                atMs: i * 100 + 9,
                from: site,
                to: A,
                fromPort: toPort,
                toPort: 50_000 + i,
                flags: RST | ACK,
              },
            ]
          : []),
      ];
    }).flat();
  const failedAt = (toPort: number, isNamed: boolean): number =>
    lastWindow(windowsOf(callsAt(toPort, isNamed)), 'source', A, 10_000).of('failedPairs');
  expect(failedAt(443, true)).toBe(0);
  expect(failedAt(443, false)).toBeGreaterThan(50);
  expect(failedAt(22, true)).toBeGreaterThan(50);
});

/** Returns how many of 40 probed hosts count as failures, after `friend` has sent `answer` from the same port. */
const missedAfter = (
  friend: string,
  answer: Partial<Packet>,
  { toPort = 7_680, net = '10.3.0' } = {},
): number => {
  const { protocol = 6 } = answer;
  const client = '10.3.1.1';
  const call = { from: client, fromPort: 50_000, toPort, protocol, payload: 60 };
  const opened = { ...call, to: friend, payload: 0 };
  const back = { ...call, from: friend, to: client, fromPort: toPort, toPort: 50_000 };
  const greeted =
    protocol === UDP
      ? [{ ...opened, atMs: 0, payload: 60 }]
      : [
          { ...opened, atMs: 0, flags: SYN, sequence: 100 },
          ...[{ ...back, atMs: 1, payload: 0, flags: SYN_ACK, sequence: 900 }],
          { ...opened, atMs: 2, flags: ACK, sequence: 101, acknowledgement: 901 },
        ];
  const missing = Array.from({ length: 40 }, (_, i) => ({
    ...{ ...call, atMs: 100 + i * 100, to: `${net}.${10 + i}`, fromPort: 50_001 + i },
    ...(protocol === UDP ? {} : { flags: SYN, payload: 0 }),
  }));
  const packets = [...greeted, { ...back, atMs: 3, flags: ACK, ...answer }, ...missing];
  return lastWindow(windowsOf(packets), 'source', client, 10_000).of('failedPairs');
};

test('whoever shares files or updates asks many who are gone, and is no scanner', () => {
  const updates = { speech: SPEECH.updates };
  expect(missedAfter('10.3.0.2', updates)).toBeLessThan(20);
  const files = { doubts: DOUBT.shares };
  const outside = { toPort: 6_881, net: '198.51.100' };
  expect(missedAfter('203.0.113.9', files, outside)).toBeLessThan(20);
  expect(missedAfter('203.0.113.9', { ...files, protocol: UDP }, outside)).toBeLessThan(20);
});

test('who shares nothing, or with others, is a scanner: a stranger opens no way to the own network', () => {
  const updates = { speech: SPEECH.updates };
  expect(missedAfter('10.3.0.2', { speech: SPEECH.other })).toBeGreaterThan(35);
  expect(missedAfter('203.0.113.9', updates)).toBeGreaterThan(35);
  expect(missedAfter('10.3.0.2', updates, { toPort: 445 })).toBeGreaterThan(35);
});

test('servers that reset idle clients make no scanner of them', () => {
  const resets = Array.from({ length: 60 }, (_, i) => ({
    ...{ atMs: i * 20, from: `198.51.100.${i}`, to: A, fromPort: 443, toPort: 40_000 + i },
    ...{ window: 0, flags: RST },
  }));
  const window = lastWindow(windowsOf(resets), 'source', A, 10_000);
  expect(window.of('failedTcpPairs')).toBe(0);
});

test('whoever has sent little in vain is flooded by such reports all the same', () => {
  const few = Array.from({ length: 20 }, (_, i) => probed(i));
  const told = Array.from({ length: 400 }, (_, i) => unreachable(60 + i * 2, B, A));
  const window = lastWindow(windowsOf([...few, ...told]), 'destination', A, 1_000);
  expect(window.of('icmpPackets')).toBeGreaterThanOrEqual(375);
});

test('protocols that a host does not speak are failures of their own, and so are ports of SCTP', () => {
  const protocols = Array.from({ length: 60 }, (_, i) => ({
    ...{ atMs: i * 20, from: A, to: B, protocol: 140 + i },
  }));
  const scanned = lastWindow(windowsOf(protocols), 'source', A, 10_000);
  expect(scanned.of('failedPairs')).toBeGreaterThan(50);
  const associations = Array.from({ length: 60 }, (_, i) => ({
    ...{ atMs: i * 20, from: A, to: B, protocol: SCTP, fromPort: 40_000, toPort: 1 + i },
  }));
  const asked = lastWindow(windowsOf(associations), 'source', A, 10_000);
  expect(asked.of('failedPairs')).toBeGreaterThan(50);
  const tunnel = protocols.map((packet) => ({ ...packet, protocol: 50 }));
  expect(lastWindow(windowsOf(tunnel), 'source', A, 10_000).of('failedPairs')).toBeLessThan(2);
});

/** An SSH session. `answers` has the sizes of the server's encrypted replies after the key exchange. */
const login = (atMs: number, fromPort: number, answers: readonly number[]): Packet[] => {
  const out = { from: A, to: B, fromPort, toPort: 2_222, flags: ACK };
  const back = { from: B, to: A, fromPort: 2_222, toPort: fromPort, flags: ACK };
  const said = [
    { ...out, payload: 21, speech: SPEECH.ssh },
    { ...back, payload: 41, speech: SPEECH.ssh },
    ...[
      { ...out, payload: 900 },
      { ...back, payload: 1_100 },
    ],
    ...answers.flatMap((payload) => [
      { ...out, payload: 100 },
      { ...back, payload },
    ]),
  ];
  const opened = [
    { ...out, flags: SYN, sequence: 100 },
    { ...back, flags: SYN_ACK, sequence: 900, acknowledgement: 101 },
    { ...out, sequence: 101, acknowledgement: 901 },
  ];
  return [...opened, ...said, { ...out, flags: FIN_ACK }].map((packet, i) => ({
    ...{ ...packet, atMs: atMs + i * 10 },
  }));
};

test('each password that a session of SSH has tried counts, up to three, and none where somebody got in', () => {
  const loginsOf = (answers: readonly number[]): number => {
    const sessions = [0, 1, 2, 3].flatMap((i) => login(i * 1_000, 50_000 + i, answers));
    return lastWindow(windowsOf(sessions), 'source', A, 10_000).of('authSessions');
  };
  // The server accepts the service request, refuses a login without a password, and then refuses the password.
  expect(loginsOf([44, 60, 60])).toBe(4);
  expect(loginsOf([44, 60, 60, 60])).toBe(8);
  expect(loginsOf([44, 60, 60, 60, 60, 60, 60])).toBe(12);
  expect(loginsOf([44, 60, 60, 60, 28])).toBe(0);
});

test('from the port of a service to the same one, a host asks; from there to others, it is made to answer', () => {
  const asked = (toPort: number): number => {
    const datagrams = Array.from({ length: 60 }, (_, i) => ({
      ...{ atMs: i * 20, from: A, to: `198.51.100.${i}`, protocol: UDP, payload: 336 },
      ...{ fromPort: 500, toPort },
    }));
    return lastWindow(windowsOf(datagrams), 'source', A, 10_000).of('failedPeers');
  };
  expect(asked(500)).toBeGreaterThan(50);
  expect(asked(4_000)).toBe(0);
});

/** The client's side of a failed SSH login, in which it acknowledges `heard` bytes from the server. */
const sshClient = (i: number, heard: number): Packet[] => {
  const ends = { from: A, to: B, fromPort: 40_000 + i, toPort: 2_222 };
  const said = [0, 22, 900, 150].map((payload, n) => ({
    ...{ ...ends, atMs: 1_000 * i + 10 * (n + 1), flags: ACK, payload },
    ...{ speech: n === 1 ? SPEECH.ssh : 0, acknowledgement: 1 + (n * heard) / 4 },
  }));
  const closes = { ...ends, atMs: 1_000 * i + 500, flags: FIN_ACK, acknowledgement: 1 + heard };
  return [{ ...ends, atMs: 1_000 * i, flags: SYN }, ...said, closes];
};

test('what a server said is known by what its client acknowledges, where nothing else was captured', () => {
  const refused = (heard: number): number => {
    const sessions = Array.from({ length: 20 }, (_, i) => sshClient(i, heard)).flat();
    return lastWindow(windowsOf(sessions), 'source', A, 60_000).of('authSessions');
  };
  expect(refused(1_600)).toBe(20);
  expect(refused(40_000)).toBe(0);
});
