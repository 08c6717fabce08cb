/** Web requests that have to be inferred from the packet counts and sizes in flow records. */
import { describe, expect, test } from 'vitest';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import { address, type Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

type Load = {
  readonly perSecond: number;
  readonly requestBytes: number;
  readonly answerBytes: number;
  readonly isInside?: boolean;
};

const LANES = 4;
const LASTS_S = 12;

/** One client over a few connections of TLS, all kept alive. */
const asking =
  ({ perSecond, requestBytes, answerBytes, isInside }: Load) =>
  (scene: Scene): void => {
    const client = isInside === true ? address('10.0.0.9') : scene.outside();
    const ends = { client, server: scene.inside(2), port: 443, atUs: scene.beganUs, tripUs: 500 };
    const lines = Array.from({ length: LANES }, () => talk(scene, ends));
    for (const line of lines) line.open();
    for (let k = 0; k < perSecond * LASTS_S; k += 1) {
      const line = lines[k % LANES]!;
      line.wait(Math.max(0, scene.beganUs + (k / perSecond) * 1e6 - line.nowUs()));
      line.say('client', requestBytes, '\x17\x03\x03');
      line.say('server', answerBytes, '\x17\x03\x03');
    }
    for (const line of lines) line.close('client');
  };

describe.each(['router', 'eve'] as const)('told by %s', (toldBy) => {
  const threatsOf = async (load: Load): Promise<readonly string[]> => {
    const views = { oneWay: false, v6: false };
    const scenario = { ...scenarioNamed('coffee-break'), make: asking(load), views, toldBy };
    const { incidents } = await judgeVariant(scenario, 'development', 1, false);
    return [...new Set(incidents.map(({ threat, action }) => `${threat} ${action}`))];
  };

  test('a flood over connections that are kept alive is found', async () => {
    const threats = await threatsOf({ perSecond: 150, requestBytes: 300, answerBytes: 600 });
    expect(threats).toEqual(['dos rate_limit']);
  });

  test.each<[string, Load]>([
    ['a partner that calls an interface', { perSecond: 55, requestBytes: 300, answerBytes: 600 }],
    ['a proxy', { perSecond: 300, requestBytes: 300, answerBytes: 600, isInside: true }],
    ['a download in parts', { perSecond: 20, requestBytes: 300, answerBytes: 100_000 }],
    ['an upload in parts', { perSecond: 20, requestBytes: 100_000, answerBytes: 300 }],
  ])('%s is none', async (_, load) => {
    expect(await threatsOf(load)).toEqual([]);
  });
});
