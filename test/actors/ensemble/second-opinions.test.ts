/** Ordinary clients that match a rule, and for which a second engine has no evidence of its own. */
import { expect, test } from 'vitest';
import { probing } from '#test/kit/traffic/real-stacks.ts';
import type { LabPacket } from '#test/lab/packet.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { type Talk, talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

type Act = (line: Talk, scene: Scene) => void;
type Setting = {
  readonly count: number;
  readonly port?: number;
  readonly gapUs?: number;
  readonly ml?: boolean;
  readonly isInside?: boolean;
  /** The server has had visitors before, so `math` has a baseline for it. */
  readonly isKnown?: boolean;
  readonly rewrite?: (packets: readonly LabPacket[]) => readonly LabPacket[];
};

const RECORD = '\x17\x03\x03';

const overTls =
  (...replies: readonly number[]): Act =>
  (line) => {
    line.say('client', 517, '\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03');
    line.say('server', 4_000, '\x16\x03\x03');
    line.say('client', 500, RECORD);
    for (const bytes of replies) line.say('server', bytes, RECORD);
  };

const messages =
  (count: number, everyS: number, [min, max]: readonly [number, number], text = RECORD): Act =>
  (line, { rng }) => {
    for (let n = 0; n < count; n += 1) {
      line.wait(everyS * 1e6);
      line.say('client', rng.between(min, max), text);
    }
  };

const visit = (scene: Scene): void => {
  for (let atUs = scene.beganUs - 90e6; atUs < scene.beganUs; atUs += 5e5) {
    const line = talk(scene, { client: scene.outside(), server: scene.inside(5), port: 443, atUs });
    line.open();
    overTls(scene.rng.between(900, 9_000))(line, scene);
    line.close('client');
  }
};

/** The distinct policies for the connections of one address. */
const actionsOf = async (setting: Setting, ...acts: readonly Act[]): Promise<string[]> => {
  const { count, port = 443, gapUs = 5e4, ml = false, isKnown, rewrite } = setting;
  const make = (scene: Scene): void => {
    if (isKnown) visit(scene);
    const client = setting.isInside ? scene.inside(77) : scene.outside();
    const ends = { client, server: scene.inside(5), port, tripUs: 9_000 };
    for (let n = 0; n < count; n += 1) {
      const atUs = scene.beganUs + n * gapUs;
      const line = talk(scene, { ...ends, clientPort: 20_000 + n, atUs });
      line.open();
      for (const act of acts) act(line, scene);
    }
    if (rewrite) scene.packets.push(...rewrite(scene.packets.splice(0)));
  };
  const scenario = { ...scenarioNamed('coffee-break'), make };
  const { incidents } = await judgeVariant(scenario, 'development', 1, ml);
  return [...new Set(incidents.map(({ action }) => action))];
};

const upload: Act = (line) => line.say('client', 200, 'POST /log HTTP/1.1\r\n');

test.each<[string, number, string, number, Act[]]>([
  ['WebSockets', 50, 'rate_limit', 443, [overTls(287, 287, 200), messages(18, 15, [40, 90])]],
  ['slow uploads', 100, 'rate_limit', 80, [upload, messages(50, 5, [40, 90], 'a')]],
  ['slow uploads', 150, 'drop', 80, [upload, messages(50, 5, [40, 90], 'a')]],
])(
  '%s that raise the traffic of a quiet server: %i get a %s',
  async (_, count, action, port, acts) => {
    expect(await actionsOf({ count, port, isKnown: true }, ...acts)).toEqual([action]);
  },
);

test.each([1e4, 1e5])(
  'an internal client that stalls 400 requests, %i µs apart, is dropped',
  async (gapUs) => {
    const setting = { count: 400, port: 80, gapUs, isKnown: true, isInside: true };
    expect(await actionsOf(setting, upload, messages(12, 5, [40, 90], 'a'))).toContain('drop');
  },
);

const exchange =
  (request: string, response: string): Act =>
  (line) => {
    line.say('client', request.length, request);
    line.say('server', response.length, response);
  };

const GET = 'GET /feed HTTP/1.1\r\nHost: shop.example\r\n';
const upgrade = exchange(`${GET}Upgrade: websocket\r\n\r\n`, 'HTTP/1.1 101 Switching Protocols');
const readings = messages(18, 15, [40, 90], '\x30\x20');

test.each<[string, number, Act[], string[]]>([
  ['MQTT', 1883, [exchange('\x10\x26\0\x04MQTT', '\x20\x02\0\0'), readings], []],
  ['MQTT over TLS', 8883, [overTls(26), messages(18, 15, [40, 90])], []],
  ['WebSockets', 80, [upgrade, readings], []],
  ['WebSockets over TLS', 443, [overTls(200), messages(18, 15, [150, 250])], []],
  ['plain HTTP', 80, [exchange(`${GET}\r\n`, 'HTTP/1.1 200 OK'), readings], ['rate_limit']],
])('minutes of one-way messages after a response in %s', async (_, port, acts, actions) => {
  expect(await actionsOf({ count: 60, port }, ...acts)).toEqual(actions);
});

test('the model does not get heartbeats over TLS dropped', async () => {
  const acts: Act[] = [
    overTls(287, 287, 200),
    messages(5, 30, [60, 60]),
    (line) => line.close('client'),
  ];
  expect(await actionsOf({ count: 60, gapUs: 1e5, ml: true }, ...acts)).toEqual(['rate_limit']);
});

test('the model gets slow requests dropped whose server has sent only its TLS handshake', async () => {
  const acts: Act[] = [overTls(), messages(18, 15, [60, 60]), (line) => line.close('client')];
  expect(await actionsOf({ count: 60, gapUs: 1e5, ml: true }, ...acts)).toContain('drop');
});

test.each<[string, string, number[], [number, number]]>([
  ['a response without tickets', 'rate_limit', [200], [40, 90]],
  ['a response, and some of them long,', 'rate_limit', [200], [40, 200]],
  ['tickets and a long response', 'rate_limit', [287, 287, 1_400], [40, 90]],
  ['tickets and a response in one segment', 'rate_limit', [1_400], [40, 90]],
  ['two tickets in one segment', 'drop', [574], [40, 90]],
  ['three tickets', 'drop', [287, 287, 287], [40, 90]],
])('varied messages after %s get a %s', async (_, action, replies, sizes) => {
  const found = await actionsOf({ count: 600 }, overTls(...replies), messages(6, 15, sizes));
  expect(found).toEqual([action]);
});

test.each<[string, number[], string[]]>([
  ['a response', [200], []],
  ['tickets and a response', [287, 287, 200], []],
  ['two tickets in one segment', [574], ['rate_limit']],
  ['only tickets', [287, 287], ['rate_limit']],
])(
  'unanswered messages to a server that sends %s, and then keep-alives',
  async (_, replies, actions) => {
    const setting = { count: 60, rewrite: probing(['server'], 1, 15) };
    expect(await actionsOf(setting, overTls(...replies), messages(14, 20, [43, 43]))).toEqual(
      actions,
    );
  },
);
