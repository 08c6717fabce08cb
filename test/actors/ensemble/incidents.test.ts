import { expect, test } from 'vitest';
import { config } from '#actors/ensemble/config.ts';
import { countsOf } from '#actors/ensemble/counts.ts';
import { isDroppable } from '#actors/ensemble/incident.ts';
import {
  type Incidents,
  incidentKeys,
  isFlooding,
  newIncidents,
  sight,
} from '#actors/ensemble/incidents.ts';
import { addName, NAMES_MAX, soleName } from '#actors/ensemble/names.ts';
import type { Engine } from '#actors/ensemble/protocol.ts';
import { isProven, type Subject } from '#actors/ensemble/subjects.ts';
import { holds, sizeOf } from '#proto/lru.ts';
import type { Threat } from '#proto/threats.ts';

const settings = config.parse({ coolDownS: 60, growthFactor: 4 });

const subject = (over: Partial<Subject> = {}): Subject => ({
  kind: 'window',
  source: '192.0.2.1',
  target: '192.0.2.9',
  ports: [80],
  protocol: 'tcp',
  proof: { handshakeShare: 0, probes: 0, authSessions: 0 },
  firstMs: 1_000,
  lastMs: 2_000,
  flows: 1,
  packets: 100,
  bytes: 4_000,
  ...over,
});

const see = (
  incidents: Incidents,
  threat: Threat,
  over: Partial<Subject> = {},
  severity = 4,
  engines: readonly Engine[] = [],
) => {
  const voice = { score: 0.9, confidence: 0.9, weight: 0.5, reasons: [] };
  const voices = engines.map((engine) => ({ ...voice, engine }));
  const vote = { threat, confidence: 0.9, threshold: 0.7, publish: true, voices };
  return sight(settings, incidents, { subject: subject(over), severity, vote });
};

test('a source is dropped when it is proven, alone at its address, and accused by two engines', () => {
  const proof = { handshakeShare: 1, probes: 3, authSessions: 0 };
  const isDropped = (over: Partial<Subject>, engines: readonly Engine[]): boolean =>
    isDroppable(see(newIncidents(), 'port_scan', over, 4, engines)!, '192.0.2.1');
  expect(isDropped({ proof }, ['rules', 'math'])).toBe(true);
  expect(isDropped({ proof }, ['rules'])).toBe(false);
  expect(isDropped({ proof, isShared: true }, ['rules', 'math'])).toBe(false);
  expect(isDropped({}, ['rules', 'math'])).toBe(false);
});

test('in a flood of many, no source is dropped for the accusers of another, or because its sharing found no place', () => {
  const proof = { handshakeShare: 1, probes: 0, authSessions: 0 };
  const crowded = (own: Partial<Subject>, engines: readonly Engine[]): boolean => {
    const incidents = newIncidents();
    const incident = see(incidents, 'ddos', { proof }, 4, ['rules'])!;
    for (let n = 0; n < 20; n += 1) {
      see(incidents, 'ddos', { source: `198.51.100.${n}`, isShared: true }, 4, ['math']);
    }
    see(incidents, 'ddos', own, 4, engines);
    return isDroppable(incident, '192.0.2.1');
  };
  expect(crowded({}, ['math'])).toBe(true);
  expect.soft(crowded({}, ['rules'])).toBe(false);
  expect(crowded({ isShared: true }, ['math'])).toBe(false);
});

test('an attack is told again at once, and once, when its source may be dropped after all', () => {
  const incidents = newIncidents();
  const proof = { handshakeShare: 1, probes: 3, authSessions: 0 };
  const engines: readonly (readonly Engine[])[] = [['rules'], ['rules'], ['math'], ['rules']];
  const told = engines.map((some) => see(incidents, 'dos', { proof }, 4, some)?.tellings);
  expect(told).toEqual([1, undefined, 2, undefined]);
  // A source that may be spoofed is never dropped, whichever engines flag it.
  const same = newIncidents();
  const forged = engines.map((some) => see(same, 'dos', {}, 4, some)?.tellings);
  expect(forged).toEqual([1, undefined, undefined, undefined]);
});

