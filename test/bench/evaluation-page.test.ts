/** The report of an evaluation as text and as a page. */
import { expect, test } from 'vitest';
import { htmlOf } from '../../bench/detection/evaluation/html.ts';
import type { Incident } from '../../bench/detection/evaluation/incidents.ts';
import { alertTimesOf, pageOf, percent } from '../../bench/detection/evaluation/page.ts';
import type { Report } from '../../bench/detection/evaluation/score.ts';

const incident = (threat: Incident['threat'], firstAlertS: number): Incident => ({
  ...{ threat, source: '198.51.100.7', target: '', confidence: 0.8, spoofable: true },
  ...{ action: 'none', firstAlertS },
});

const reportOn = (name: string): Report => ({
  captures: [[incident('dos', 0), incident('port_scan', 10)], []].map((incidents) => ({
    ...{ file: `${name}__a.pcap`, class: name, hours: 1, incidents },
  })),
  perClass: [{ class: name, of: 'captures', n: 2, tpr: 0.5, fpr: 0.001, abstain: null }],
  calibration: [{ confidence: 0.75, right: 0.75, n: 4 }],
});

test('the text has bars for each class and each confidence, and says what was joined', () => {
  const text = pageOf(reportOn('scan'), ['a and b are one']);
  expect(text).toMatch(/scan +█{10}·{10} +50 % +█·{19} +0.1 % +2\n/);
  expect(text).toMatch(/(█{15}·{5} +75 % +){2}4$/);
  expect(text).toContain('\na and b are one\n');
});

test('the page plots shares by length, a calibrated confidence on the diagonal, and the first right alert', () => {
  const report = reportOn('scan');
  const html = htmlOf('x', { report, joins: ['a and b are one'], notes: [], failed: 0 });
  const [classes, calibration, alerts] = html.match(/<svg.*?<\/svg>/gs) ?? [];
  expect(classes).toMatch(/<rect class="good"[^>]* width="115.0".*<rect class="bad"/s);
  const numbers = (pattern: RegExp) => pattern.exec(calibration!)!.slice(1).map(Number);
  const [x1, y1, x2, y2] = numbers(/"ideal" x1="(\S+)" y1="(\S+)" x2="(\S+)" y2="(\S+)"/);
  expect(numbers(/cx="(\S+)" cy="(\S+)"/)).toEqual([(x1! + 3 * x2!) / 4, (y1! + 3 * y2!) / 4]);
  expect(calibration).toContain('n = 4');
  expect(alertTimesOf(report)).toEqual([{ class: 'scan', seconds: [10], files: 2 }]);
  const tickX = /<text x="(\S+)"[^>]*>10 s</.exec(alerts!)?.[1];
  expect(alerts).toContain(`cx="${tickX}"`);
  expect(html).toContain('<li>a and b are one</li>');
});

test('names and labels stay text, in a browser and in a terminal', () => {
  const name = 'scan "<img>&|\u001b[2J\n';
  const report = reportOn(name);
  const html = htmlOf(name, { report, joins: [name], notes: [name], failed: 0 });
  expect(html).toContain('&#34;&#60;img&#62;&#38;');
  expect(html).not.toContain('<img');
  const text = pageOf(report, []);
  expect(text).toContain('| scan "<img>&\\| [2J | captures |');
  expect(html + text).not.toContain('\u001b');
});

test('a share is shown as none or all only if it is', () => {
  const shown = [0, 0.00004, 0.3271, 0.9996, 1].map(percent);
  expect(shown).toEqual(['0 %', '0.004 %', '32.7 %', '99.96 %', '100 %']);
});
