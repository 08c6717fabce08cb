/**
 * A flood's victim replies to the flood's many source ports, which looks like a port scan. With asymmetric routing, the sensor may see
 * only these replies.
 */
import { expect, test } from 'vitest';
import { formatIp } from '#proto/ip.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { answersTo } from '#test/lab/victim.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const PACKETS = 6_000;

test.each([
  ['flag-flood', 6, 'the flood'],
  ['flag-flood', 8, 'both'],
  ['flag-flood', 12, 'the answers'],
  ['syn-flood', 8, 'the answers'],
  ['ack-flood', 5, 'the answers'],
  ['syn-ack-reflection', 11, 'the answers'],
])('%s, variant %i, with %s recorded: its victim is not accused', async (name, variant, heard) => {
  const flood = scenarioNamed(name);
  let victim = '';
  const make = (scene: Scene): void => {
    const first = scene.packets.length;
    flood.make(scene);
    const packets = scene.packets.splice(first).slice(0, PACKETS);
    victim = formatIp(packets[0]!.to);
    if (heard !== 'the answers') scene.packets.push(...packets);
    if (heard !== 'the flood') scene.packets.push(...packets.flatMap(answersTo));
  };
  const views = { ...flood.views, oneWay: false };
  const { incidents, rightS } = await judgeVariant(
    { ...flood, views, make },
    'development',
    variant,
    false,
  );
  expect(incidents.filter(({ source }) => source === victim)).toEqual([]);
  if (heard !== 'the answers') expect(rightS).toBeDefined();
});