test('who sends to any port of a flooded host is part of the flood, and no scanner beside it', () => {
  const incidents = newIncidents();
  expect(see(incidents, 'ddos', { source: '' })).toBeDefined();
  expect(see(incidents, 'port_scan')).toBeUndefined();
  // A source that completes connections is real, so its scan is reported despite the flood.
  const proof = { handshakeShare: 0, probes: 2, authSessions: 0 };
  expect(see(incidents, 'port_scan', { source: '192.0.2.3', proof })).toBeDefined();
  expect(see(incidents, 'port_scan', { target: '192.0.2.10' })).toBeDefined();
});

test('whoever guesses, scans or floods at a steady pace does not call a master', () => {
  for (const threat of ['brute_force', 'port_scan', 'dos'] as const) {
    const incidents = newIncidents();
    see(incidents, threat);
    expect(see(incidents, 'malware_c2')).toBeUndefined();
    // C2 is still reported from this host to another target, and from another host to this target.
    expect(see(incidents, 'malware_c2', { target: '203.0.113.5' })).toBeDefined();
    expect(see(incidents, 'malware_c2', { source: '192.0.2.7' })).toBeDefined();
  }
});

test.each(['brute_force', 'port_scan'] as const)(
  'no target of a %s is a C2 server, however many there are',
  (threat) => {
    const incidents = newIncidents();
    const targets = Array.from({ length: 2 * NAMES_MAX }, (_, i) => `198.51.100.${i}`);
    for (const target of targets) see(incidents, threat, { target });
    expect(targets.filter((target) => see(incidents, 'malware_c2', { target }))).toEqual([]);
    expect(see(incidents, 'malware_c2', { target: '203.0.113.5' })).toBeDefined();
    // A later attack on others excuses nothing.
    const later = { firstMs: 900_000, lastMs: 901_000 };
    see(incidents, threat, later);
    expect(see(incidents, 'malware_c2', { ...later, target: targets.at(-1)! })).toBeDefined();
  },
);

test('an attack that goes on without growing is told again when the first policy against it has ended', () => {
  const incidents = newIncidents();
  const minutes = Array.from({ length: 22 }, (_, minute) => minute);
  const told = minutes.filter((minute) => {
    const [firstMs, lastMs] = [minute * 60_000, minute * 60_000 + 10_000];
    const packets = minute === 0 ? 1000 : 1;
    return see(incidents, 'port_scan', { packets, firstMs, lastMs }) !== undefined;
  });
  expect(told).toEqual([0, 11]);
});

test('a report of growth does not put off the one that replaces an expired policy', () => {
  const incidents = newIncidents();
  const told = Array.from({ length: 20 }, (_, minute) => minute).filter((minute) => {
    const [firstMs, lastMs] = [minute * 60_000, minute * 60_000 + 10_000];
    const packets = { 0: 1_000, 8: 4_000 }[minute] ?? 1;
    return see(incidents, 'port_scan', { packets, firstMs, lastMs }) !== undefined;
  });
  expect(told).toEqual([0, 8, 11]);
});

test('of many hosts that flood one target, only one is reported again to renew its limit', () => {
  const incidents = newIncidents();
  const toldAt = (lastMs: number): number =>
    ['a', 'b', 'c'].filter((source) => see(incidents, 'dos', { source, lastMs })).length;
  expect([2_000, 30_000, 58_000].map(toldAt)).toEqual([3, 0, 1]);
});

test('an exploit that has worked is reported, though the attempts before it were', () => {
  const incidents = newIncidents();
  const told = [4, 5, 7, 7].map((severity) => see(incidents, 'malware_c2', {}, severity)?.severity);
  expect(told).toEqual([4, undefined, 7, undefined]);
});

test('botnets that guess passwords at two servers are two incidents', () => {
  const incidents = newIncidents();
  const at = (target: string) => see(incidents, 'brute_force', { source: '', target })?.number;
  expect(['192.0.2.8', '192.0.2.9'].map(at)).toEqual([1, 2]);
});

test('one attack is told once, and again when it has grown fourfold', () => {
  const incidents = newIncidents();
  const tellings = [100, 150, 399, 400, 1_000, 1_600].map(
    (packets) => see(incidents, 'port_scan', { packets })?.tellings,
  );
  expect(tellings).toEqual([1, undefined, undefined, 2, undefined, 3]);
});

