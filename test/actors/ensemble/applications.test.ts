/** What programs do with their own servers: outdated passwords, pools that are filled in advance, and a connection for each request. */
import { expect, test } from 'vitest';
import type { Step } from '#actors/telemetry/step.ts';
import { incidentsOf, threatsOf } from '#test/kit/traffic/staged.ts';
import { make, scenarioNamed } from '#test/lab/scenarios.ts';
import { address, type Scene } from '#test/lab/scene.ts';
import { type Talk, talk } from '#test/lab/talk.ts';
import { judge } from '../../../bench/detection/evaluation/run.ts';
import { stepsTo } from '../../../bench/detection/evaluation/variant.ts';

const APPLICATION = address('10.2.0.2');
const STRANGER = address('93.10.0.2');
const SERVER = address('10.1.0.2');

type Series = {
  client: Uint8Array;
  port: number;
  count: number;
  perSecond: number;
  fromS?: number;
};

const connect = (scene: Scene, series: Series, use: (line: Talk) => void): void => {
  const { client, port, count, perSecond, fromS = 0 } = series;
  for (let k = 0; k < count; k += 1) {
    const atUs = scene.beganUs + (fromS + k / perSecond) * 1e6;
    const line = talk(scene, { client, server: SERVER, port, atUs, tripUs: 900 });
    line.open();
    use(line);
  }
};

const MQTT = 1_883;
/** The client takes a new identifier for each connection, so its logins cannot be compared. */
const connack = (code: number) => (line: Talk) => {
  line.say('client', 40, `\x10\x26\x00\x04MQTT${Math.round(line.nowUs())}`);
  line.say('server', 4, `\x20\x02\x00${String.fromCharCode(code)}`);
  line.close('client');
};

test.each([
  ['an internal client that has logged in there', APPLICATION, MQTT, 600, 'rate_limit'],
  ['one that has logged in elsewhere', APPLICATION, MQTT + 1, 600, 'drop'],
  ['one that has logged in hours ago', APPLICATION, MQTT, 7_200, 'drop'],
  ['a stranger who has only connected there', STRANGER, MQTT, 600, 'drop'],
])('refused logins of %s', async (_, client, port, fromS, action) => {
  const incidents = await incidentsOf((scene) => {
    connect(scene, { client, port, count: 3, perSecond: 1 }, connack(0));
    connect(scene, { client, port: MQTT, count: 60, perSecond: 3, fromS }, connack(5));
  });
  expect(incidents.map((one) => `${one.threat} ${one.action}`)).toEqual([`brute_force ${action}`]);
});

test.each([
  ['forward by an hour, soon after the sensor has started', 3_600, 'rate_limit'],
  ['back by an hour', -3_600, 'rate_limit'],
  ['back by days, as between unrelated captures', -200_000, 'drop'],
])('an outdated password when the clock is set %s', async (_, stepS, action) => {
  const series = { client: APPLICATION, port: MQTT, perSecond: 3 };
  const stepsOf = (fromS: number, count: number, code: number): Step[] => {
    const stage = (scene: Scene): void =>
      connect(scene, { ...series, count, fromS }, connack(code));
    const scenario = { ...scenarioNamed('coffee-break'), make: stage };
    return [...(stepsTo(scenario, make(scenario, 'development', 1).packets) as Iterable<Step>)];
  };
  const before = stepsOf(0, 21, 0).map((step) => ({ ...step, fileEnd: false }));
  const { incidents } = await judge([...before, ...stepsOf(10 + stepS, 90, 5)], { ml: false });
  expect(incidents.map((one) => one.action)).toEqual([action]);
});

test.each([
  ['an application whose users mistype', APPLICATION, 5, []],
  ['one whose users mostly fail', APPLICATION, 2, ['brute_force']],
  ['a stranger', STRANGER, 5, ['brute_force']],
])('refused logins among successful ones: %s', async (_, client, every, threats) => {
  let turn = 0;
  const logIn = (line: Talk): void => connack(++turn % every === 0 ? 5 : 0)(line);
  const series = { client, port: MQTT, count: 360, perSecond: 3 };
  expect(await threatsOf((scene) => connect(scene, series, logIn))).toEqual(threats);
});

