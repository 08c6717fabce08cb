/** More hosts are active than a batch has records, or than a table has entries. */
import { expect, test } from 'vitest';
import { config } from '#actors/features/config.ts';
import { core, type Self } from '#actors/features/core.ts';
import { acquaint } from '#actors/features/windows/acquaintances.ts';
import type { Windows } from '#actors/features/windows/windows.ts';
import { LOGIN_DOUBT, SPEECH, WINDOWS_MAX } from '#proto/flow-batch.ts';
import { recorder } from '#runtime/recorder.ts';
import {
  ACK,
  lastWindow,
  newWindows,
  type Packet,
  packetRecords,
  rowsOf,
  SYN,
  scan,
  session,
  synFlood,
  windowsOf,
} from '#test/kit/traffic/traffic.ts';

const SCANNER = '203.0.113.9';
const clientOf = (k: number): string => `10.2.${k >> 7}.${1 + (k & 127)}`;

/** Each client exchanges `perSecond` datagrams with one server. */
const chatter = (clients: number, perSecond: number, lastsS: number): Packet[] =>
  Array.from({ length: clients * perSecond * lastsS }, (_, i) => {
    const alike = {
      atMs: (1000 * i) / (clients * perSecond),
      protocol: 17,
      fromPort: 9_000,
      toPort: 9_000,
    };
    const [client, server] = [clientOf(i % clients), '10.1.0.1'];
    return [
      { ...alike, from: client, to: server },
      { ...alike, from: server, to: client },
    ];
  }).flat();

const effectsOf = (packets: readonly Packet[], settings = {}) => {
  const fx = recorder<Self>(true);
  const head = { epoch: 1, seq: 1, count: packets.length, capture: 'pcap', flush: true, end: true };
  const message = { kind: 'packets', ...head, packets: packetRecords(packets) } as const;
  core.step(core.init(config.parse(settings)), message, fx, 0);
  return fx.take();
};

test('the windows of all hosts reach the engines, in as many batches as that takes', () => {
  const batches = effectsOf(chatter(600, 20, 1))
    .filter(({ to }) => to === 'rules')
    .map(({ message }) => rowsOf((message as { aggregates: Uint8Array }).aggregates));
  expect(Math.max(...batches.map(({ length }) => length))).toBe(WINDOWS_MAX);
  const ofClients = batches.flat().filter(({ address }) => address.startsWith('10.2.'));
  const windows = new Set(
    ofClients.map(({ address, of }) => `${address} ${of('side')} ${of('spanMs')}`),
  );
  expect(windows.size).toBe(600 * 2 * 2);
});

test('a slow scanner is not evicted by busier hosts that do nothing wrong', () => {
  const probes = Array.from({ length: 25 }, (_, k) => ({
    ...{ atMs: 1_500 + 1_100 * k, from: SCANNER, to: `10.9.0.${k + 1}`, toPort: 22, flags: SYN },
  }));
  const packets = [...chatter(150, 3, 30), ...probes].sort((a, b) => a.atMs - b.atMs);
  const rows = rowsOf(windowsOf(packets, newWindows({ hostsMax: 64 })));
  const failed = rows
    .filter(({ address }) => address === SCANNER)
    .map(({ of }) => of('failedPairs'));
  expect(Math.max(...failed)).toBeGreaterThanOrEqual(20);
});

test('a flood from spoofed addresses does not keep a slow scanner from getting windows', () => {
  // Four times as many addresses appear between two probes as there are candidates.
  const probes = scan(SCANNER, '192.168.0.2', 12, 1_000).map((one) => ({
    ...one,
    atMs: one.atMs + 500,
  }));
  const packets = [...synFlood('192.168.0.1', 12_000, 1), ...probes].sort(
    (a, b) => a.atMs - b.atMs,
  );
  const rows = rowsOf(windowsOf(packets, newWindows({ hostsMax: 64 })));
  const flows = rows.filter(({ address }) => address === SCANNER).map(({ of }) => of('flows'));
  expect(Math.max(...flows)).toBeGreaterThanOrEqual(6);
});

