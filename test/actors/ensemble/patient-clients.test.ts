/** Honest clients that keep a server waiting or ask it in vain, beside attackers who do nearly the same. */
import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { threatsOf } from '#test/kit/traffic/staged.ts';
import { mirrored } from '#test/lab/mirror-port.ts';
import { lookUp, TYPE } from '#test/lab/names.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { type Talk, talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

/** Forty connections of one address to one port. */
const forty = (port: number, use: (line: Talk, scene: Scene) => void) =>
  threatsOf((scene) => {
    const ends = { client: scene.outside(), server: scene.inside(9), port };
    for (let i = 0; i < 40; i += 1) {
      const line = talk(scene, { ...ends, atUs: scene.beganUs + i * 100_000, tripUs: 900 });
      line.open();
      use(line, scene);
    }
  });

test.each([
  ['figures for Graphite', 2_003, 'app.cpu 1 1798300000', []],
  ['a request at an odd port', 2_003, 'GET / HTTP/1.1', ['dos']],
  ['anything at a port of the web', 80, 'G', ['dos']],
])('%s, a line now and then that gets no answer', async (_, port, words, threats) => {
  const found = await forty(port, (line) => {
    for (let k = 0; k < 3; k += 1) {
      line.say('client', 30, k === 0 ? words : 'more');
      line.wait(5e6);
    }
  });
  expect(found).toEqual(threats);
});

test.each([
  ['with a tiny buffer', 1_000, 0, ['dos']],
  ['with the usual buffer, and nothing more', 130_000, 0, ['dos']],
  ['at their own pace', 130_000, 100_000, []],
])('clients that fill their windows %s', async (_, firstBytes, laterBytes, threats) => {
  const found = await forty(80, (line, { packets }) => {
    line.say('client', 200, 'GET /film HTTP/1.1');
    line.say('server', firstBytes, 'HTTP/1.1 200 OK');
    for (let k = 0; k < 4; k += 1) {
      const full = { ...packets.at(-1)!, flags: TCP_FLAG.ack, window: 0 };
      packets.push({ ...full, timeUs: Math.round(line.nowUs()) });
      line.wait(2.5e6);
      line.say('server', laterBytes);
    }
  });
  expect(found).toEqual(threats);
});

const NO_SUCH_NAME = 0;

test.each([
  ['the same few', (i: number) => `api${i % 9}.example.svc.cluster.local`, []],
  ['ever new ones', (i: number) => `x${i}.example.net`, ['dos']],
  ['ever new domains', (i: number) => `x${i}.net`, ['dos']],
])('500 questions a second for names that do not exist: %s', async (_, nameOf, threats) => {
  const found = await threatsOf((scene) => {
    const ends = { client: scene.inside(30), server: scene.inside(9), port: 53 };
    for (let i = 0; i < 2_000; i += 1) {
      lookUp(scene, { ...ends, atUs: scene.beganUs + i * 2_000 }, nameOf(i), TYPE.a, NO_SUCH_NAME);
    }
  });
  expect(found.filter((threat) => threat === 'dos')).toEqual(threats);
});

test.each([
  ['SSH', 22, 'SSH-2.0-check_ssh_2.3.3\r\n'],
  ['FTP', 21, 'QUIT\r\n'],
])(
  'a monitor that greets servers of %s guesses nothing in the flows of a router',
  async (_, port, words) => {
    const make = (scene: Scene): void => {
      const client = scene.outside();
      for (let i = 0; i < 40; i += 1) {
        const line = talk(scene, {
          client,
          server: scene.inside(9 + (i % 4)),
          port,
          atUs: scene.beganUs + i * 1e6,
        });
        line.open();
        line.say('server', 41);
        line.say('client', words.length, words);
        line.close('client');
      }
    };
    expect(await threatsOf(make, 'router')).toEqual([]);
  },
);