test('windows that overlap are not counted twice, those that follow are added', () => {
  const incidents = newIncidents();
  const incident = see(incidents, 'ddos', { firstMs: 0, lastMs: 900, packets: 100 })!;
  see(incidents, 'ddos', { firstMs: 500, lastMs: 1_400, packets: 180 });
  expect(countsOf(incident.counted).packets).toBe(180);
  see(incidents, 'ddos', { firstMs: 2_000, lastMs: 2_900, packets: 50 });
  expect(countsOf(incident.counted).packets).toBe(230);
});

test('the packets of a steady attack are counted once, though windows of three lengths show them', () => {
  const incidents = newIncidents();
  const windowTo = (second: number, spanS: number): Partial<Subject> => {
    const seconds = Math.min(second, spanS);
    return {
      firstMs: (second - seconds) * 1000,
      lastMs: second * 1000 - 1,
      packets: 100 * seconds,
    };
  };
  const incident = see(incidents, 'port_scan', windowTo(1, 1))!;
  for (let second = 2; second <= 300; second += 1) {
    for (const spanS of [1, 10, 60]) see(incidents, 'port_scan', windowTo(second, spanS));
    expect(countsOf(incident.counted).packets).toBe(100 * second);
  }
});

test('after the cool-down it is another incident', () => {
  const incidents = newIncidents();
  const first = see(incidents, 'port_scan', { firstMs: 0, lastMs: 1_000 });
  expect(see(incidents, 'port_scan', { firstMs: 50_000, lastMs: 51_000 })).toBeUndefined();
  const second = see(incidents, 'port_scan', { firstMs: 120_000, lastMs: 121_000 });
  expect([first?.number, second?.number]).toEqual([1, 2]);
  expect(second?.tellings).toBe(1);
});

test('floods of many share a target, of one a pair; scans a source, command and control a pair', () => {
  const keys = (threat: Threat, over: Partial<Subject>) => incidentKeys(threat, subject(over)).own;
  expect(keys('ddos', { source: '' })).toBe('ddos|*>192.0.2.9');
  expect(keys('dos', {})).toBe('dos|192.0.2.1>192.0.2.9');
  expect(keys('port_scan', { target: 'a' })).toEqual(keys('port_scan', { target: 'b' }));
  expect(keys('malware_c2', { target: 'a' })).not.toEqual(keys('malware_c2', { target: 'b' }));
});

test('a second flood of another kind is not hidden by the first', () => {
  const incidents = newIncidents();
  expect(see(incidents, 'dos', { packets: 1_000 })?.number).toBe(1);
  expect(see(incidents, 'ddos', { source: '', packets: 500 })?.number).toBe(2);
});

test('a flood of one source stays one incident when its source is not plain for once', () => {
  const incidents = newIncidents();
  see(incidents, 'dos', {});
  see(incidents, 'dos', { source: '' });
  expect(incidents.open.keys).toEqual(['dos|192.0.2.1>192.0.2.9']);
});

test('a flow joins what the windows found', () => {
  const incidents = newIncidents();
  see(incidents, 'ddos', { source: '' });
  see(incidents, 'ddos', { kind: 'flow', source: '10.0.0.7' });
  expect(incidents.open.keys).toEqual(['ddos|*>192.0.2.9']);
});

test('a window joins the flows of its source, not those of another', () => {
  const incidents = newIncidents();
  for (let i = 0; i < 5; i += 1) see(incidents, 'dos', { kind: 'flow' });
  see(incidents, 'dos', {});
  expect(incidents.open.keys).toEqual(['denial|192.0.2.9']);
  see(incidents, 'dos', { source: '192.0.2.5' });
  expect(sizeOf(incidents.open)).toBe(2);
});

test('an anomaly without a name must last, and yields to what has a name', () => {
  const incidents = newIncidents();
  const told = Array.from({ length: 6 }, () => see(incidents, 'anomaly')?.tellings);
  expect(told).toEqual([undefined, undefined, undefined, undefined, 1, undefined]);
  see(incidents, 'port_scan', { source: '192.0.2.7', target: '192.0.2.8' });
  const after = Array.from({ length: 6 }, () => see(incidents, 'anomaly', { source: '192.0.2.7' }));
  expect(after.every((one) => one === undefined)).toBe(true);
});

test('a flow alone is not yet a flood', () => {
  const incidents = newIncidents();
  const told = Array.from({ length: 6 }, () => see(incidents, 'ddos', { kind: 'flow' })?.tellings);
  expect(told.slice(0, 5)).toEqual([undefined, undefined, undefined, undefined, 1]);
});

