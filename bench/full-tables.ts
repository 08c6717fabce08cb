/**
 * Claim: a packet costs the detector about as much when its bounded tables are full, as they are in a large network and in a flood
 * from forged addresses. Each kind of traffic is judged with few addresses and with many, on one thread, from packets to incidents.
 *
 *   node bench/full-tables.ts [-o json]
 */

import type { Step } from '#actors/telemetry/step.ts';
import { browsing, type Crowding, synFlooding, visiting } from '#test/lab/crowded.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import { newScene } from '#test/lab/scene.ts';
import { judge } from './detection/evaluation/run.ts';
import { stepsTo } from './detection/evaluation/variant.ts';
import { argumentsOf } from './kit/arguments.ts';
import { markdown } from './kit/markdown.ts';
import { provenance } from './kit/provenance.ts';

const SEED = 1;
const FEW = 400;

const KINDS = [
  { name: 'hosts that browse', add: browsing, count: 100_000, many: 50_000 },
  { name: 'visitors of a server', add: visiting, count: 100_000, many: 100_000 },
  { name: 'a SYN flood', add: synFlooding, count: 500_000, many: 500_000 },
] as const;

/** Processor time for each packet, us. Making and reading the capture do not count. */
const costOf = async (add: Crowding, count: number, others: number): Promise<number> => {
  const scene = newScene(SEED, { oneWay: false, v6: false });
  add(scene, count, others);
  const steps: Step[] = await Array.fromAsync(
    stepsTo(scenarioNamed('coffee-break'), scene.packets),
  );
  const { length: packets } = scene.packets.splice(0);
  const before = process.threadCpuUsage();
  await judge(steps, { ml: true });
  const { user, system } = process.threadCpuUsage(before);
  return (user + system) / packets;
};

const { values } = argumentsOf({ options: { o: { type: 'string', short: 'o' } } });
const results = [];
for (const { name, add, count, many } of KINDS) {
  await costOf(add, count / 10, FEW); // Most of the code is compiled by the end of this run.
  const [fewUs, manyUs] = [await costOf(add, count, FEW), await costOf(add, count, many)];
  results.push({ name, many, fewUs, manyUs });
}
if (values.o === 'json') console.log(JSON.stringify({ at: provenance(), results }));
else {
  const head = ['', `us a packet, ${FEW} addresses`, 'many addresses', 'us a packet', 'ratio'];
  const rows = results.map(({ name, many, fewUs, manyUs }) => [
    ...[name, fewUs.toFixed(1), many, manyUs.toFixed(1), (manyUs / fewUs).toFixed(2)],
  ]);
  console.log(`${provenance()}\n\n${markdown(head, rows)}`);
}
