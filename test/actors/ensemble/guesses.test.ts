/** Password guessing that is slow at each single address, or that uses UDP, where the source may be spoofed. */
import { expect, test } from 'vitest';
import { UDP } from '#test/lab/packet.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const OFFICE = scenarioNamed('coffee-break');

const incidentsOf = async (make: (scene: Scene) => void) =>
  (await judgeVariant({ ...OFFICE, make }, 'test', 21, false)).incidents;

/** One wrong password to the FTP server `20`. */
const guess = (scene: Scene, atUs: number, client = scene.outside(), password = 'b'): void => {
  const line = talk(scene, { client, server: scene.inside(20), port: 21, atUs });
  line.open();
  line.say('server', 20, '220 ready\r\n');
  line.say('client', 12, 'USER a\r\n');
  line.say('server', 20, '331 and the password?\r\n');
  line.say('client', 7 + password.length, `PASS ${password}\r\n`);
  line.say('server', 22, '530 Login incorrect.\r\n');
  line.close('client');
};

test('a server that refuses dozens of strangers a minute is under attack, and nobody is blocked', async () => {
  const spread = (each: number) =>
    incidentsOf((scene) => {
      for (let i = 0; i < 60; i += 1) guess(scene, scene.beganUs + i * each);
    });
  expect(await spread(700_000)).toMatchObject([
    { threat: 'brute_force', source: '', action: 'none' },
  ]);
  expect(await spread(6e6)).toEqual([]);
});

test('a stranger who tries five a minute is found in the end, a colleague is left alone', async () => {
  const slowly = (isStranger: boolean) =>
    incidentsOf((scene) => {
      const client = isStranger ? scene.outside() : scene.inside(30);
      for (let i = 0; i < 30; i += 1) guess(scene, scene.beganUs + i * 12e6, client);
    });
  expect((await slowly(true)).map(({ threat }) => threat)).toEqual(['brute_force']);
  expect(await slowly(false)).toEqual([]);
});

test('seven different passwords within half a minute are guessed, one that is wrong seven times is forgotten', async () => {
  const tried = (passwordOf: (i: number) => string) =>
    incidentsOf((scene) => {
      const client = scene.inside(30);
      for (let i = 0; i < 8; i += 1) guess(scene, scene.beganUs + i * 4e6, client, passwordOf(i));
    });
  expect(await tried((i) => `secret${i}`)).toMatchObject([{ threat: 'brute_force' }]);
  expect(await tried(() => 'secret')).toEqual([]);
});

/** Thirty failed SOCKS5 logins. `chosen` is the server's first reply, which selects the authentication method. */
const proxy = (chosen: string) => (scene: Scene) => {
  const ends = { client: scene.outside(), server: scene.inside(20), port: 1080 };
  for (let i = 0; i < 30; i += 1) {
    const line = talk(scene, { ...ends, atUs: scene.beganUs + i * 1e6 });
    line.open();
    line.say('client', 4, '\x05\x02\0\x02');
    line.say('server', chosen.length, chosen);
    line.say('client', 10, '\x01\x03bob\x04abcd');
    line.say('server', 2, '\x01\x01');
    line.close('client');
  }
};

test('a proxy refuses by two bytes, which mean nothing of other services', async () => {
  const guessed = await incidentsOf(proxy('\x05\x02'));
  expect(guessed.map(({ threat }) => threat)).toEqual(['brute_force']);
  expect(await incidentsOf(proxy('\x05\x02\x01'))).toEqual([]);
});

const telephone = (scene: Scene, count: number, answer: string, everyUs: number): void => {
  const ends = { from: scene.inside(30), to: scene.inside(20), fromPort: 5060, toPort: 5060 };
  const back = { from: ends.to, to: ends.from, fromPort: 5060, toPort: 5060 };
  for (let i = 0; i < count; i += 1) {
    const digest = `response="${(1e9 + i).toString(16).padStart(32, '0')}"`;
    const text = `REGISTER sip:a SIP/2.0\r\nAuthorization: Digest ${digest}\r\n\r\n`;
    const timeUs = scene.beganUs + i * everyUs;
    scene.packets.push({ ...ends, timeUs, protocol: UDP, payload: text.length, text });
    const said = `SIP/2.0 ${answer}\r\n\r\n`;
    const answeredUs = timeUs + 900;
    scene.packets.push({
      ...{ ...back, timeUs: answeredUs, protocol: UDP, payload: said.length, text: said },
    });
  }
};

test('who guesses the password of a telephone is slowed, and never dropped: others can send in his name', async () => {
  const guessed = await incidentsOf((scene) => telephone(scene, 60, '401 Unauthorized', 400_000));
  expect(guessed).toMatchObject([{ threat: 'brute_force', action: 'rate_limit' }]);
  expect(await incidentsOf((scene) => telephone(scene, 60, '200 OK', 400_000))).toEqual([]);
});

test('a busy service that refuses those whose tickets have run out is not under attack', async () => {
  const called = await incidentsOf((scene) => {
    for (let i = 0; i < 600; i += 1) {
      const ends = { client: scene.outside(), server: scene.inside(20), port: 80 };
      const line = talk(scene, { ...ends, atUs: scene.beganUs + i * 90_000 });
      line.open();
      line.say('client', 240, `GET /api/items/${i} HTTP/1.1\r\n`);
      const answer = i % 8 === 0 ? '401 Unauthorized' : '200 OK';
      line.say('server', 400, `HTTP/1.1 ${answer}\r\n`);
      line.close('server');
    }
  });
  expect(called).toEqual([]);
});