const POSTGRES = 5_432;
const subscribe = (line: Talk): void => {
  line.say('client', 40, '\x10\x26\x00\x04MQTT');
  line.say('server', 4, '\x20\x02\x00\x00');
  line.say('client', 12, '\x82\x0a');
};
const query =
  (answerBytes: number, answer = 'R\0\0\0\x08') =>
  (line: Talk) => {
    line.say('client', 60, `\0\0\0\x3c${Math.round(line.nowUs())}`);
    line.say('server', answerBytes, answer);
    line.say('client', 20, 'Q\0\0\0\x13');
    line.close('client');
  };
const poll = (forS: number, answerBytes: number) => (line: Talk) => {
  for (let k = 0; k < forS; k += 5) {
    line.say('client', 60, '\0\0\0\x38');
    line.say('server', answerBytes, '\0\0\0\x4c');
    line.wait(5e6);
  }
};
const tarpit = (line: Talk): void => {
  line.say('client', 60, '\0\0\0\x38');
  line.wait(40e6);
  line.say('server', 80, '\0\0\0\x4c');
  line.close('server');
};
const refusal = (reply: string) => (line: Talk) => {
  line.say('client', 30, `AUTH ${Math.round(line.nowUs())}`);
  line.say('server', 40, reply);
  line.close('client');
};
const wrongPassword = query(100, 'E\0\0\0\x63SFATAL\0C28P01');

test.each([
  ['has subscribed to a topic', MQTT, subscribe, connack(5), 'rate_limit'],
  ['has queried a database', POSTGRES, query(450), wrongPassword, 'rate_limit'],
  ['has worked for a while', MQTT + 1, poll(45, 600), connack(5), 'rate_limit'],
  ['has talked briefly', MQTT + 1, poll(15, 600), connack(5), 'drop'],
  ['has only kept a session alive', MQTT + 1, poll(45, 20), connack(5), 'drop'],
  ['has waited in a tarpit', MQTT + 1, tarpit, connack(5), 'drop'],
  ['has used an FTP server', 21, poll(45, 600), refusal('530 Login incorrect.'), 'drop'],
  ['has delivered mail', 25, poll(45, 600), refusal('535 5.7.8 Error'), 'drop'],
  ['was only asked for a password', POSTGRES, query(120), wrongPassword, 'drop'],
  ['has only had a TLS handshake', POSTGRES, query(2_000, '\x16\x03\x03'), wrongPassword, 'drop'],
])('refused logins of a stranger who %s', async (_, port, before, refused, action) => {
  const incidents = await incidentsOf((scene) => {
    connect(scene, { client: STRANGER, port, count: 3, perSecond: 1 }, before);
    connect(scene, { client: STRANGER, port, count: 60, perSecond: 3, fromS: 50 }, refused);
  });
  expect(incidents.map(({ action }) => action)).toEqual([action]);
});

test('an outdated password at one service excuses no guesses at another', async () => {
  const incidents = await incidentsOf((scene) => {
    const series = { client: APPLICATION, count: 60, perSecond: 3, fromS: 5 };
    connect(scene, { client: APPLICATION, port: MQTT, count: 3, perSecond: 1 }, connack(0));
    connect(scene, { ...series, port: MQTT + 1 }, connack(5));
    connect(scene, { ...series, port: MQTT }, connack(5));
  });
  expect(incidents.map(({ action }) => action)).toEqual(['drop']);
});

test.each([
  ['an internal pool', APPLICATION, 200, []],
  ['far more', APPLICATION, 900, ['dos']],
  ['a stranger', STRANGER, 200, ['dos']],
])('connections that are opened and not used yet: %s', async (_, client, count, threats) => {
  const series = { client, port: 6_379, count, perSecond: 18 };
  expect(await threatsOf((scene) => connect(scene, series, () => {}))).toEqual(threats);
});

const DATA = '\x17\x03\x03';

/** `ticketBytes` is the size of the session tickets that the server sends between the handshake and the request. */
const postOverTls =
  (ticketBytes: number, requestBytes = 1_200) =>
  (line: Talk) => {
    line.say('client', 517, '\x16\x03\x01');
    line.say('server', 1_400, '\x16\x03\x03');
    line.say('client', 80, DATA);
    line.say('server', ticketBytes, DATA);
    line.say('client', requestBytes, DATA);
    line.say('server', 200, DATA);
    line.close('client');
  };