test('a flood whose many addresses come back does not evict the other hosts', () => {
  const flood = synFlood('192.168.0.1', 400, 10);
  const rounds = Array.from({ length: 15 }, (_, k) =>
    flood.map((one) => ({ ...one, atMs: one.atMs + 4_000 * k })),
  );
  const windows = newWindows({ hostsMax: 64 });
  windowsOf(rounds.flat(), windows);
  expect(windows.sources.evicted).toBe(0);
});

test('a host that takes the entry of another gets its records once', () => {
  const late = chatter(1, 20, 1)
    .map((one) => ({ ...one, atMs: 999, from: SCANNER }))
    .slice(0, 20);
  const rows = rowsOf(windowsOf([...chatter(16, 4, 1), ...late], newWindows({ hostsMax: 16 })));
  const spans = rows.filter(({ address }) => address === SCANNER).map(({ of }) => of('spanMs'));
  expect(spans).toEqual([1_000, 10_000]);
});

test('the entries of hosts that have left are used again before more memory is taken', () => {
  const visits = Array.from({ length: 3 * 500 }, (_, i) => ({
    ...{ atMs: 1_000 * i, from: clientOf(Math.floor(i / 3)), to: '10.1.0.1' },
  }));
  const windows = newWindows();
  windowsOf(visits, windows);
  expect(windows.sources.places.length).toBeLessThan(30);
});

test.each([
  [16, true],
  [64, false],
])('evictions from a table of %i are counted: %s', (hostsMax, isCounted) => {
  const effects = effectsOf(chatter(40, 4, 1), { windows: { hostsMax } });
  const counters = effects.filter(({ effect }) => effect === 'emit');
  expect(JSON.stringify(counters).includes('window_hosts_evicted')).toBe(isCounted);
});

const MONITOR = '10.9.0.1';

/** Adds the entries that 200,000 connections to the Internet leave. */
const browse = (windows: Windows): void => {
  for (let k = 0; k < 400_000; k += 1) acquaint(windows.services, k, 443, windows.second + 100);
  for (let k = 0; k < 200_000; k += 1) acquaint(windows.acquaintances, k, 1, windows.second + 100);
};

/** One packet from the monitor to each of 100 hosts. */
const round = (atMs: number, kind: Partial<Packet>): Packet[] =>
  Array.from({ length: 100 }, (_, k) => ({
    ...{ atMs: atMs + k, from: MONITOR, to: `10.8.0.${k + 1}`, fromPort: 40_000 + atMs / 1_000 },
    ...kind,
  }));

const answered = (one: Packet): Packet[] => [
  one,
  { ...one, from: one.to, to: one.from, fromPort: one.toPort!, toPort: one.fromPort! },
];

const failuresIn = (packets: readonly Packet[], windows: Windows): number => {
  const rows = rowsOf(windowsOf(packets, windows)).filter(({ address }) => address === MONITOR);
  return Math.max(...rows.map(({ of }) => of('failedPairs')));
};

const POLL = { protocol: 17, toPort: 161 };
const CONNECT = { toPort: 9_100, flags: SYN };

test('the browsing of thousands does not make an outage a scan by the monitor', () => {
  const windows = newWindows();
  windowsOf(round(0, POLL).flatMap(answered), windows);
  browse(windows);
  expect(failuresIn(round(600_000, POLL), windows)).toBe(0);
});

test('nor if its connections have been open for more than an hour', () => {
  const scrape = { fromPort: 39_000, toPort: 9_100, flags: ACK, payload: 200 };
  const scrapes = Array.from({ length: 40 }, (_, k) => round(100_000 * k, scrape));
  const windows = newWindows();
  windowsOf(scrapes.flat().flatMap(answered), windows);
  browse(windows);
  expect(failuresIn(round(4_500_000, CONNECT), windows)).toBe(0);
});

