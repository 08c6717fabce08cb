/** Runs a scene that a test builds through the product's detection chain. */
import { type Scenario, scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import type { Sighted } from '../../../bench/detection/evaluation/incidents.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

/** Returns the scene's incidents. `toldBy` selects flow records or logs instead of packets. */
export const incidentsOf = async (
  make: (scene: Scene) => void,
  toldBy?: Scenario['toldBy'],
): Promise<readonly Sighted[]> => {
  const scenario = { ...scenarioNamed('coffee-break'), make, toldBy };
  return (await judgeVariant(scenario, 'development', 1, false)).incidents;
};

/** Returns the distinct threats reported for the scene. */
export const threatsOf = async (
  make: (scene: Scene) => void,
  toldBy?: Scenario['toldBy'],
): Promise<readonly string[]> => {
  const incidents = await incidentsOf(make, toldBy);
  return [...new Set(incidents.map(({ threat }) => threat))];
};
