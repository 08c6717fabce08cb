import { expect, test } from 'vitest';
import { deviations, learn, mahalanobis, newBaseline } from '#actors/math/baseline.ts';
import { config } from '#actors/math/config.ts';
import { type Commands, core, type Self } from '#actors/math/core.ts';
import { judge, valuesOf } from '#actors/math/judge.ts';
import { newMemory } from '#actors/math/memory.ts';
import { entriesOf, peek, sizeOf } from '#proto/lru.ts';
import { scoreAt } from '#proto/threats.ts';
import { recorder } from '#runtime/recorder.ts';
import {
  ACK,
  type Packet,
  rowsOf,
  scan,
  session,
  synFlood,
  windowsOf,
} from '#test/kit/traffic/traffic.ts';

const A = '192.0.2.1';
const B = '192.0.2.2';
const NONE = new Uint8Array(0);
const settings = config.parse({});

/** Returns ordinary traffic in which a host is visited three times a second. */
const calm = (seconds: number): Packet[] =>
  Array.from({ length: seconds * 3 }, (_, i) =>
    session(i * 333, A, 2_000 + (i % 5_000), B, 443, 400),
  ).flat();

const later = (packets: readonly Packet[], ms: number): Packet[] =>
  packets.map((packet) => ({ ...packet, atMs: packet.atMs + ms }));

const judgeAll = (aggregates: Uint8Array, memory = newMemory()) => ({
  rows: rowsOf(aggregates),
  ...judge(settings, memory, { flows: 0, windows: rowsOf(aggregates).length, aggregates }),
});

test('nothing is said before there is a baseline', () => {
  const { rows, scores } = judgeAll(windowsOf(scan(A, B, 20, 100)));
  expect(rows.length).toBeGreaterThan(0);
  for (const { row } of rows) expect(scoreAt(scores, row, 'port_scan')).toBeNaN();
});

test('traffic as before is no deviation, a flood is', () => {
  const flood = later(synFlood(B, 3_000, 1), 61_000);
  const { rows, scores } = judgeAll(windowsOf([...calm(60), ...flood]));
  const of = (fromS: number, toS: number): number[] =>
    rows
      .filter(({ side, address }) => side === 'destination' && address === B)
      .filter(({ of: field }) => {
        const s = (field('lastMs') - 1_735_689_600_000) / 1000;
        return s >= fromS && s < toS;
      })
      .map(({ row }) => scoreAt(scores, row, 'ddos'))
      .filter((score) => !Number.isNaN(score));
  expect(Math.max(...of(0, 60))).toBeLessThan(0.5);
  expect(Math.max(...of(61, 65))).toBeGreaterThan(0.9);
});

test('an attack teaches nothing: the baseline stays as it was before it', () => {
  const memory = newMemory();
  judgeAll(windowsOf(calm(60)), memory);
  const before = entriesOf(memory.hosts).map(([key, { mean }]) => [key, [...mean]]);
  judgeAll(windowsOf(later(synFlood(B, 5_000, 1), 61_000)), memory);
  const own = before.filter(([key]) => String(key).startsWith('d'));
  for (const [key, mean] of own) expect([...peek(memory.hosts, String(key))!.mean]).toEqual(mean);
});

test('what was never answered is no baseline, though it was there from the first packet', () => {
  const memory = newMemory();
  judgeAll(windowsOf(synFlood(B, 60_000, 1)), memory);
  for (const [key, { samples }] of entriesOf(memory.hosts)) {
    if (key.startsWith('d')) expect(samples).toBeLessThan(5);
  }
});

test('more traffic to the same place is no scan', () => {
  const busy = Array.from(
    { length: 2_000 },
    (_, i): Packet => ({
      atMs: 61_000 + i,
      from: A,
      to: B,
      fromPort: 9,
      toPort: 443,
      flags: ACK,
      payload: 1_000,
    }),
  );
  const { rows, scores } = judgeAll(windowsOf([...calm(60), ...busy]));
  for (const { row, side } of rows) {
    const score = scoreAt(scores, row, 'port_scan');
    if (side === 'source' && !Number.isNaN(score)) expect(score).toBeLessThan(0.5);
  }
});

test('baselines are bounded, the least recent host gives way', () => {
  const memory = newMemory();
  const few = { ...settings, hostsMax: 16 };
  const packets = Array.from({ length: 60 }, (_, i) =>
    later(scan(`10.0.0.${i}`, B, 30, 10), i * 1_000),
  ).flat();
  const aggregates = windowsOf(packets);
  judge(few, memory, { flows: 0, windows: rowsOf(aggregates).length, aggregates });
  expect(sizeOf(memory.hosts)).toBeLessThanOrEqual(16);
});

