/** What a legitimate client causes too is reported with less confidence than a confirmed attack. Traffic and labels are generated. */
import { expect, test } from 'vitest';
import { incident } from '#actors/api/schemas/incidents.ts';
import { explain } from '#actors/ensemble/explain/explanation.ts';
import { explanationText } from '#actors/ensemble/explain/text.ts';
import { replay } from '#actors/ensemble/replay/replay.ts';
import { judgeAgain } from '#actors/rules/judge-again-task.ts';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { ROOT } from '#test/kit/node/processes.ts';
import { incidentsOf } from '#test/kit/traffic/staged.ts';
import { TCP } from '#test/lab/packet.ts';
import { make, scenarioNamed } from '#test/lab/scenarios.ts';
import { address, type Scene } from '#test/lab/scene.ts';
import { judge } from '../../../bench/detection/evaluation/run.ts';
import { stepsTo } from '../../../bench/detection/evaluation/variant.ts';
import { anomalyOf, knownOf } from './explained-incidents.ts';
import { opened, waiting } from './web-clients.ts';

const CLIENT = address('93.184.7.7');

/** 1,000 requests a second for four seconds. */
const asking = (urlOf: (k: number) => string) => (scene: Scene) => {
  const line = opened(scene, CLIENT, 0, 0, 80);
  for (let k = 0; k < 4_000; k += 1) {
    line.wait(Math.max(0, scene.beganUs + k * 1_000 - line.nowUs()));
    line.say('client', 120, `GET ${urlOf(10_000 + k)} HTTP/1.1\r\n`);
    line.say('server', 700, 'HTTP/1.1 200 OK');
  }
};
const lookups = asking((k) => `/keys/${k}`);

const syns = (scene: Scene): void => {
  for (let k = 0; k < 4_000; k += 1) {
    const ends = { from: CLIENT, to: scene.inside(2), fromPort: 30_000 + k, toPort: 80 };
    const timeUs = scene.beganUs + k * 1_000;
    scene.packets.push({ ...ends, protocol: TCP, flags: TCP_FLAG.syn, timeUs });
  }
};

/** Sixty refused FTP logins, three a second. */
const logins = (passwordOf: (k: number) => string) => (scene: Scene) => {
  for (let k = 0; k < 60; k += 1) {
    const line = opened(scene, CLIENT, k / 3, k, 21);
    const turns = [
      'USER ann\r\n',
      '331 Go on.\r\n',
      `PASS ${passwordOf(k)}\r\n`,
      '530 Login incorrect.\r\n',
    ];
    for (const [at, text] of turns.entries())
      line.say(at % 2 ? 'server' : 'client', text.length, text);
    line.close('client');
  }
};

test.each([
  ['lookups', lookups],
  ['sixty slow requests', waiting(CLIENT, 60, 80)],
  ['one login, repeated', logins(() => 'outdated')],
])('%s: reported and rate-limited, but with a low confidence', async (_, scene) => {
  expect(await incidentsOf(scene)).toMatchObject([{ confidence: 0.75, action: 'rate_limit' }]);
});

test.each([
  ['a request that is repeated', asking(() => '/keys/1'), 'drop', 0.8],
  ['hundreds of slow requests', waiting(CLIENT, 300, 80), 'drop', 0.8],
  ['guessing', logins((k) => `guess-${k}`), 'drop', 0.9],
  ['a SYN flood of one source', syns, 'rate_limit', 0.9],
])('%s keeps its confidence', async (_, scene, action, least) => {
  const [incident] = await incidentsOf(scene);
  expect(incident).toMatchObject({ action });
  expect(incident!.confidence).toBeGreaterThan(least);
});

test('explain gives the score and the cause, and replay the same bytes', async () => {
  const scenario = { ...scenarioNamed('coffee-break'), make: lookups };
  const { told } = await judge(stepsTo(scenario, make(scenario, 'development', 1).packets), {
    ml: false,
  });
  const { payload, evidence: bytes } = told[0]!;
  const evidence = JSON.parse(Buffer.from(bytes).toString());
  const said = explain(knownOf({ anomaly: anomalyOf('dos', { payload, evidence }) }), undefined);
  expect(incident.shape.explanation.parse(said)).toMatchObject({
    ceiling: { score: evidence.confidence },
  });
  expect(explanationText(said)).toMatch(
    /\n {2}The engines score 0\.9\d*; 0\.9 was needed to report it\. The confidence is only 0\.75, because a legitimate client/,
  );
  expect(explanationText(said)).not.toContain('Confidence 0.75');
  const again = replay(payload, evidence, (...given) =>
    judgeAgain(`${ROOT}/config/rules.yaml`, ...given),
  );
  expect(again).toMatchObject({ value: { same: true, judged: ['rules'] } });
});
