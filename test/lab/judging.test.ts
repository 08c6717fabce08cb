/** The lab's options and verdicts mean what the published figures say. */
import { expect, test } from 'vitest';
import { isPrivate } from '#proto/private-networks.ts';
import { judgeVariant } from '../../bench/detection/evaluation/variant.ts';
import { inLargeNetwork } from './large-network.ts';
import { mirrored } from './mirror-port.ts';
import { exportsOf, TIMEOUTS } from './router.ts';
import { ROUTER_QUIRKS } from './router-quirks.ts';
import { make, type Scenario, scenarioNamed } from './scenarios.ts';
import { newScene, type Scene } from './scene.ts';
import { talk } from './talk.ts';

const visit = (scene: Scene, atUs = scene.beganUs): void => {
  talk(scene, { client: scene.inside(249), server: scene.outside(), port: 443, atUs }).open();
};
const SCAN = scenarioNamed('vertical-syn');
const VISIT: Scenario = {
  ...scenarioNamed('coffee-break'),
  make: (scene) => [0, 9e6].forEach((us) => void visit(scene, scene.beganUs + us)),
};
const judged = (scenario: Scenario) => judgeVariant(scenario, 'development', 1, false);

test('an incident about other hosts does not count as a detection', async () => {
  const { incidents, unrelated, rightS } = await judged({ ...SCAN, past: SCAN.make, make: visit });
  expect(incidents.map(({ threat }) => threat)).toContain('port_scan');
  expect(unrelated).toEqual(incidents);
  expect(rightS).toBeUndefined();
});

test("a collector's warm-up does not count as hours of traffic", async () => {
  const { hours } = await judged({ ...VISIT, toldBy: 'router', timeouts: TIMEOUTS['idle-30'] });
  expect(hours * 3_600).toBeLessThan(11);
});

test('a faulty mirror port keeps the other hosts of a large network', () => {
  const large = inLargeNetwork(VISIT, 3);
  const count = (scenario: Scenario) => make(scenario, 'development', 1).packets.length;
  expect(count(mirrored(large, 'twice'))).toBe(2 * count(large));
});

test.each(['nat', 'two-ways'] as const)('the quirk %s also applies to public networks', (quirk) => {
  const scenes = Array.from({ length: 30 }, (_, seed) =>
    newScene(seed, { oneWay: false, v6: false }),
  );
  const scene = scenes.find(({ inside }) => !isPrivate(inside(1)))!;
  visit(scene);
  const exported = exportsOf(scene.packets, 1, undefined);
  expect(exported.flatMap(ROUTER_QUIRKS[quirk])).not.toEqual(exported);
});
