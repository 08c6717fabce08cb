/** A partner's batch raises a quiet server's traffic as much as a flood does. Only whether the server copes tells them apart. */
import { expect, test } from 'vitest';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import { address, type Scene } from '#test/lab/scene.ts';
import { type Talk, talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const [STRANGER, VISITOR] = [address('93.184.7.7'), address('45.1.2.3')];
const VISITS = 135;

const actionsOf = async (make: (scene: Scene) => void): Promise<readonly string[]> => {
  const scenario = { ...scenarioNamed('coffee-break'), views: { oneWay: false, v6: false }, make };
  const { incidents } = await judgeVariant(scenario, 'development', 1, false);
  return incidents.map(({ action }) => action);
};

type Service = {
  readonly waitMs: number;
  readonly bytes: number;
  /** The status of the response to the stranger's request `k`. */
  readonly status?: (k: number) => number;
  readonly tripUs?: number;
  /** The server answers one in `oneIn` connections, and closes the others at once. */
  readonly oneIn?: number;
};

/** After a time with three visits a second, a stranger looks up 100 different objects a second, each over a connection of its own. */
const batch =
  ({ waitMs, bytes, status = () => 200, tripUs = 500, oneIn = 1 }: Service) =>
  (scene: Scene): void => {
    for (let k = -VISITS; k < 1_200; k += 1) {
      const isQuiet = k < 0;
      const line = talk(scene, {
        ...{ client: isQuiet ? VISITOR : STRANGER, clientPort: 20_000 + k },
        ...{
          server: scene.inside(2),
          port: 80,
          tripUs: isQuiet ? 500 : tripUs,
          segmentBytes: 40_000,
        },
        atUs: scene.beganUs + k * (isQuiet ? 1e6 / 3 : 1e4),
      });
      line.open();
      line.say('client', 120, `GET /?id=${10_000 + k} HTTP/1.1\r\n`);
      if (!isQuiet && k % oneIn !== 0) {
        line.close('server');
        continue;
      }
      line.wait(1_000 * (isQuiet ? 5 : waitMs));
      line.say('server', isQuiet ? 700 : bytes, `HTTP/1.1 ${isQuiet ? 200 : status(k)} `);
      line.close('client');
    }
  };

const PROMPT = { waitMs: 5, bytes: 700 };

test.each<[string, string, Service]>([
  ['takes 50 ms', 'rate_limit', { waitMs: 50, bytes: 700 }],
  ['takes 300 ms', 'drop', { waitMs: 300, bytes: 700 }],
  ['no longer answers', 'drop', { waitMs: 5, bytes: 0 }],
  ['is down', 'rate_limit', { ...PROMPT, status: () => 502 }],
  [
    'goes down by degrees',
    'rate_limit',
    { ...PROMPT, status: (k) => (k < 300 || (k < 399 && k % 2) ? 200 : 502) },
  ],
  [
    'goes down as soon as that client comes',
    'drop',
    { ...PROMPT, status: (k) => (k < 30 && k % 2 ? 200 : 502) },
  ],
  ['is down behind a limiter', 'rate_limit', { ...PROMPT, status: (k) => (k % 2 ? 429 : 502) }],
  ['is down behind a strict one', 'rate_limit', { ...PROMPT, status: (k) => (k % 5 ? 429 : 502) }],
  ['sheds most of its load', 'drop', { ...PROMPT, status: (k) => (k % 50 ? 503 : 200) }],
  ['sheds requests for missing pages', 'drop', { ...PROMPT, status: (k) => (k % 50 ? 503 : 404) }],
  ['fails slowly', 'drop', { waitMs: 300, bytes: 700, status: () => 504 }],
  ['is at its limit', 'drop', { waitMs: 200, bytes: 700, oneIn: 4 }],
  ['has to send large files', 'drop', { waitMs: 5, bytes: 80_000 }],
])('the only busy client of a server that %s: %s', async (_, action, service) => {
  expect(await actionsOf(batch(service))).toEqual([action]);
});

test('one stray error in a quiet second does not delay the drop of a flood', async () => {
  const actions = await actionsOf((scene) => {
    batch({ waitMs: 300, bytes: 700 })(scene);
    const { packets, beganUs } = scene;
    const isQuiet = (timeUs: number) => timeUs > beganUs - 2.1e6 && timeUs < beganUs;
    const kept = packets.filter(({ timeUs }) => !isQuiet(timeUs) && timeUs < beganUs + 7e6);
    packets.splice(0, packets.length, ...kept);
    const ends = { client: VISITOR, clientPort: 9_000, server: scene.inside(2), port: 80 };
    const line = talk(scene, { ...ends, tripUs: 500, atUs: beganUs - 1.01e6 });
    line.open();
    line.say('client', 120, 'GET /broken HTTP/1.1\r\n');
    line.say('server', 300, 'HTTP/1.1 500 ');
    line.close('client');
  });
  expect(actions).toEqual(['drop']);
});

test('successes at another service do not make an outage look like shed load', async () => {
  const actions = await actionsOf((scene) => {
    batch({ ...PROMPT, status: () => 502 })(scene);
    const ends = { client: STRANGER, clientPort: 9_000, server: scene.inside(2), port: 8080 };
    const line = talk(scene, { ...ends, tripUs: 500, atUs: scene.beganUs });
    line.open();
    for (let k = 0; k < 24; k += 1) {
      line.say('client', 120, 'GET /status HTTP/1.1\r\n');
      line.say('server', 300, 'HTTP/1.1 200 ');
      line.wait(500_000);
    }
  });
  expect(actions).toEqual(['rate_limit']);
});

test('the SYNs that a distant client has under way do not count against its server', async () => {
  const actions = await actionsOf(batch({ waitMs: 5, bytes: 700, tripUs: 300_000 }));
  expect(new Set(actions)).toEqual(new Set(['rate_limit']));
});

const [GET, OK, TLS] = ['GET /health HTTP/1.1\r\n', 'HTTP/1.1 200 OK\r\n', '\x16\x03\x03'];

type Answer = (line: Talk, k: number) => void;

/** A stranger makes the same connection 500 times a second. The server ignores the first SYN of each if `isBacklogFull`. */
const polling =
  (request: string, answer: Answer, isBacklogFull = false) =>
  (scene: Scene): void => {
    for (let k = 0; k < 3_500; k += 1) {
      const ends = { client: STRANGER, clientPort: 20_000 + k, server: scene.inside(2), port: 443 };
      const atUs = scene.beganUs + k * 2_000;
      const line = talk(scene, { ...ends, tripUs: 500, atUs });
      const synAt = scene.packets.length;
      line.open();
      if (isBacklogFull) scene.packets.push({ ...scene.packets[synAt]!, timeUs: atUs - 1e6 });
      line.say('client', 120, request);
      answer(line, k);
      line.close('client');
    }
  };

const after =
  (waitMs: number, text: string): Answer =>
  (line) => {
    line.wait(1_000 * waitMs);
    line.say('server', 700, text);
  };

const lateBody: Answer = (line, k) => {
  line.say('server', 200, OK);
  after(300, '<html>')(line, k);
};

const failsOneIn =
  (count: number): Answer =>
  (line, k) =>
    after(5, k % count === 0 ? 'HTTP/1.1 503 Service Unavailable\r\n' : OK)(line, k);

test.each<[string, string, (scene: Scene) => void]>([
  ['one request that is answered promptly', 'rate_limit', polling(GET, after(20, OK))],
  ['one request that rarely fails', 'rate_limit', polling(GET, failsOneIn(50))],
  ['one request that often fails', 'drop', polling(GET, failsOneIn(4))],
  ['one request whose response has prompt headers and a late body', 'drop', polling(GET, lateBody)],
  ['one request that has to wait for its connection', 'drop', polling(GET, after(5, OK), true)],
  ['a TLS handshake that is answered promptly', 'rate_limit', polling(TLS, after(20, TLS))],
  ['a TLS handshake that has to queue', 'drop', polling(TLS, after(300, TLS))],
])('a client that keeps repeating %s: %s', async (_, action, make) => {
  expect(await actionsOf(make)).toEqual([action]);
});

const UPGRADE = 'Upgrade: websocket\r\n';
const BAD_GATEWAY = 'HTTP/1.1 502 Bad Gateway\r\nContent-Type: text/html\r\n';

type Phase = readonly [seconds: number, perSecond: number, waitMs: number, response: string];

/** A stranger asks for one URL throughout the phases. The first one ends when the scene begins. */
const phases =
  (...all: readonly Phase[]) =>
  (scene: Scene): void => {
    let [atUs, clientPort] = [scene.beganUs - all[0]![0] * 1e6, 20_000];
    for (const [seconds, perSecond, waitMs, response] of all) {
      for (let k = 0; k < seconds * perSecond; k += 1, atUs += 1e6 / perSecond, clientPort += 1) {
        const ends = { client: STRANGER, clientPort, server: scene.inside(2), port: 80 };
        const line = talk(scene, { ...ends, tripUs: 500, atUs });
        line.open();
        line.say('client', 220, GET);
        after(waitMs, response)(line, k);
        line.close('client');
      }
    }
  };

const SERVED: Phase = [45, 5, 5, OK];

test.each<[string, string, readonly Phase[]]>([
  [
    'was always slow',
    'rate_limit',
    [
      [45, 20, 600, OK],
      [4, 200, 2, BAD_GATEWAY],
    ],
  ],
  ['fails slowly', 'rate_limit', [SERVED, [10, 120, 1_000, BAD_GATEWAY]]],
  ['fails a thousand times a second', 'rate_limit', [SERVED, [4, 1_000, 2, BAD_GATEWAY]]],
  [
    'returns with a queue',
    'rate_limit',
    [SERVED, [8, 120, 1_000, BAD_GATEWAY], [3, 120, 1_000, OK]],
  ],
  ['is only overloaded', 'drop', [SERVED, [7, 500, 300, OK]]],
  ['has never served it', 'drop', [[4, 1_000, 2, BAD_GATEWAY]]],
])('a client that gets faster at a server that %s: %s', async (_, action, all) => {
  expect(await actionsOf(phases(...all))).toEqual([action]);
});

/** After a quiet time, the clients behind one address make `perSecond` new connections a second. */
const reconnecting =
  (request: string, perSecond: number, waitMs: number) =>
  (scene: Scene): void => {
    for (let k = -VISITS; k < 12 * perSecond; k += 1) {
      const ends = { client: STRANGER, clientPort: 20_000 + k, server: scene.inside(2), port: 80 };
      const atUs = scene.beganUs + (k * 1e6) / (k < 0 ? 3 : perSecond);
      const line = talk(scene, { ...ends, tripUs: 500, atUs });
      line.open();
      line.say('client', 220, request);
      after(k < 0 ? 5 : waitMs, k < 0 ? OK : BAD_GATEWAY)(line, k);
      line.close('client');
    }
  };

test.each<[string, number, number, readonly string[]]>([
  [`GET /live HTTP/1.1\r\n${UPGRADE}`, 40, 2, []],
  [`GET / HTTP/1.1\r\n${UPGRADE}`, 40, 2, ['rate_limit']],
  [`GET /live HTTP/1.1\r\n${UPGRADE}`, 300, 2, ['rate_limit']],
  [`GET /live HTTP/1.1\r\n${UPGRADE}`, 300, 400, ['drop']],
  ['GET /live HTTP/1.1\r\n', 300, 2, ['rate_limit']],
])('%j, %d times a second, fails after %d ms: %j', async (request, perSecond, waitMs, actions) => {
  expect(await actionsOf(reconnecting(request, perSecond, waitMs))).toEqual(actions);
});

test('a flood of the home page is reported although its requests claim to open WebSockets', async () => {
  const flood = (scene: Scene): void => {
    for (let k = 0; k < 30; k += 1) {
      const ends = { client: scene.outside(), server: scene.inside(2), port: 80, tripUs: 500 };
      const line = talk(scene, { ...ends, atUs: scene.beganUs + k * 1e4 });
      line.open();
      for (let n = 0; n < 40; n += 1) {
        line.say('client', 220, `GET /?${k}-${n} HTTP/1.1\r\n${UPGRADE}`);
        after(5, OK)(line, n);
        line.wait(290_000);
      }
    }
  };
  expect(await actionsOf(flood)).toEqual(['rate_limit']);
});

test.each([
  ['/health', 'rate_limit'],
  ['http://shop.example/health', 'rate_limit'],
  ['https://shop.example/health', 'drop'],
])('a client that repeats /health and is redirected to %s: %s', async (location, action) => {
  const redirect: Answer = (line) => {
    line.wait(300_000);
    line.say('server', 300, `HTTP/1.1 301 Moved\r\nLocation: ${location}\r\n\r\n`);
  };
  expect(await actionsOf(polling(GET, redirect))).toEqual([action]);
});

test('a redirect whose target is cut off may be a loop', async () => {
  const redirect: Answer = (line) => {
    line.wait(300_000);
    line.say('server', 300, 'HTTP/1.1 301 Moved\r\nLocation: /hea');
  };
  expect(await actionsOf(polling(GET, redirect))).toEqual(['rate_limit']);
});

test('a prompt server copes although the tap delays its packets by 200 ms', async () => {
  const skewed = (scene: Scene): void => {
    for (let k = 0; k < 150; k += 1) {
      const ends = { client: STRANGER, clientPort: 20_000 + k, server: scene.inside(2), port: 80 };
      const line = talk(scene, { ...ends, tripUs: 500, atUs: scene.beganUs + k * 2_000 });
      line.open();
      for (let turn = 0; turn < 24; turn += 1) {
        line.wait(300_000);
        line.say('client', 120, GET);
        // A prompt server acknowledges a request with its response.
        scene.packets.pop();
        line.say('server', 700, OK);
      }
    }
    for (const [k, one] of scene.packets.entries()) {
      if (one.fromPort === 80) scene.packets[k] = { ...one, timeUs: one.timeUs + 200_000 };
    }
  };
  expect(await actionsOf(skewed)).toEqual(['rate_limit']);
});