test.each([
  [50, 0, []],
  [50, 510, []],
  [80, 0, ['dos']],
  [80, 510, ['dos']],
])('%d webhooks a second over TLS count once each (tickets: %d)', async (...row) => {
  const [perSecond, ticketBytes, threats] = row;
  const series = { client: STRANGER, port: 443, count: 12 * perSecond, perSecond };
  const found = await threatsOf((scene) => connect(scene, series, postOverTls(ticketBytes)));
  expect(found).toEqual(threats);
});

test('the handshakes of a tool that sends next to nothing behind them count as requests', async () => {
  const series = { client: STRANGER, port: 443, count: 480, perSecond: 40 };
  expect(await threatsOf((scene) => connect(scene, series, postOverTls(258, 117)))).toEqual([
    'dos',
  ]);
});

test.each([
  ['an internal program that waits for a service', APPLICATION, 90, []],
  ['the same at a rate that no loop needs', APPLICATION, 500, ['dos']],
  ['a stranger', STRANGER, 90, ['dos']],
])('empty connections that are closed at once: %s', async (_, client, perSecond, threats) => {
  const series = { client, port: 5_672, count: 15 * perSecond, perSecond };
  const found = await threatsOf((scene) => connect(scene, series, (line) => line.close('client')));
  expect(found).toEqual(threats);
});

test('an internal flood of empty connections at a server in use is reported no later than that of a stranger', async () => {
  const alertS = async (client: Uint8Array) => {
    const series = { client, port: 5_672, count: 4_000, perSecond: 500, fromS: 10 };
    const flood = (scene: Scene): void => {
      connect(
        scene,
        { client: address('10.2.0.3'), port: 5_672, count: 40, perSecond: 2 },
        connack(0),
      );
      connect(scene, series, (line) => line.close('client'));
    };
    return (await incidentsOf(flood))[0]!.firstAlertS;
  };
  expect(await alertS(APPLICATION)).toBeLessThanOrEqual(await alertS(STRANGER));
});

/** `lastBytes` is the size of the server's last message: 28 accepts the login, and 52 refuses it. */
const overSsh = (lastBytes: number) => (line: Talk) => {
  line.say('client', 22, 'SSH-2.0-OpenSSH');
  line.say('server', 41, 'SSH-2.0-OpenSSH');
  line.say('client', 900);
  line.say('server', 1_056);
  for (const answer of [1_092, 44, 52, lastBytes]) {
    line.say('client', 60);
    line.say('server', answer);
  }
  line.close('client');
};

test.each([
  ['has logged in', 28, false, 'rate_limit'],
  ['was refused before, too', 52, false, 'drop'],
  ['was refused in words that the sensor has lost', 52, true, 'drop'],
])('a stranger whose SSH key is refused, and who %s', async (_, lastBytes, isLost, action) => {
  const incidents = await incidentsOf((scene) => {
    const ends = { client: STRANGER, port: 22 };
    connect(scene, { ...ends, count: 1, perSecond: 1 }, overSsh(lastBytes));
    if (isLost)
      scene.packets.splice(
        scene.packets.findLastIndex(({ payload }) => payload === 52),
        1,
      );
    connect(scene, { ...ends, count: 40, perSecond: 1, fromS: 600 }, overSsh(52));
  });
  expect(incidents.map((one) => one.action)).toEqual([action]);
});

test.each([
  ['there', 22, 'rate_limit'],
  ['at another port', 2_222, 'drop'],
])('a stranger who logs in %s after each refused SSH key', async (_, port, action) => {
  const incidents = await incidentsOf((scene) => {
    const series = { client: STRANGER, count: 16, perSecond: 2 };
    connect(scene, { ...series, port: 22 }, overSsh(52));
    connect(scene, { ...series, port, fromS: 0.25 }, overSsh(28));
  });
  expect(incidents.map((one) => one.action)).toEqual([action]);
});

test.each([
  ['one after the other', 3],
  ['at the same time', 0],
])('each of two hosts that flood a server is dropped: %s', async (_, fromS) => {
  const incidents = await incidentsOf((scene) => {
    const series = { port: 80, count: 4_500, perSecond: 1_500 };
    connect(scene, { ...series, client: APPLICATION }, (line) => line.close('client'));
    connect(scene, { ...series, client: address('10.2.0.3'), count: 7_500, fromS }, (line) =>
      line.close('client'),
    );
  });
  const dropped = incidents.filter(({ action }) => action === 'drop').map(({ source }) => source);
  expect(dropped.toSorted()).toEqual(['10.2.0.2', '10.2.0.3']);
});
