/** CSV exports whose cells contain untrusted text. */
import fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { csvOf } from '#actors/api/http/csv.ts';
import type { AnomalyList, View } from '#actors/api/views.ts';
import { anyCharacter } from '#test/kit/any-character.ts';
import { policyAt } from '#test/kit/api/page-host.ts';
import { anomalyOf, hostOf, json } from '../core-host.ts';
import { openHttp } from '../http-host.ts';

const listOf = (over: object): View =>
  hostOf({
    'feedback.list': () => ({ anomalies: json([anomalyOf('a', over)]), total: 1 }),
  }).view<AnomalyList>({
    ...{ kind: 'anomalies', state: '', severityMin: 0, limit: 5, before: 0 },
  });

/** Parses CSV as a spreadsheet does. */
const cellsIn = (text: string): string[][] => {
  const rows: string[][] = [[]];
  for (const [, quoted, plain = '', end] of text.matchAll(
    /(?:"((?:[^"]|"")*)"|([^",\r\n]*))(,|\r\n)/g,
  )) {
    rows.at(-1)!.push(quoted?.replaceAll('""', '"') ?? plain);
    if (end !== ',') rows.push([]);
  }
  return rows.slice(0, -1);
};

test('whatever text somebody chooses, it is one cell, and no formula', () => {
  const hostile = ['=HYPERLINK("http://x","y")', '+1', '-2+3', '@SUM(A1)', '\t=1', ' =1', '|cmd'];
  const text = fc.oneof(
    fc.string({ unit: anyCharacter }),
    fc.constantFrom(...hostile, 'a"b,c\r\nd'),
  );
  fc.assert(
    fc.property(text, (type) => {
      const [names, cells, ...more] = cellsIn(csvOf(listOf({ type }))!);
      expect([more, cells!.length]).toEqual([[], names!.length]);
      const cell = cells![names!.indexOf('type')]!;
      expect([type, `'${type}`]).toContain(cell);
      expect(cell).not.toMatch(/^\s*[=+\-@|]/);
    }),
    { verbose: 1, examples: hostile.map((one) => [one]) },
  );
});

test('the last columns of a policy say which packets it applies to', () => {
  const policy = { ...policyAt(0, 1000), ports: ['22', '8000-8080'], protocols: ['tcp'] };
  const table = cellsIn(csvOf({ height: 1, policies: [policy], activeInState: 1, next: null })!);
  expect(table.map((cells) => cells.slice(-4))).toEqual([
    ['id', 'direction', 'ports', 'protocols'],
    [policy.id, 'ingress', '22 8000-8080', 'tcp'],
  ]);
});

test('a list is a table where that is asked for', async () => {
  const host = await openHttp({ respond: () => ({ kind: 'view', view: listOf({ severity: 7 }) }) });
  const response = await host.get('/anomalies?format=csv');
  expect(response.headers.get('content-type')).toBe('text/csv; charset=utf-8');
  expect(await response.text()).toMatch(/^detected,type,severity,.*\r\n[^,]+,port_scan,7,/);
  expect((await host.get('/anomalies?format=xls')).status).toBe(400);
  await host.close();
});

test('a table that is not the whole list names its next page, also to a crowd', async () => {
  const next = '/api/v1/anomalies?limit=1&before=8&skip=1';
  const host = await openHttp({
    settings: { requestsMax: 1000 },
    respond: (request) => {
      const isFirst = request.kind === 'anomalies' && request.before === 0;
      return { kind: 'view', view: { ...listOf({}), next: isFirst ? next : null } as View };
    },
  });
  onTestFinished(host.close);
  const asking = Array.from({ length: 30 }, () => host.get('/anomalies?limit=1&format=csv'));
  const links = (await Promise.all(asking)).map(({ headers }) => headers.get('link'));
  expect(new Set(links)).toEqual(new Set([`<${next}&format=csv>; rel="next"`]));
  expect(host.requests.length).toBeLessThan(asking.length);
  const last = await fetch(new URL(`${next}&format=csv`, host.base));
  expect([last.status, last.headers.get('link')]).toEqual([200, null]);
});
