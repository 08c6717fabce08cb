/**
 * Tells attackers from legitimate clients that never pause, never disconnect, mistype passwords or never respond. It also covers a
 * scanner that retries.
 */
import { expect, test } from 'vitest';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { ask, talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const OFFICE = scenarioNamed('coffee-break');

const threatsOf = async (make: (scene: Scene) => void): Promise<readonly string[]> => {
  const { incidents } = await judgeVariant({ ...OFFICE, make }, 'test', 21, false);
  return incidents.map(({ threat }) => threat);
};

/** Forty clients over TLS, each of which asks four times a connection and then is silent for `pauseUs`. */
const visitors = (pauseUs: number) => (scene: Scene) => {
  const server = scene.inside(20);
  for (let i = 0; i < 40; i += 1) {
    const client = scene.outside();
    let atUs = scene.beganUs + i * 20_000;
    while (atUs < scene.beganUs + 20e6) {
      const line = talk(scene, { client, server, port: 443, atUs, tripUs: 20_000 });
      line.open();
      line.say('client', 517, '\x16\x03\x01\x02\0\x01');
      line.say('server', 2_800, '\x16\x03\x03\0\x5a\x02');
      for (let asked = 0; asked < 4; asked += 1) {
        line.wait(250_000);
        line.say('client', 320, '\x17\x03\x03\x01\x3b');
        line.say('server', 5_200, '\x17\x03\x03\x14\x50');
      }
      line.close('client');
      atUs = line.nowUs() + pauseUs;
    }
  }
};

test('programs that ask a server over TLS without a pause are its clients, as those who read are', async () => {
  expect(await threatsOf(visitors(100_000))).toEqual([]);
  expect(await threatsOf(visitors(4e6))).toEqual([]);
});

/** A client opens four connections a second, in which neither side sends any payload. */
const callers = (isClosed: boolean) => (scene: Scene) => {
  const ends = { client: scene.outside(), server: scene.inside(20), port: 79, tripUs: 9_000 };
  for (let i = 0; i < 240; i += 1) {
    const line = talk(scene, {
      ...ends,
      clientPort: 20_000 + i,
      atUs: scene.beganUs + i * 250_000,
    });
    line.open();
    if (isClosed) line.close('client');
  }
};

test('who keeps hundreds of connections open in silence takes the places of others', async () => {
  expect(await threatsOf(callers(false))).toEqual(['dos']);
  expect(await threatsOf(callers(true))).toEqual([]);
});

test('a scan of datagrams is one, though each port is asked three times', async () => {
  const threats = await threatsOf((scene) => {
    const ends = { client: scene.inside(30), server: scene.inside(20) };
    for (let port = 1; port <= 40; port += 1) {
      for (let again = 0; again < 3; again += 1) {
        const atUs = scene.beganUs + port * 1.2e6 + again * 4e5;
        ask(scene, { ...ends, port, clientPort: 40_000 + again, atUs }, 0, 0);
      }
    }
  });
  expect(threats).toEqual(['port_scan']);
});

/** A wiki checks each login against an LDAP server. `refused` binds fail, and then one succeeds if `isTakenAtLast`. */
const directory = (refused: number, isTakenAtLast: boolean) => (scene: Scene) => {
  const ends = { client: scene.inside(30), server: scene.inside(20), port: 389, tripUs: 400 };
  for (let i = 0; i < 60; i += 1) {
    const line = talk(scene, { ...ends, clientPort: 20_000 + i, atUs: scene.beganUs + i * 1e6 });
    const bind = (result: string): void => {
      line.say('client', 60, `0\x3a\x02\x01\x01\x60\x35cn=user${i}`);
      line.say('server', 14, `0\x0c\x02\x01\x01a\x07\n\x01${result}\x04\0\x04\0`);
    };
    line.open();
    for (let n = 0; n < refused; n += 1) bind('\x31');
    if (isTakenAtLast) bind('\0');
    line.close('client');
  }
};

test('who has mistyped a password and gets in after that guesses nothing', async () => {
  expect(await threatsOf(directory(1, true))).toEqual([]);
  expect(await threatsOf(directory(1, false))).toEqual(['brute_force']);
});

test('whoever leases addresses to hosts that never answer is no scanner', async () => {
  const lease = (clientPort: number, port: number) => (scene: Scene) => {
    for (let i = 0; i < 60; i += 1) {
      const ends = { client: scene.inside(1), server: scene.inside(20 + i), clientPort, port };
      ask(scene, { ...ends, atUs: scene.beganUs + i * 5e5 }, 300, 0);
    }
  };
  expect(await threatsOf(lease(67, 68))).toEqual([]);
  expect(await threatsOf(lease(4_000, 68))).toEqual(['port_scan']);
});
