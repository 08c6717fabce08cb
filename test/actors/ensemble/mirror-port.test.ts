/** A mirror port that is too busy loses packets which their receivers get, and that of a whole VLAN copies them several times. */
import { expect, test } from 'vitest';
import { type MirrorFault, mirrored } from '#test/lab/mirror-port.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const heard = (name: string, fault: MirrorFault, variant = 1) =>
  judgeVariant(mirrored(scenarioNamed(name), fault), 'development', variant, false);

test.each<MirrorFault>(['loses-5', 'loses-25'])(
  'a busy server over UDP is no scanner where some of its questions are lost: %s',
  async (fault) => {
    expect((await heard('rush-hour', fault)).incidents).toEqual([]);
  },
);

test('a call is no flood where each packet is heard twice', async () => {
  expect((await heard('coffee-break', 'twice')).incidents).toEqual([]);
});

test('a flood is found as soon where each packet is heard four times', async () => {
  const clean = await judgeVariant(scenarioNamed('udp-flood'), 'development', 1, false);
  expect(clean.rightS).toBeLessThan(1);
  expect((await heard('udp-flood', 'four-times')).rightS).toBeCloseTo(clean.rightS!, 1);
});
