/** Distributed attacks that are a small part of a server's traffic, and the ordinary failures that look like them. */
import { expect, test } from 'vitest';
import { incidentsOf } from '#test/kit/traffic/staged.ts';
import { visitors } from '#test/lab/busy-server.ts';
import type { Address } from '#test/lab/packet.ts';
import { address, type Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';

type Logins = {
  readonly perSecond: number;
  readonly fromS?: number;
  readonly fails?: true;
  /** By default, each login comes from a new external address. */
  readonly client?: (scene: Scene, k: number) => Address;
};

const UNTIL_S = 190;
const USERS = { perSecond: 3 };
const BOTS = { perSecond: 1, fromS: 130, fails: true } as const;

const logIn = (scene: Scene, { perSecond, fromS = 0, fails, client }: Logins): void => {
  for (let k = 0; fromS + k / perSecond < UNTIL_S; k += 1) {
    const atUs = scene.beganUs + (fromS + k / perSecond) * 1e6;
    const from = client?.(scene, k) ?? scene.outside();
    const line = talk(scene, { client: from, server: scene.inside(3), port: 143, atUs });
    line.open();
    line.say('server', 40, '* OK IMAP4');
    line.say('client', 40, `a1 LOGIN user${k} secret${k}\r\n`);
    line.say('server', 40, fails ? 'a1 NO [AUTHENTICATIONFAILED]' : 'a1 OK Logged in');
    line.close('client');
  }
};

/** The incidents at a mail server, as their threat and whether they name a source. */
const reported = async (...groups: Logins[]) => {
  const incidents = await incidentsOf((scene) => {
    for (const group of groups) logIn(scene, group);
  });
  return incidents.map(({ threat, source }) => `${threat} of ${source === '' ? 'many' : 'one'}`);
};

test('bots that each guess once are found among three times as many users', async () => {
  expect(await reported(USERS, BOTS)).toEqual(['brute_force of many']);
});

test('as many failed logins are not reported where the server always had them', async () => {
  expect(await reported(USERS, { ...BOTS, fromS: 0 })).toEqual([]);
});

test('a crowd may mistype as often as the users before it', async () => {
  const typos = { perSecond: 0.1, fails: true } as const;
  expect(await reported({ perSecond: 1 }, typos, { perSecond: 10, fromS: 130 }, BOTS)).toEqual([]);
});

test('one fast guesser is named, and is not also taken for a botnet', async () => {
  const client = () => address('203.0.113.9');
  expect(await reported(USERS, { ...BOTS, perSecond: 2, client })).toEqual(['brute_force of one']);
});

test('internal hosts whose password was changed are no botnet', async () => {
  const client = (scene: Scene, k: number) => scene.inside(20 + (k % 15));
  expect(await reported(USERS, { ...BOTS, client })).toEqual([]);
});

test('nor are the users of an internal server who each mistype once', async () => {
  const client = (scene: Scene, k: number) => scene.inside(10 + (k % 240));
  expect(await reported({ ...USERS, client }, { ...BOTS, client })).toEqual([]);
});

test('slow requests of many clients are found among visitors, none of whom is named', async () => {
  const incidents = await incidentsOf((scene) => {
    const site = { server: scene.inside(3), port: 80 };
    visitors(scene, site, 20, scene.beganUs, scene.beganUs + 85e6);
    for (let k = 0; k < 150; k += 1) {
      const atUs = scene.beganUs + 65e6 + k * 20_000;
      const line = talk(scene, { ...site, client: scene.outside(), atUs });
      line.open();
      for (const text of ['GET / HTTP/1.1\r\n', 'X-a: 1\r\n', 'X-b: 2\r\n']) {
        line.say('client', text.length, text);
        line.wait(5e6);
      }
    }
  });
  expect(incidents).toMatchObject([{ threat: 'ddos', source: '', action: 'rate_limit' }]);
});
