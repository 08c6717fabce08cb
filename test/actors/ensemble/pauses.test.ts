/** Connections with long pauses look like those of Slowloris: to a server that is slow, hangs or loses requests, or in a pool. */
import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { type Talk, talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

type Script = (line: Talk, scene: Scene) => void;
type Clients = { port: number; perSecond?: number; isOutbound?: boolean };

/** What is reported of one client that runs `script` on new connections, at random times for 40 seconds. */
const reported = async ({ port, perSecond = 10, isOutbound }: Clients, script: Script) => {
  const make = (scene: Scene): void => {
    const [inside, outside] = [scene.inside(3), scene.outside()];
    const [client, server] = isOutbound ? [inside, outside] : [outside, inside];
    const { rng, beganUs } = scene;
    for (let atUs = beganUs; atUs < beganUs + 40e6; atUs += rng.gapUs(perSecond)) {
      const line = talk(scene, { client, server, port, atUs, tripUs: 400, segmentBytes: 9_000 });
      line.open();
      script(line, scene);
    }
  };
  const scenario = { ...scenarioNamed('coffee-break'), make };
  const { incidents } = await judgeVariant(scenario, 'development', 1, true);
  return incidents.map(({ threat, action }) => `${threat} ${action}`);
};

const HEAD = 'GET /v1/orders HTTP/1.1\r\nHost: shop.example\r\nUser-Agent: okhttp/4.12.0\r\n';
const POST = `${HEAD.replace('GET', 'POST')}Content-Length: 9\r\n\r\n`;
const HELLO = '\x16\x03\x01';
const DATA = '\x17\x03\x03';
const send = (line: Talk, text: string): void => line.say('client', text.length, text);

const hangs =
  (request: string, closer: 'client' | 'server'): Script =>
  (line) => {
    send(line, request);
    line.wait(20e6);
    line.close(closer);
  };

test.each([
  ['the client gives up', 80, hangs(`${HEAD}\r\n`, 'client')],
  ['the server is restarted', 80, hangs(`${POST}{"id":12}`, 'server')],
  ['over TLS', 443, hangs(HELLO.padEnd(517, 'a'), 'client')],
] as const)('a client of a server that hangs is not reported: %s', async (_, port, script) => {
  expect(await reported({ port }, script)).toEqual([]);
});

/** The connection is older than the sensor's flow, as those of a pool are. */
const pooled =
  (script: Script): Script =>
  (line, scene) => {
    scene.packets.length -= 3;
    script(line, scene);
  };

test.each([
  ['a web request', 80, `${HEAD}\r\n`, []],
  ['a request over TLS', 443, DATA.padEnd(300, 'a'), []],
  ['a query', 5432, 'Q\0\0\0\x0dSELECT 1\0', []],
  ['one ping over TLS', 443, DATA.padEnd(30, 'a'), []],
] as const)('an old connection gets no response to %s', async (_, port, request, expected) => {
  expect(await reported({ port, perSecond: 2 }, pooled(hangs(request, 'client')))).toEqual(
    expected,
  );
});

test('an old connection that twice adds a few bytes over TLS is a slow request', async () => {
  const script: Script = (line, scene) => {
    send(line, DATA.padEnd(30, 'a'));
    line.wait(10e6);
    hangs(DATA.padEnd(30, 'a'), 'client')(line, scene);
  };
  expect(await reported({ port: 443, perSecond: 2 }, pooled(script))).toEqual(['dos drop']);
});

test.each([
  ['TLS 1.3', DATA.padEnd(24, 'a')],
  ['TLS 1.2', '\x15\x03\x03'.padEnd(31, 'a')],
])('a client may close an old connection of %s that gets no response', async (_, alert) => {
  const script: Script = (line) => {
    send(line, DATA.padEnd(300, 'a'));
    line.wait(20e6);
    send(line, alert);
    line.close('client');
  };
  expect(await reported({ port: 443, perSecond: 2 }, pooled(script))).toEqual([]);
});

/** A request without a response, and after a pause `last`. The client closes `openUs` later, and the server ends much later. */
const givesUp =
  (request: string, last: readonly string[], openUs = 0): Script =>
  (line, { packets }) => {
    if (request !== '') send(line, request);
    line.wait(8e6);
    for (const text of last) send(line, text);
    line.wait(openUs);
    line.close('client');
    // The server's kernel acknowledges the FIN, but sends its own only when the server is restarted.
    const end = packets.splice(-2);
    packets.push({ ...end[0]!, flags: TCP_FLAG.ack });
    packets.push(...end.map((packet) => ({ ...packet, timeUs: packet.timeUs + 20e6 })));
  };

const ALERT = '\x15\x03\x03'.padEnd(7, 'a');
const OPENING = HELLO.padEnd(517, 'a');
const LOGIN = '\0\0\0\x10\0\x03\0\0user\0a\0\0';

test.each([
  ['a handshake, with two alerts as Java does', 443, givesUp(OPENING, [ALERT, ALERT])],
  ['a login, with Terminate', 5432, givesUp(LOGIN, ['X\0\0\0\x04'])],
  ['an idle connection, with an alert', 443, pooled(givesUp('', [DATA.padEnd(24, 'a')]))],
] as const)('a client of a server that hangs may give up %s', async (_, port, script) => {
  expect(await reported({ port, perSecond: 2 }, script)).toEqual([]);
});

test('the same alerts are an attack if the client keeps the connection open', async () => {
  const script = givesUp(OPENING, [ALERT, ALERT], 10e6);
  expect(await reported({ port: 443, perSecond: 2 }, script)).toEqual(['dos drop']);
});

test('a client that leaves the head of its requests unfinished is dropped', async () => {
  expect(await reported({ port: 80 }, hangs(HEAD, 'client'))).toEqual(['dos drop']);
});

test('a client whose requests are answered late is not reported', async () => {
  const script: Script = (line, { rng }) => {
    send(line, `${HEAD}\r\n`);
    line.wait(rng.between(8e6, 25e6));
    line.say('server', rng.between(300, 9_000), 'HTTP/1.1 200 OK');
    line.close('client');
  };
  expect(await reported({ port: 80 }, script)).toEqual([]);
});

/** A TLS handshake up to the session tickets, which the server sends even without a request. */
const shakeHands = (line: Talk): void => {
  line.say('client', 517, HELLO);
  line.say('server', 2_200, '\x16\x03\x03');
  line.say('client', 80, DATA);
  line.say('client', 180, DATA);
  line.say('server', 510, DATA);
};

test('nor is one over TLS, where the server sends its session tickets at once', async () => {
  const script: Script = (line, { rng }) => {
    shakeHands(line);
    line.wait(rng.between(8e6, 25e6));
    line.say('server', rng.between(300, 9_000), DATA);
    line.say('client', 24, DATA);
    line.say('server', 24, DATA);
    line.close('client');
  };
  expect(await reported({ port: 443 }, script)).toEqual([]);
});

/** After a request over TLS, a few bytes each ten seconds. The server responds to the first `answered` of them. */
const words =
  (count: number, answered = 0): Script =>
  (line) => {
    shakeHands(line);
    line.say('client', 200, DATA);
    for (let n = 0; n < count; n += 1) {
      line.wait(10e6);
      line.say('client', 30, DATA);
      if (n < answered) line.say('server', 24, DATA);
    }
  };

test.each([
  ['cancels its requests', words(1), []],
  ['pings a server that has stopped to respond', words(4, 1), []],
  ['never ends its requests', words(4), ['dos drop']],
] as const)('over TLS, a client that %s', async (_, script, expected) => {
  expect(await reported({ port: 443 }, script)).toEqual(expected);
});

test.each([
  ['TLS 1.3', 35],
  ['TLS 1.2', 42],
])('a client of HTTP/2 over %s may cancel one request after another', async (_, cancelBytes) => {
  const script: Script = (line) => {
    shakeHands(line);
    line.say('client', 200, DATA);
    for (const bytes of [cancelBytes, 47, cancelBytes, 47, cancelBytes]) {
      line.wait(5e6);
      line.say('client', bytes, DATA);
    }
  };
  expect(await reported({ port: 443, perSecond: 5 }, script)).toEqual([]);
});

test.each([
  ['the server over TLS 1.3', 'server', 31],
  ['the client over TLS 1.2', 'client', 38],
] as const)('polls are not dropped if %s shows HTTP/2', async (_, side, settledBytes) => {
  const script: Script = (line) => {
    shakeHands(line);
    line.say(side, settledBytes, DATA);
    for (let n = 0; n < 4; n += 1) {
      line.say('client', 45, DATA);
      line.wait(5e6);
    }
  };
  expect(await reported({ port: 443, perSecond: 5 }, script)).toEqual(['dos rate_limit']);
});

test('slow requests are dropped although a few arrive after the server has closed', async () => {
  const script: Script = (line, scene) => {
    if (scene.rng.unit() > 0.1) return words(4)(line, scene);
    shakeHands(line);
    line.close('server');
    // Only the server has sent its FIN.
    scene.packets.length -= 2;
    line.say('client', 300, DATA);
  };
  expect(await reported({ port: 443, perSecond: 6 }, script)).toEqual(['dos drop']);
});

test('a slow request over TLS still counts if its client closes after the server', async () => {
  const script: Script = (line, scene) => {
    words(2)(line, scene);
    line.wait(3e6);
    line.close('server');
  };
  expect(await reported({ port: 443, perSecond: 5 }, script)).toEqual(['dos drop']);
});

test('a slow request over TLS still counts if its client closes at the second pause', async () => {
  const script: Script = (line, scene) => {
    words(2)(line, scene);
    line.close('client');
  };
  expect(await reported({ port: 443, perSecond: 5 }, script)).toEqual(['dos drop']);
});

test.each([
  ['FIN', 443, OPENING, TCP_FLAG.fin | TCP_FLAG.ack],
  ['FIN', 5432, LOGIN, TCP_FLAG.fin | TCP_FLAG.ack],
  ['reset', 5432, LOGIN, TCP_FLAG.rst],
])('a feigned %s hides no slow request to port %i', async (_, port, request, flags) => {
  const script: Script = (line, { packets }) => {
    send(line, request);
    for (let n = 0; n < 4; n += 1) {
      line.wait(10e6);
      send(line, 'a');
      // The server ignores a segment that is outside its window.
      const word = packets.at(-2)!;
      const timeUs = Math.round(line.nowUs());
      packets.push({
        ...word,
        timeUs,
        flags,
        payload: 0,
        text: '',
        sequence: word.sequence! ^ 2e8,
      });
    }
  };
  expect(await reported({ port, perSecond: 2 }, script)).toEqual(['dos rate_limit']);
});

test('the idle connections of a pool are no attack', async () => {
  const script: Script = (line, { rng }) => {
    for (let n = 0; n < 5; n += 1) {
      send(line, `${HEAD}\r\n`);
      line.say('server', rng.between(300, 9_000), 'HTTP/1.1 200 OK');
      line.wait(rng.between(4e6, 12e6));
    }
    line.reset('server');
  };
  expect(await reported({ port: 80, perSecond: 4 }, script)).toEqual([]);
});

test.each([
  [2, []],
  [17, ['dos rate_limit']],
] as const)(
  '%i connections a second are left open after one request',
  async (perSecond, expected) => {
    const script: Script = (line) => {
      send(line, `${HEAD}\r\n`);
      line.say('server', 11_600, 'HTTP/1.1 200 OK');
      line.wait(10e6);
      line.close('server');
    };
    expect(await reported({ port: 80, perSecond }, script)).toEqual(expected);
  },
);

test('closing a TLS connection is no request', async () => {
  const script: Script = (line, { rng }) => {
    shakeHands(line);
    line.say('server', rng.between(300, 900), DATA);
    line.say('client', 24, DATA);
    line.close('client');
  };
  expect(await reported({ port: 443, perSecond: 25 }, script)).toEqual([]);
});

test.each([
  [1_000, []],
  [20e6, ['dos drop']],
] as const)(
  'a late response fills the window of its client for %i us',
  async (fullUs, expected) => {
    const script: Script = (line, { packets }) => {
      send(line, `${HEAD}\r\n`);
      line.wait(8e6);
      line.say('server', 64_000, 'HTTP/1.1 200 OK');
      const acknowledgement = packets.pop()!;
      const timeUs = acknowledgement.timeUs + fullUs;
      packets.push({ ...acknowledgement, window: 0 }, { ...acknowledgement, timeUs });
    };
    expect(await reported({ port: 80, perSecond: 2 }, script)).toEqual(expected);
  },
);

test('a segment from far ahead does not make slow requests look like retransmissions', async () => {
  const script: Script = (line, { packets }) => {
    const last = packets.at(-1)!;
    packets.push({
      ...last,
      timeUs: last.timeUs + 1,
      payload: 1,
      sequence: last.sequence! + 2_000,
    });
    send(line, HEAD);
    line.wait(10e6);
    send(line, 'X');
  };
  expect(await reported({ port: 80 }, script)).toEqual(['dos drop']);
});

test('retransmissions of a request that the server does not acknowledge are no slow requests', async () => {
  const script: Script = (line, { packets }) => {
    send(line, `${HEAD}\r\n`);
    packets.pop();
    const request = packets.at(-1)!;
    for (let pauseUs = 200_000; pauseUs < 15e6; pauseUs *= 2) {
      line.wait(pauseUs);
      packets.push({ ...request, timeUs: Math.round(line.nowUs()) });
    }
  };
  expect(await reported({ port: 80 }, script)).toEqual([]);
});

test('clients that wait for the greeting of a database do not hold it, but those that got one do', async () => {
  const clients = { port: 3306, perSecond: 6 };
  expect(await reported(clients, () => undefined)).toEqual([]);
  const greeted: Script = (line) => line.say('server', 78, '\x4a\0\0\0\x0a');
  expect(await reported(clients, greeted)).toEqual(['dos rate_limit']);
});

test.each([2, 3])('%i calls of an API a second, at random times, are no beacon', async (n) => {
  const script: Script = (line) => {
    line.say('client', 517, HELLO);
    line.say('server', 3_200, '\x16\x03\x03');
    line.close('client');
  };
  expect(await reported({ port: 443, perSecond: n, isOutbound: true }, script)).toEqual([]);
});

/** An SSH client offers a key after the server's two prefaces, and gets `answers` before it closes. */
const offersKey =
  (answers: number): Script =>
  (line) => {
    line.say('client', 41, 'SSH-2.0-OpenSSH_9.2');
    line.say('server', 41, 'SSH-2.0-OpenSSH_9.2');
    const sizes = [1_088, 1_288, 48, 524, 60, 44, 60, 76, 140];
    for (const [k, bytes] of sizes.entries()) line.say(k % 2 === 0 ? 'client' : 'server', bytes);
    for (let n = 0; n < answers; n += 1) {
      line.wait(3e6);
      line.say('server', 76);
      line.say('client', 140);
    }
    line.wait(answers === 1 ? 0 : 8e6);
    line.close('client');
  };

test.each([
  ['gives up on a server that never checks its key', 0, 'rate_limit'],
  ['is refused slowly', 1, 'drop'],
  ['is refused twice before it gives up', 2, 'drop'],
])('an SSH client that %s', async (_, answers, action) => {
  const found = await reported({ port: 22, perSecond: 1 }, offersKey(answers));
  expect(found).toEqual([`brute_force ${action}`]);
});
