/** More attacks go on than the ensemble can remember, and each is sighted in its turn. */
import { expect, test } from 'vitest';
import { config } from '#actors/ensemble/config.ts';
import { type Incidents, newIncidents, sight } from '#actors/ensemble/incidents.ts';
import type { Subject } from '#actors/ensemble/subjects.ts';
import { sizeOf } from '#proto/lru.ts';
import type { Threat } from '#proto/threats.ts';

const MAX = 200;
const settings = config.parse({ incidentsMax: MAX, growthFactor: 1_000 });

type Attacks = {
  threat: Threat;
  kind: Subject['kind'];
  count: number;
  name?: string;
  /** After the first second, the target's window, which names no source, is seen first and classified as this threat. */
  echo?: Threat;
};

/** Sights each attack once a second, and returns the number of reports in each second. */
const reported = (incidents: Incidents, attacks: Attacks, fromS: number, seconds: number) => {
  const { threat, kind, count, name = 'host', echo } = attacks;
  const vote = { threat, confidence: 0.9, threshold: 0.7, publish: true, voices: [] };
  return Array.from({ length: seconds }, (_, second) => {
    const firstMs = (fromS + second) * 1000;
    let reports = 0;
    for (let k = 0; k < count; k += 1) {
      const subject: Subject = {
        ...{ kind, source: `${name} ${k}`, target: `target of ${name} ${k}`, ports: [80] },
        ...{ protocol: 'tcp', firstMs, lastMs: firstMs + 999, flows: 1, packets: 10, bytes: 400 },
        proof: { handshakeShare: 0, probes: 0, authSessions: 0 },
      };
      if (echo !== undefined && second > 0) {
        const seen = { subject: { ...subject, source: '' }, vote: { ...vote, threat: echo } };
        sight(settings, incidents, { ...seen, severity: 4 });
      }
      if (sight(settings, incidents, { subject, vote, severity: 4 }) !== undefined) reports += 1;
    }
    return reports;
  });
};

test.each(['port_scan', 'ddos'] as const)(
  'with a few too many of %s, only a few are reported anew, and that ends with the surplus',
  (threat) => {
    const incidents = newIncidents();
    const attacks = { threat, kind: 'window', count: 1.1 * MAX } as const;
    expect(reported(incidents, attacks, 0, 20).at(-1)).toBeLessThan(0.4 * MAX);
    expect(sizeOf(incidents.open)).toBe(MAX);
    expect(incidents.displaced).toBeGreaterThan(0);
    const { displaced } = incidents;
    const later = reported(incidents, { ...attacks, count: MAX, name: 'other' }, 400, 3);
    expect([later, incidents.displaced]).toEqual([[MAX, 0, 0], displaced]);
  },
);

test.each([1.1, 3])('scans that need several flows are reported at %d times the bound', (times) => {
  const attacks = { threat: 'port_scan', kind: 'flow', count: Math.round(times * MAX) } as const;
  const reports = reported(newIncidents(), attacks, 0, 30);
  expect(reports.reduce((sum, one) => sum + one)).toBeGreaterThan(times < 2 ? 150 : 25);
});

test.each([
  ['forged sources', (second: number) => `forged ${second}`],
  ['too many attacks', () => 'host'],
])('a scanner that begins among %s is reported at its fifth flow', (_, nameAt) => {
  const incidents = newIncidents();
  const scans = { threat: 'port_scan', kind: 'flow' } as const;
  const reports = Array.from({ length: 15 }, (_, second) => {
    const others = { ...scans, count: 0.4 * MAX, name: `${nameAt(second)} ${second % 3}` };
    reported(incidents, others, second, 1);
    const count = second < 10 ? 0 : 20;
    return reported(incidents, { ...scans, count, name: 'scanner' }, second, 1)[0];
  });
  expect(reports.slice(10)).toEqual([0, 0, 0, 0, 20]);
});

test.each([
  ['port_scan', 'anomaly'],
  ['dos', 'dos'],
] as const)(
  'the target of %s is not reported as another %s, except for a surplus',
  (threat, echo) => {
    const begun = (count: number): number => {
      const incidents = newIncidents();
      reported(incidents, { threat, echo, kind: 'window', count }, 0, 10);
      return incidents.begun;
    };
    expect(begun(MAX)).toBe(MAX);
    expect(begun(MAX + 4)).toBeLessThan(3 * MAX);
  },
);
