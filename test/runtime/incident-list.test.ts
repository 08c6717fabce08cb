import { expect, test } from 'vitest';
import { logLine } from '#runtime/cli/event-log.ts';
import type { RuntimeEvent } from '#runtime/events.ts';
import { incidentList, LISTED_MAX } from '#runtime/metrics/incident-list.ts';
import { reportOf, reportTable } from '#runtime/metrics/report.ts';
import { sampleSnapshot } from '#test/kit/actors/snapshots.ts';

const SCAN = { threat: 'port_scan', source: '198.51.100.7', target: '', confidence: 0.9 };

const notice = (fields: unknown, topic = 'incident') =>
  ({
    kind: 'signal',
    path: 'ensemble',
    atMs: 0,
    event: { kind: 'notice', topic, text: 'a scan', fields },
  }) as RuntimeEvent;

const reported = (id: string, more = {}) =>
  notice({ ...SCAN, id, firstId: id, severity: 4, firstSeenMs: 0, ...more });

const heard = (events: readonly RuntimeEvent[]) => {
  const list = incidentList();
  for (const event of events) list.hear(event);
  return list.incidents();
};

const tableOf = (events: readonly RuntimeEvent[]): string =>
  reportTable(reportOf(sampleSnapshot(), heard(events)));

test('an incident is listed once, with its newest report, even if a recording is read twice', () => {
  const both = [reported('a'), reported('b', { firstId: 'a', severity: 8 })];
  expect(heard([...both, ...both])).toMatchObject({
    listed: [{ id: 'b', firstId: 'a', severity: 8 }],
    omitted: 0,
  });
});

test('the most severe incident comes first, and of equal ones the earliest', () => {
  const events = [
    reported('late', { firstSeenMs: 9 }),
    reported('early'),
    reported('bad', { severity: 7 }),
  ];
  expect(heard(events).listed.map(({ id }) => id)).toEqual(['bad', 'early', 'late']);
});

test('of very many incidents the most severe are listed and the others counted', () => {
  const scans = Array.from({ length: 5 * LISTED_MAX }, (_, k) => reported(`scan-${k}`));
  const events = [reported('first', { severity: 9 }), ...scans, reported('last', { severity: 8 })];
  const { listed, omitted } = heard(events);
  expect(listed.slice(0, 2).map(({ id }) => id)).toEqual(['first', 'last']);
  expect([listed.length, omitted]).toEqual([LISTED_MAX, events.length - LISTED_MAX]);
  expect(tableOf(events)).toContain(`Incidents (the 20 most severe of ${events.length})`);
});

test('the notices of other actors are logged, and not taken for incidents', () => {
  const foreign = [undefined, null, 7, { id: 'a' }].map((fields) => notice(fields));
  expect(heard(foreign)).toEqual({ listed: [], omitted: 0 });
  expect(foreign.map((event) => logLine(event).fields)).toEqual([
    ...Array(3).fill({ topic: 'incident' }),
    { topic: 'incident', id: 'a' },
  ]);
  expect(tableOf(foreign)).not.toContain('Incidents');
});

test('the table shows the start of the id, the time and both addresses', () => {
  const firstSeenMs = Date.parse('2026-01-05T17:33:51.204Z');
  const table = tableOf([
    reported('4be1c6f0-93a5', { firstSeenMs }),
    reported('0c5d2a4e-7f18', { firstSeenMs: 1e19 }),
  ]);
  expect(table).toMatch(/^ {2}4be1c6f0 +2026-01-05 17:33:51 +port_scan +198.51.100.7 +- +4$/m);
  expect(table).toMatch(/^ {2}0c5d2a4e +- +port_scan/m);
});