test('a shift that stays is learnt anew after the longest freeze', () => {
  const memory = newMemory();
  const quick = { ...settings, frozenMaxS: 20 };
  const run = (packets: readonly Packet[]) => {
    const aggregates = windowsOf(packets);
    const windows = rowsOf(aggregates).length;
    return judge(quick, memory, { flows: 0, windows, aggregates });
  };
  run(calm(60));
  const loud = Array.from({ length: 90 * 60 }, (_, i) =>
    session(61_000 + i * 16, A, 2_000 + (i % 9_000), B, 443, 1_400),
  ).flat();
  const { scores } = run(loud);
  const tail = [...scores.slice(-7 * 4)].filter((score) => !Number.isNaN(score));
  expect(Math.max(0, ...tail)).toBeLessThan(0.5);
});

test('the distance of Mahalanobis knows what goes together, and minds no volume', () => {
  const baseline = newBaseline();
  /** The elements are packets, bytes, flows, peers, ports, unanswered attempts, logins and two entropies. */
  const window = (volume: number, flows: number, peers: number): Float64Array =>
    Float64Array.of(volume, volume + 5, flows, peers, 1, 0, 0, 1, 2);
  for (let i = 0; i < 400; i += 1) {
    const load = Math.sin(i) * 2;
    learn(baseline, window(5, 5 + load, 4 + load), 30);
  }
  const together = mahalanobis(baseline, window(5, 7, 6));
  const apart = mahalanobis(baseline, window(5, 7, 2));
  expect(apart).toBeGreaterThan(2 * together);
  expect(mahalanobis(baseline, window(18, 5, 4))).toBeLessThan(1);
  expect(deviations(baseline, window(5, 5, 4))[0]).toBeCloseTo(0, 6);
});

test('values of a window are finite whatever is in it', () => {
  for (const { view, row } of rowsOf(windowsOf(scan(A, B, 60, 1)))) {
    for (const value of valuesOf(view, row)) expect(Number.isFinite(value)).toBe(true);
  }
});

test('a new epoch begins without a memory, and the same batches give the same bytes', () => {
  const state = core.init(settings);
  const fx = recorder<Self, Commands>();
  const aggregates = windowsOf([...calm(60), ...later(synFlood(B, 500, 1), 61_000)]);
  const windows = rowsOf(aggregates).length;
  const run = (epoch: number) => {
    const head = { kind: 'batch', epoch, seq: 1, flows: 0, windows } as const;
    core.step(state, { ...head, vectors: NONE, columns: NONE, aggregates, end: false }, fx, 0);
    const { scores, reasons } = fx.take()[0]!.message as {
      scores: Uint8Array;
      reasons: Uint8Array;
    };
    return [scores, reasons];
  };
  expect(run(2)).toEqual(run(3));
});

test('a quiet host does not learn a flood sooner because it had one the day before', () => {
  const visits = (fromMs: number, seconds: number, perSecond: number): Packet[] =>
    Array.from({ length: seconds * perSecond }, (_, i) =>
      session(fromMs + (i * 1_000) / perSecond, A, 2_000 + i, B, 443, 400),
    ).flat();
  const lastScore = (before: readonly Packet[]): number => {
    const packets = [...visits(0, 60, 5), ...before, ...visits(86_400e3, 20, 100)];
    const { rows, scores } = judgeAll(windowsOf(packets));
    const last = rows.findLast(
      ({ side, address, of }) =>
        side === 'destination' && address === B && of('spanMs') === 1_000 && of('flows') > 90,
    );
    return scoreAt(scores, last!.row, 'ddos');
  };
  expect(lastScore([])).toBeGreaterThan(0.9);
  expect(lastScore(visits(60_000, 5, 100))).toBeGreaterThan(0.9);
});

test.each([1.1, 3])('at %d times the bound, most baselines that fit still warm up', (times) => {
  const few = { ...settings, hostsMax: 40, warmUpSamples: 10 };
  const memory = newMemory();
  // Each of these clients has two baselines.
  const traffic = (network: number, hosts: number, fromS: number): void => {
    const packets = Array.from({ length: 30 * hosts }, (_, i) =>
      session(1000 * (fromS + i / hosts), `10.0.${network}.${i % hosts}`, 2_000 + i, B, 443, 400),
    ).flat();
    const aggregates = windowsOf(packets.sort((a, b) => a.atMs - b.atMs));
    judge(few, memory, { flows: 0, windows: rowsOf(aggregates).length, aggregates });
  };
  const warm = (sinceS: number): number =>
    memory.hosts.values.filter(
      ({ samples, lastMs }) => samples >= few.warmUpSamples && lastMs >= newestMs() - sinceS * 1000,
    ).length;
  const newestMs = (): number => Math.max(...memory.hosts.values.map(({ lastMs }) => lastMs));
  traffic(0, Math.round(20 * times), 0);
  expect(warm(30)).toBeGreaterThan(30);
  expect(memory.displaced).toBeGreaterThan(0);
  traffic(1, 18, 200);
  expect(warm(30)).toBeGreaterThan(30);
});