test('flows that follow each other in minutes deny nobody anything, and many that last do', () => {
  const flow = (firstMs: number, lastMs: number) => ({ kind: 'flow', firstMs, lastMs }) as const;
  const told = (begins: readonly number[], lastsMs: number): boolean => {
    const incidents = newIncidents();
    return begins.some((at) => see(incidents, 'dos', flow(at, at + lastsMs)) !== undefined);
  };
  const times = Array.from({ length: 12 }, (_, k) => k);
  // A connection with one small message a minute appears as a series of consecutive flows.
  expect(
    told(
      times.map((k) => k * 121_000),
      120_000,
    ),
  ).toBe(false);
  expect(
    told(
      times.map((k) => k * 10_000),
      120_000,
    ),
  ).toBe(true);
});

test('an address is named only when nearly all sightings name it', () => {
  expect(
    soleName(
      new Map([
        ['a', 19],
        ['b', 1],
      ]),
    ),
  ).toBe('a');
  expect(
    soleName(
      new Map([
        ['a', 2],
        ['b', 1],
      ]),
    ),
  ).toBe('');
  expect(soleName(new Map([['', 3]]))).toBe('');
});

test('the sightings of addresses that are not kept count against a sole address', () => {
  const names = new Map<string, number>();
  for (let i = 0; i < 200; i += 1) addName(names, 'a');
  for (let i = 0; i < 2_000; i += 1) addName(names, `b${i}`);
  expect(soleName(names)).toBe('');
  expect(names.size).toBeLessThanOrEqual(NAMES_MAX + 1);
});

test('incidents are bounded, the least recent gives way', () => {
  const few = config.parse({ incidentsMax: 16 });
  const incidents = newIncidents();
  for (let i = 0; i < 100; i += 1) {
    const vote = {
      threat: 'port_scan',
      confidence: 0.9,
      threshold: 0.7,
      publish: true,
      voices: [],
    } as const;
    sight(few, incidents, { subject: subject({ source: `s${i}` }), severity: 4, vote });
  }
  expect(sizeOf(incidents.open)).toBe(16);
  expect(holds(incidents.open, 'port_scan|s99')).toBe(true);
});

test('only what is held against a source proves it: its other business does not', () => {
  const busy = subject({ proof: { handshakeShare: 0.7, probes: 0, authSessions: 2 } });
  expect(isProven('port_scan', busy)).toBe(false);
  expect(isProven('dos', busy)).toBe(false);
  expect(isProven('brute_force', busy)).toBe(true);
  expect(
    isProven('port_scan', subject({ proof: { handshakeShare: 0, probes: 1, authSessions: 0 } })),
  ).toBe(true);
});

test('a source that completed a handshake in the attack stays proven', () => {
  const incidents = newIncidents();
  const proof = { handshakeShare: 0.95, probes: 0, authSessions: 0 };
  const incident = see(incidents, 'dos', { proof })!;
  see(incidents, 'dos', {});
  expect([...incident.proven]).toEqual(['192.0.2.1']);
});

test('a flow belongs to a flood that goes on only if it began after the rules had reported that', () => {
  const goesOn = (engine: Engine, firstMs: number, over: Partial<Subject> = {}): boolean => {
    const incidents = newIncidents();
    see(incidents, 'dos', {}, 4, [engine]);
    const flow = subject({ kind: 'flow', firstMs, lastMs: firstMs + 900, ...over });
    return isFlooding(settings, incidents, flow);
  };
  expect([1_500, 2_500, 70_000].map((atMs) => goesOn('rules', atMs))).toEqual([false, true, false]);
  expect(goesOn('math', 2_500)).toBe(false);
  expect(goesOn('rules', 2_500, { source: '192.0.2.2' })).toBe(false);
});

test('a report that is too weak for a policy does not put off the one that leads to it', () => {
  const incidents = newIncidents();
  const reportedS = Array.from({ length: 70 }, (_, k) => 10 * k).filter((atS) => {
    const confidence = atS < 30 ? 0.6 : 0.8;
    const vote = { threat: 'port_scan', confidence, threshold: 0.5, publish: true } as const;
    const seen = { subject: subject({ firstMs: 0, lastMs: atS * 1000 }), severity: 4 };
    return sight(settings, incidents, { ...seen, vote: { ...vote, voices: [] } });
  });
  expect(reportedS).toEqual([0, 30, 620, 650]);
});