test('who tries one community of SNMP after the other guesses, and who looks after devices does not', async () => {
  const asked = (communities: number) =>
    incidentsOf((scene) => {
      const ends = { from: scene.inside(30), to: scene.inside(20), fromPort: 40_000, toPort: 161 };
      for (let i = 0; i < 90; i += 1) {
        const text = `0\x26\x02\x01\x01\x04\x04c${100 + (i % communities)}\xa0\x19${'\0'.repeat(25)}`;
        const timeUs = scene.beganUs + i * 300_000;
        scene.packets.push({ ...ends, timeUs, protocol: UDP, payload: text.length, text });
      }
    });
  expect(await asked(90)).toMatchObject([{ threat: 'brute_force', action: 'rate_limit' }]);
  expect(await asked(2)).toEqual([]);
});

/**
 * One SSH session a second. `keys` has the segment sizes of the server's key exchange, and `last` is the size of its reply to the
 * password.
 */
const sshSessions = (keys: readonly number[], last: number, offer?: string) => (scene: Scene) => {
  const ends = { client: scene.inside(30), server: scene.inside(20), port: 22 };
  for (let i = 0; i < 30; i += 1) {
    const line = talk(scene, { ...ends, atUs: scene.beganUs + i * 1e6 });
    line.open();
    line.say('client', 22, 'SSH-2.0-libssh');
    line.say('server', 41, 'SSH-2.0-OpenSSH');
    line.say('client', 900, offer);
    line.say('server', 1_056);
    line.say('client', 48);
    for (const bytes of keys) line.say('server', bytes);
    line.say('client', 16);
    for (const answer of [44, 52, last]) {
      line.say('client', 60);
      line.say('server', answer);
    }
    line.close('client');
  }
};

test.each([
  ['a key of RSA', [1_092]],
  ['a key of Ed25519, which is short', [208]],
  ['a proof that ends in a short second segment', [1_448 + 116]],
  ['a segment of its own for the change of keys', [1_076, 16]],
])('refusals of SSH are told from logins where the server has %s', async (_, keys) => {
  const [refusal, success] = [52, 28];
  expect(await incidentsOf(sshSessions(keys, refusal))).toMatchObject([{ threat: 'brute_force' }]);
  expect(await incidentsOf(sshSessions(keys, success))).toEqual([]);
});

test('guesses over SSH are reported although a segment looks like the request for a WebSocket', async () => {
  const sessions = sshSessions([1_092], 52, 'GET / HTTP/1.1\r\nUpgrade: websocket\r\n');
  expect(await incidentsOf(sessions)).toMatchObject([{ threat: 'brute_force' }]);
});

test('whoever asks an SSH server for its keys guesses nothing', async () => {
  const incidents = await incidentsOf((scene) => {
    const ends = { client: scene.outside(), server: scene.inside(20), port: 22 };
    // The sizes of ssh-keyscan 9.2, which asks for five kinds of keys at once. The server has one of them.
    for (let i = 0; i < 20; i += 1) {
      const line = talk(scene, { ...ends, atUs: scene.beganUs + i * 100_000 });
      line.open();
      line.say('server', 41, 'SSH-2.0-');
      line.say('client', 25, 'SSH-2.0-');
      for (const side of i % 2 === 0
        ? (['client', 'server'] as const)
        : (['server', 'client'] as const)) {
        line.say(side, 1_088);
      }
      if (i % 5 === 0) {
        line.say('client', 1_208);
        line.say('server', 1_248);
      }
      line.close('client');
    }
  });
  expect(incidents).toEqual([]);
});

/** Segments as they were recorded, of the client (c) and the server (s); the first one of each is its greeting. */
const recordedSessions = (segments: string) => (scene: Scene) => {
  const ends = { client: scene.outside(), server: scene.inside(20), port: 22 };
  for (let i = 0; i < 12; i += 1) {
    const line = talk(scene, { ...ends, atUs: scene.beganUs + i * 500_000 });
    line.open();
    for (const [k, word] of segments.split(' ').entries()) {
      line.say(
        word[0] === 'c' ? 'client' : 'server',
        Number(word.slice(1)),
        k < 2 ? 'SSH-2.0-' : undefined,
      );
    }
    line.close('client');
  }
};

test.each([
  [
    'Dropbear',
    'c41 s538 c1320 c48 s428 c16 c44 s44 c60 s52 c140',
    's52',
    's100 c228 s36 c52 s44 c88 s88',
  ],
  [
    'TinySSH',
    'c41 s37 s264 c1320 c48 s216 c16 c44 s52 c60 s52 c140 s116 c228',
    's52',
    's36 c52 s60 c88 s164',
  ],
  ['AsyncSSH', 's25 c25 c1168 s1424 c48 s192 s16 s896 c16 c64 s48 s64 c240 s48', 's64', 's48'],
  ['OpenSSH with a banner', 'c25 s41 s1088 c1168 c48 s544 c16 c64 s64 c240', 's176', 's128 s288'],
  ['OpenSSH to a client that asks ahead', 'c738 s41 s1088 c48 s524 c128 s44 s76 c92', 's76', 's28'],
  [
    'OpenSSH with a banner to such a client',
    'c738 s41 s1088 c48 s524 c128 s44 s136 c92',
    's76',
    's28',
  ],
])('refusals of %s are told from its logins', async (_, beginning, refusal, success) => {
  expect(await incidentsOf(recordedSessions(`${beginning} ${refusal}`))).toMatchObject([
    { threat: 'brute_force' },
  ]);
  expect(await incidentsOf(recordedSessions(`${beginning} ${success}`))).toEqual([]);
});

test('a stranger who tries three a minute is found, although the rules are only half sure', async () => {
  const incidents = await incidentsOf((scene) => {
    const client = scene.outside();
    for (let i = 0; i < 180; i += 1) guess(scene, scene.beganUs + i * 20e6, client);
  });
  expect(new Set(incidents.map(({ threat }) => threat))).toEqual(new Set(['brute_force']));
});
