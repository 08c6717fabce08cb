/** What `explain` suggests while an attack is only rate-limited. */
import { expect, test } from 'vitest';
import { explain } from '#actors/ensemble/explain/explanation.ts';
import type { Known, KnownAnomaly } from '#actors/ensemble/explain/known.ts';
import type { Threat } from '#proto/threats.ts';
import { AT_MS, anomalyOf, knownOf, policyOf, SOURCE, TARGET } from './explained-incidents.ts';

const limited = (threat: Threat, address: string, over: Partial<KnownAnomaly> = {}): Known =>
  knownOf({
    anomaly: anomalyOf(threat, {}, over),
    policy: policyOf({ action: 'rate_limit', targets: [address] }),
  });

const actionsOf = (known: Known) =>
  explain(known, { file: 'x.yaml', sets: [] }).actions.filter(({ command }) =>
    /decisions (?:allow|add)/.test(command),
  );
const ordersOf = (known: Known): string[] =>
  actionsOf(known).map(({ command }) => command.replace(/^node runtime decisions | x\.yaml/g, ''));

const [ALLOW, BLOCK] = [`allow --for 24h ${SOURCE}`, `add --block ${SOURCE} --for 1h`];

test('the single source of a flood can be allowed or blocked, and its victim stays protected', () => {
  expect(ordersOf(limited('dos', TARGET))).toEqual([ALLOW, BLOCK]);
});

test('a guesser that is only rate-limited can be blocked, and one that is dropped need not be', () => {
  const known = limited('brute_force', SOURCE);
  expect(ordersOf(known)).toEqual([ALLOW, BLOCK]);
  expect(ordersOf({ ...known, policy: policyOf() })).toEqual([ALLOW]);
});

test('without a single source, the cost of allowing the victim is named', () => {
  expect(actionsOf(limited('ddos', TARGET)).map(({ purpose }) => purpose)).toEqual([
    `allow ${TARGET} for a day, whatever is detected; no flood against it is limited then`,
  ]);
});

test('a host whose server of command and control is limited is not offered for a block', () => {
  expect(ordersOf(limited('malware_c2', TARGET))).toEqual([`allow --for 24h ${TARGET}`]);
});

test.each(['wrong', 'expected'])('no block is suggested after the verdict %s', (word) => {
  const judgement = { word, by: 'anna', reason: '', atMs: AT_MS };
  expect(ordersOf(limited('dos', TARGET, { judgement }))).toEqual([ALLOW]);
});

test('nor for a source that must never be blocked', () => {
  expect(ordersOf({ ...limited('dos', TARGET), neverBlock: [`${SOURCE}/32`] })).toEqual([ALLOW]);
});
