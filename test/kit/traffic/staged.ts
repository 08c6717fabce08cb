/** A scene that a test stages, judged by the product's own path. */
import { type Scenario, scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import type { Sighted } from '../../../bench/detection/evaluation/incidents.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

/** Its incidents. `toldBy`: who tells its flows, instead of its packets. */
export const incidentsOf = async (
  make: (scene: Scene) => void,
  toldBy?: Scenario['toldBy'],
): Promise<readonly Sighted[]> => {
  const scenario = { ...scenarioNamed('coffee-break'), make, toldBy };
  return (await judgeVariant(scenario, 'development', 1, false)).incidents;
};

/** The threats that are reported of it, each once. */
export const threatsOf = async (
  make: (scene: Scene) => void,
  toldBy?: Scenario['toldBy'],
): Promise<readonly string[]> => {
  const incidents = await incidentsOf(make, toldBy);
  return [...new Set(incidents.map(({ threat }) => threat))];
};
