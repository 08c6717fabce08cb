/** What `explain` gives as the grounds for a decision, and as the way to undo it. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { explain } from '#actors/ensemble/explain/explanation.ts';
import { explanationText } from '#actors/ensemble/explain/text.ts';
import { reasonWords } from '#actors/ensemble/explain/words.ts';
import { parseRules } from '#actors/rules/table.ts';
import type { AnomalyPayload } from '#proto/anomaly-payload.ts';
import { payloadOf } from '#test/kit/chain/messages.ts';
import { ROOT } from '#test/kit/node/processes.ts';
import {
  AT_MS,
  anomalyOf,
  knownOf,
  settings,
  TARGET,
  unreached,
  voice,
} from './explained-incidents.ts';

const SITE = { file: 'config/local.yaml', sets: [] };

test('beside a drop, a report of one engine says which others accused the source', () => {
  const payload = payloadOf({ type: 'dos', dst_ip: TARGET, engines: [voice('ml', 1, 1)] });
  const of = (more: object) =>
    explain(
      knownOf({
        anomaly: anomalyOf('dos', { payload, evidence: { settings, unreached, ...more } }),
      }),
      SITE,
    );
  const recorded = of({ accusers: ['ml', 'rules'] });
  expect(recorded.accusers).toEqual(['ml', 'rules']);
  expect(recorded.alternatives.join(' ')).toContain('rules also flagged it. That makes 2 engines');
  const earlier = of({});
  expect(earlier.missing).toEqual([expect.stringContaining('which engines flagged it')]);
  for (const one of [recorded, earlier]) expect(explanationText(one)).not.toContain('Only ml');
});

const alternativesTo = (over: Partial<AnomalyPayload>): string => {
  const payload = payloadOf({ dst_ip: TARGET, ...over });
  const anomaly = anomalyOf(payload.type, { payload });
  return explain(knownOf({ anomaly }), SITE).alternatives.join(' ');
};

test('an engine that falls just short of the threshold is not said to reach it', () => {
  const engines = [voice('rules', 0.897, 0.6), voice('math', 0.8, 0.4)];
  expect(alternativesTo({ type: 'port_scan', engines })).toContain(
    'rules alone would reach 0.897, and 0.9 is needed',
  );
});

test('for command and control, the doubt is about dropping the server', () => {
  const engines = [voice('math', 0.95, 1)];
  const words = alternativesTo({ type: 'malware_c2', spoofable: true, engines });
  expect(words).not.toContain('The source may be innocent');
  expect(words).toContain(
    `The evidence is too weak to cut off the server (the source's address may be spoofed or shared, or fewer than two engines flagged it). Otherwise the policy would have been drop ${TARGET}.`,
  );
});

test('where math flagged only a rise that the server copes with, that is the reason for no drop', () => {
  const engines = [voice('rules', 0.95, 0.6), voice('math', 0.97, 0.4)];
  const payload = payloadOf({ type: 'dos', dst_ip: TARGET, spoofable: true, engines });
  const wordsFor = (side: string, accusers: readonly string[]): string => {
    const evidence = { settings, unreached, accusers, subject: { side, variedAnswers: 1 } };
    const anomaly = anomalyOf('dos', { payload, evidence });
    return explain(knownOf({ anomaly }), SITE).alternatives.join(' ');
  };
  expect(wordsFor('destination', ['rules'])).toContain('the server copes or is down');
  expect(wordsFor('destination', ['math', 'rules'])).not.toContain('the server copes');
  expect(wordsFor('source', ['rules'])).not.toContain('the server copes');
});

test.for(['brute_force', 'dos'] as const)(
  'where the engines flagged a window that could be forged, that is the reason for no drop: %s',
  (type) => {
    const engines = [voice('rules', 0.98, 0.6), voice('math', 0.54, 0.4)];
    const payload = payloadOf({ type, dst_ip: TARGET, spoofable: true, engines });
    const wordsFor = (forgeableSource: number, accusers: readonly string[]): string => {
      const evidence = { settings, unreached, accusers, subject: { forgeableSource } };
      const anomaly = anomalyOf(type, { payload, evidence });
      return explain(knownOf({ anomaly }), SITE).alternatives.join(' ');
    };
    expect(wordsFor(1, [])).toContain('could have forged');
    expect(wordsFor(1, [])).not.toMatch(/fewer than two|no rule/);
    expect(wordsFor(0, ['rules'])).not.toContain('could have forged');
  },
);

test('where an outage would explain the traffic, that is the reason for no drop', () => {
  const engines = [voice('rules', 0.98, 0.6), voice('math', 0.9, 0.4)];
  const payload = payloadOf({ type: 'dos', dst_ip: TARGET, spoofable: true, engines });
  const evidence = { settings, unreached, accusers: [], subject: { outage: 1 } };
  const anomaly = anomalyOf('dos', { payload, evidence });
  expect(explain(knownOf({ anomaly }), SITE).alternatives.join(' ')).toContain('during an outage');
});

test('an expected callback is allowed at its server', () => {
  const judgement = { word: 'expected', by: 'anna', reason: '', atMs: AT_MS };
  const anomaly = anomalyOf('malware_c2', { policy: null }, { judgement });
  expect(explanationText(explain(knownOf({ anomaly }), SITE))).toContain(
    `allow ${SITE.file} --for 7d ${TARGET}\n`,
  );
});

test('every statistic that the rules of the package count has words', () => {
  const rules = parseRules(readFileSync(`${ROOT}/config/rules.yaml`, 'utf8'), '');
  if (!rules.ok) throw new Error(rules.error);
  const features = rules.value.windows.map(({ feature }) => feature);
  expect(features.length).toBeGreaterThan(50);
  const raw = features.filter((feature) => {
    const statistic = feature.slice(feature.indexOf('.') + 1);
    return reasonWords('rules', { feature, value: 2, limit: 2 }).text.includes(`2 ${statistic} (`);
  });
  expect(raw).toEqual([]);
});

test.each([
  ['math', 'habit.constructor'],
  ['math', 'habit.doubt.constructor'],
  ['math', 'constructor.toString'],
  ['math', 'walk.constructor'],
  ['rules', 'mine.constructor'],
])('a reason of %s that a producer calls %s is shown by that name', (engine, feature) => {
  const { text } = reasonWords(engine, { feature, value: 7, limit: 5 });
  expect(text).toContain('constructor');
  expect(text).not.toContain('native code');
});
