/** The client of an FTP download sends no data. In a log of one direction, its connections show the flags of a flood. */
import { describe, expect, test } from 'vitest';
import { firstVisits, mirrored } from '#test/lab/mirror-port.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

type Traffic = { readonly perSecond: number; readonly browsers: number };

const downloads = (scene: Scene, { perSecond, browsers }: Traffic): void => {
  const { beganUs, inside, outside } = scene;
  firstVisits(scene, browsers);
  const ends = { client: inside(5), server: outside() };
  for (let i = 0; i < 3 * perSecond; i += 1) {
    const atUs = beganUs + 700e6 + (i * 1e6) / perSecond;
    const line = talk(scene, { ...ends, port: 40_000 + (i % 8), atUs });
    line.open();
    line.say('server', 1_000);
    line.close('server');
  }
};

describe.each(['zeek', 'eve'] as const)('in an outbound-only log of %s', (toldBy) => {
  const threatsOf = async (traffic: Traffic): Promise<string[]> => {
    const make = (scene: Scene): void => downloads(scene, traffic);
    const scenario = mirrored({ ...scenarioNamed('coffee-break'), toldBy, make }, 'out');
    const { incidents } = await judgeVariant(scenario, 'development', 1, false);
    return [...new Set(incidents.map(({ threat }) => threat))];
  };

  test('a series of small downloads is no flood', async () => {
    expect(await threatsOf({ perSecond: 60, browsers: 40 })).toEqual([]);
  });

  test('a thousand such connections a second are one', async () => {
    expect(await threatsOf({ perSecond: 1_000, browsers: 40 })).toEqual(['dos']);
  });

  test('the same flags count in full unless other traffic shows that responses are missing', async () => {
    expect(await threatsOf({ perSecond: 60, browsers: 0 })).toEqual(['dos']);
  });
});
