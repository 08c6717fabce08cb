/** A scene that a test stages, judged by the product's own path. */
import { type Scenario, scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

/** The threats that are reported of it, each once. `toldBy`: who tells its flows, instead of its packets. */
export const threatsOf = async (
  make: (scene: Scene) => void,
  toldBy?: Scenario['toldBy'],
): Promise<readonly string[]> => {
  const scenario = { ...scenarioNamed('coffee-break'), make, toldBy };
  const { incidents } = await judgeVariant(scenario, 'development', 1, false);
  return [...new Set(incidents.map(({ threat }) => threat))];
};