test('nor do the calls and logins of other clients take the room of its services', () => {
  // Their services alone fill a third of this table.
  const windows = { ...newWindows(), ownServices: { words: new Uint32Array(2 * 1_024) } };
  windowsOf(round(0, POLL).flatMap(answered), windows);
  const logins = Array.from({ length: 300 }, (_, k) =>
    session(2_000 + 100 * k, clientOf(k), 50_000, '10.1.0.1', 445, 300),
  );
  windowsOf(logins.flat(), windows);
  browse(windows);
  expect(failuresIn(round(600_000, POLL), windows)).toBeLessThan(10);
});

test('nor does it make an outdated password a reason for a drop', () => {
  const login = (atMs: number, speech: number): Packet[] =>
    session(atMs, MONITOR, 40_000 + atMs / 1_000, '10.8.0.1', 1_883, 60).map((one) =>
      one.payload === 50 ? { ...one, speech } : one,
    );
  const windows = newWindows();
  windowsOf(login(0, SPEECH.welcome), windows);
  browse(windows);
  const refused = Array.from({ length: 20 }, (_, k) => login(600_000 + 1_000 * k, SPEECH.refusal));
  const { of } = lastWindow(windowsOf(refused.flat(), windows), 'source', MONITOR, 60_000);
  expect(of('presumedLogins')).toBe(LOGIN_DOUBT.outdated);
});

test.each([
  ['TCP', (one: Packet) => session(one.atMs, one.from, 50_000, one.to, 443, 300).slice(0, 3)],
  ['UDP', (one: Packet) => answered({ ...one, protocol: 17, fromPort: 50_000, toPort: 443 })],
])(
  'the rounds of a monitor of dead hosts are remembered among new connections by %s',
  (_, visit) => {
    // Twice as many connections lie between two rounds as this table has entries.
    const windows = { ...newWindows(), routines: { words: new Uint32Array(4 * 1_024) } };
    const failures = Array.from({ length: 4 }, (_, turn) => {
      const atMs = 300_000 * turn;
      const visits = Array.from({ length: 2_048 }, (_, k) =>
        visit({ atMs: atMs + 100 * k, from: clientOf(k % 64), to: `81.${turn}.${k >> 6}.1` }),
      );
      return failuresIn([...visits.flat(), ...round(atMs + 250_000, CONNECT)], windows);
    });
    expect(failures[0]).toBeGreaterThan(80);
    expect(failures[3]).toBeLessThan(5);
  },
);

const [RECORDER, CAMERA] = ['10.8.0.1', '10.8.0.2'];

test.each([
  ['its recorder has called it', RECORDER, CAMERA, 256],
  ['it has called its recorder', CAMERA, RECORDER, 16],
])('browsing does not make the video of a camera a flood if %s', (_, client, server, times) => {
  const windows = newWindows();
  windowsOf(session(0, client, 50_000, server, 554, 140), windows);
  browse(windows);
  const video = Array.from({ length: 1_000 }, (_, k) => ({
    ...{ atMs: 600_000 + k, from: CAMERA, to: RECORDER, fromPort: 40_000, toPort: 40_002 },
    ...{ protocol: 17, payload: 1_400 },
  }));
  const { of } = lastWindow(windowsOf(video, windows), 'destination', RECORDER, 1_000);
  expect(of('unansweredUdp')).toBeCloseTo(1_000 / times, -1);
});

test('nor the responses of a server a scan, if the sensor has missed their requests', () => {
  const responses = (atMs: number): Packet[] =>
    round(atMs, { protocol: 17, fromPort: 2_049, toPort: 800 });
  const windows = newWindows();
  windowsOf(
    responses(0).flatMap((one) => answered(one).reverse()),
    windows,
  );
  browse(windows);
  expect(failuresIn(responses(600_000), windows)).toBe(0);
});