test.each([
  ['FTP that has no TLS', 21, () => 'AUTH TLS', '530 Please login with USER and PASS.', []],
  [
    'an older Redis',
    6_379,
    () => 'CLIENT SETINFO LIB-VER 5',
    "-ERR unknown subcommand 'SETINFO'.",
    [],
  ],
  [
    'a mailbox that is gone',
    143,
    () => 'a2 STATUS Junk (MESSAGES)',
    "a2 NO Mailbox doesn't exist",
    [],
  ],
  ['a mail that is gone', 110, () => 'RETR 1', "-ERR There's no message 1.", []],
  [
    'a relay that wants TLS',
    587,
    () => 'MAIL FROM:<a@b>',
    '530 5.7.0 Must issue a STARTTLS command first',
    [],
  ],
  [
    'a password, without a word of why',
    110,
    (i: number) => `PASS secret${i}`,
    '-ERR',
    ['brute_force'],
  ],
  [
    'a password at FTP',
    21,
    (i: number) => `PASS secret${i}`,
    '530 Not logged in.',
    ['brute_force'],
  ],
  ['a password that was not heard', 6_379, () => '*2', '-ERR invalid password', ['brute_force']],
])(
  'a command that is turned down once a second: %s',
  async (_, port, commandOf, answer, threats) => {
    const found = await threatsOf((scene) => {
      const ends = { client: scene.outside(), server: scene.inside(9), port };
      for (let i = 0; i < 20; i += 1) {
        const line = talk(scene, { ...ends, atUs: scene.beganUs + i * 1e6 });
        line.open();
        line.say('client', commandOf(i).length + 2, `${commandOf(i)}\r\n`);
        line.say('server', answer.length + 2, `${answer}\r\n`);
        line.close('client');
      }
    });
    expect(found).toEqual(threats);
  },
);

test.each([
  ['is answered, as a ping of HTTP/2 is', 39, []],
  ['gets no answer', 0, ['dos']],
])('a word over TLS after a pause that %s', async (_, answerBytes, threats) => {
  const found = await forty(443, (line) => {
    line.say('client', 517, '\x16\x03\x01');
    line.say('server', 3_000, '\x16\x03\x03');
    line.say('client', 130, '\x17\x03\x03');
    for (let k = 0; k < 3; k += 1) {
      line.wait(10e6);
      line.say('client', 39, '\x17\x03\x03');
      line.say('server', answerBytes, '\x17\x03\x03');
    }
  });
  expect(found).toEqual(threats);
});

test.each(['slow-headers', 'slow-body'])(
  '%s is found where only the way in is heard',
  async (name) => {
    const { rightS } = await judgeVariant(
      mirrored(scenarioNamed(name), 'in'),
      'development',
      1,
      false,
    );
    expect(rightS).toBeDefined();
  },
);

const RDP_REQUEST = '\x03\0\0\x13\x0e\xe0\0\0\0\0\0\x01\0\x08\0\x03\0\0\0';
const DIGEST = 'GET /picture HTTP/1.1\r\nAuthorization: Digest response="1"\r\n\r\n';
const CHALLENGE = 'HTTP/1.1 401 Unauthorized\r\nWWW-Authenticate: Digest nonce="2"';

test.each([
  [
    'a balancer that checks a remote desktop',
    3_389,
    RDP_REQUEST,
    '\x03\0\0\x13\x0e\xd0'.padEnd(19, '\0'),
    [],
  ],
  ['a recorder whose challenge is too old', 80, DIGEST, `${CHALLENGE}, stale=TRUE\r\n\r\n`, []],
  ['a password for a challenge that is wrong', 80, DIGEST, `${CHALLENGE}\r\n\r\n`, ['brute_force']],
])('every two seconds, %s', async (_, port, words, answer, threats) => {
  const found = await threatsOf((scene) => {
    const ends = { client: scene.inside(30), server: scene.inside(9), port };
    for (let i = 0; i < 20; i += 1) {
      const line = talk(scene, { ...ends, atUs: scene.beganUs + i * 2e6 });
      line.open();
      line.say('client', words.length, words);
      line.say('server', answer.length, answer);
      line.close('client');
    }
  });
  expect(found).toEqual(threats);
});
