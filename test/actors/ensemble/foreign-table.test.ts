import { expect, test } from 'vitest';
import type { Step } from '#actors/telemetry/step.ts';
import { bytesOf } from '#proto/flow-batch.ts';
import { foreignTable } from '#test/lab/foreign-table.ts';
import { make, scenarioNamed } from '#test/lab/scenarios.ts';
import { isNamed } from '../../../bench/detection/evaluation/flow-votes.ts';
import { judge } from '../../../bench/detection/evaluation/run.ts';

test('of ordinary flows in a table of the original CICFlowMeter, at most one in 200 is accused', async () => {
  const office = scenarioNamed('coffee-break');
  const tables = foreignTable(make(office, 'test', 31).packets);
  const steps = tables.map(
    ({ count, vectors, columns }, k): Step => ({
      batch: { shape: 'rows', count, vectors: bytesOf(vectors), columns },
      fileEnd: k === tables.length - 1,
    }),
  );
  const { flows, incidents, abstained } = await judge(steps, { ml: true }, []);
  expect(flows.length).toBeGreaterThan(1_000);
  const accused = flows.filter((flow) => flow.accused || isNamed(flow, incidents));
  expect(accused.length / flows.length).toBeLessThan(0.005);
  expect(incidents.filter(({ action }) => action === 'drop')).toEqual([]);
  expect(abstained).toBeGreaterThan(0.99);
});
