/** Incidents on a node that has run for long: earlier attacks on the same target, and a clock that is set meanwhile. */
import { expect, test } from 'vitest';
import { config } from '#actors/ensemble/config.ts';
import { type Incidents, newIncidents, sight } from '#actors/ensemble/incidents.ts';
import { continuesFlood } from '#actors/ensemble/lasting-floods.ts';
import type { Subject } from '#actors/ensemble/subjects.ts';
import { utf8 } from '#proto/bytes.ts';
import { bytesOf, FEATURE_COUNT, FLOW, recordsOf, WINDOW } from '#proto/flow-batch.ts';
import { newScores, setScore, type Threat } from '#proto/threats.ts';
import { A, host, windowOf } from './core-host.ts';

const settings = config.parse({});
const [HOUR_S, DAY_S] = [3_600, 86_400];
const [ONE, OTHER, TARGET] = ['198.51.100.1', '198.51.100.2', '192.0.2.9'];
const PROVEN = { handshakeShare: 1, probes: 0, authSessions: 0 };

/** A window of ten seconds that ends at `atS`. */
const subject = (atS: number, over: Partial<Subject> = {}): Subject => ({
  ...{ kind: 'window', source: ONE, target: TARGET, ports: [80], protocol: 'tcp' },
  ...{ firstMs: (atS - 9) * 1000, lastMs: atS * 1000, flows: 1, packets: 100, bytes: 4_000 },
  proof: { handshakeShare: 0, probes: 0, authSessions: 0 },
  ...over,
});

const sightingOf = (threat: Threat, atS: number, over: Partial<Subject> = {}) => {
  const voice = { score: 0.9, confidence: 0.9, weight: 0.5, reasons: [] };
  const voices = (['rules', 'math'] as const).map((engine) => ({ ...voice, engine }));
  const vote = { threat, confidence: 0.9, threshold: 0.7, publish: true, voices };
  return { subject: subject(atS, over), severity: 4, vote };
};

const see = (incidents: Incidents, threat: Threat, atS: number, over: Partial<Subject> = {}) =>
  sight(settings, incidents, sightingOf(threat, atS, over));

/** Every tenth second of a stretch of time. */
const during = (fromS: number, lastsS: number): number[] =>
  Array.from({ length: lastsS / 10 }, (_, k) => fromS + 10 * k);

test('an attack is still reported again after the clock was set back to a time at which it was under way', () => {
  const incidents = newIncidents();
  for (const atS of during(DAY_S, 5 * HOUR_S)) see(incidents, 'port_scan', atS);
  const backS = DAY_S + 2 * HOUR_S;
  const told = during(backS, 1_300).flatMap((atS) => {
    const incident = see(incidents, 'port_scan', atS);
    return incident === undefined ? [] : [incident.lastMs / 1000 - backS];
  });
  expect(told).toEqual(expect.arrayContaining([0, 620, 1_240]));
});

/** Counts the incidents after these batches. Each has its time, and at most one accused flow and one harmless window. */
const begunAfter = (
  capture: string,
  batches: readonly (readonly [atS: number, flows: number, windows: number])[],
): number => {
  const h = host();
  const aggregates = windowOf(A);
  for (const [k, [atS, flows, windows]] of batches.entries()) {
    const columns = new Uint8Array(FLOW.size);
    FLOW.set.firstUs(recordsOf(columns), 0, (DAY_S + atS) * 1e6);
    FLOW.set.lastUs(recordsOf(columns), 0, (DAY_S + atS) * 1e6);
    WINDOW.set.lastMs(recordsOf(aggregates), 0, (DAY_S + atS) * 1e3);
    const [head, scores] = [{ epoch: 1, seq: k + 1 }, newScores(flows + windows)];
    const rows = { flows, windows, vectors: new Uint8Array(4 * FEATURE_COUNT), columns };
    h.step({ kind: 'batch', ...head, ...rows, aggregates, capture, end: false });
    if (flows > 0) setScore(scores, 0, 'malware_c2', 0.99);
    const said = { scores: bytesOf(scores), confidences: bytesOf(scores), reasons: utf8('[]') };
    h.step({ kind: 'verdict', engine: 'math', ...head, abstained: false, ...said });
    for (const engine of ['rules', 'ml'] as const) h.abstains(engine, head.seq);
  }
  return h.state.deciding.incidents.begun;
};

test.each([
  ['live:eth0', 2],
  ['flows:-', 1],
])('after a step back in the times of %s, flows alone have made %i incidents', (capture, begun) => {
  const batches = [0, 300, 0].map((atS) => [atS, 1, 1] as const);
  expect(begunAfter(capture, batches)).toBe(begun);
});

test('flows that end in a silence follow the clock of the windows before them', () => {
  const window = [0, 0, 1] as const;
  const flow = (atS: number) => [atS, 1, 0] as const;
  expect(begunAfter('live:eth0', [window, flow(300), window, flow(0)])).toBe(2);
  expect(begunAfter('live:eth0', [window, flow(300), flow(0)])).toBe(1);
});

test('the rows of a table that are out of order stay one incident', () => {
  const incidents = newIncidents();
  for (const atS of during(DAY_S, HOUR_S)) see(incidents, 'port_scan', atS);
  const sighting = sightingOf('port_scan', DAY_S + 60);
  sight(settings, incidents, { ...sighting, isRecorded: true });
  expect(incidents.begun).toBe(1);
});

test('a flow that comes late is no sign of a clock that was set back', () => {
  const incidents = newIncidents();
  for (const atS of during(DAY_S, HOUR_S)) see(incidents, 'port_scan', atS);
  see(incidents, 'port_scan', DAY_S + 60, { kind: 'flow' });
  expect(incidents.begun).toBe(1);
});

test.each([
  ['a distributed flood', 'ddos', ''],
  ['a flood from one source', 'dos', OTHER],
] as const)(
  '%s of last week does not make scanners of the hosts in a flood',
  (_, threat, source) => {
    const incidents = newIncidents();
    see(incidents, threat, DAY_S, { source });
    see(incidents, 'dos', 8 * DAY_S, { source: '' });
    expect(see(incidents, 'port_scan', 8 * DAY_S)).toBeUndefined();
  },
);

test.each<[string, (incidents: Incidents, atS: number) => void, string]>([
  [
    'a second source has just joined it',
    (incidents, atS) => {
      see(incidents, 'dos', atS);
      if (atS === DAY_S + 890) see(incidents, 'dos', atS, { source: OTHER });
    },
    ONE,
  ],
  [
    'one of its sources was dropped',
    (incidents, atS) =>
      void see(incidents, 'dos', atS, atS === DAY_S ? { proof: PROVEN } : { source: '' }),
    '',
  ],
  [
    'a flow was its first sign',
    (incidents, atS) => void see(incidents, 'dos', atS, atS === DAY_S ? { kind: 'flow' } : {}),
    ONE,
  ],
])('a flood that math has learned goes on, although %s', (_, flood, source) => {
  const incidents = newIncidents();
  for (const atS of during(DAY_S, 900)) flood(incidents, atS);
  expect(continuesFlood(incidents, subject(DAY_S + 900, { source }))).toBe(true);
});

test('flows that were too sparse to be reported are no lasting flood', () => {
  const incidents = newIncidents();
  for (const atS of [0, 200, 400]) see(incidents, 'dos', DAY_S + atS, { kind: 'flow' });
  expect(continuesFlood(incidents, subject(DAY_S + 410))).toBe(false);
});
