/** Logins at cameras (RTSP), each of which begins with a refusal that only asks for a password. Traffic and labels are generated. */
import { expect, test } from 'vitest';
import { incidentsOf } from '#test/kit/traffic/staged.ts';
import type { Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';

type Exchange = readonly [request: string, status: string, delayUs?: number];

const [OK, REFUSED] = ['200 OK', '401 Unauthorized'];
const requestOf = (method: string, headers = ''): string =>
  `${method} rtsp://camera/live RTSP/1.0\r\nCSeq: 1\r\n${headers}\r\n`;
const OPTIONS: Exchange = [requestOf('OPTIONS'), OK];
const CHALLENGE: Exchange = [requestOf('DESCRIBE'), REFUSED];
const digest = (k: number): string =>
  requestOf('DESCRIBE', `Authorization: Digest username="admin", response="${1_000 + k}"\r\n`);

/** Forty connections of an internal host, `gapUs` apart. */
const sessions =
  (gapUs: number, cameras: number, exchangesOf: (k: number) => readonly Exchange[]) =>
  (scene: Scene): void => {
    for (let k = 0; k < 40; k += 1) {
      const ends = { client: scene.inside(3), server: scene.inside(10 + (k % cameras)), port: 554 };
      const line = talk(scene, { ...ends, atUs: scene.beganUs + k * gapUs });
      line.open();
      for (const [request, status, delayUs = 0] of exchangesOf(k)) {
        const response = `RTSP/1.0 ${status}\r\nCSeq: 1\r\n\r\n`;
        line.say('client', request.length, request);
        line.wait(delayUs);
        line.say('server', response.length, response);
      }
      line.close('client');
    }
  };

test.each<[string, (k: number) => readonly Exchange[]]>([
  ['a recorder whose cameras are slow to start', (k) => [CHALLENGE, [digest(k), OK, 3e6]]],
  ['a recorder that reconnects after each challenge', (k) => [k % 2 ? [digest(k), OK] : CHALLENGE]],
  ['a recorder with a wrong path', (k) => [CHALLENGE, [digest(k), '404 Not Found']]],
  ['a monitor without a password', () => [CHALLENGE]],
])('%s is no guesser', async (_, exchangesOf) => {
  expect(await incidentsOf(sessions(20_000, 40, exchangesOf))).toEqual([]);
});

test.each([
  ['with', [OPTIONS]],
  ['without', []],
])('refused Digest logins %s OPTIONS are reported, but may be a recorder', async (_, first) => {
  const scene = sessions(300_000, 1, (k) => [...first, CHALLENGE, [digest(k), REFUSED]]);
  expect(await incidentsOf(scene)).toMatchObject([{ threat: 'brute_force', action: 'rate_limit' }]);
});

test.each([
  ['FFmpeg', 'Authorization:'],
  ['hydra', 'Authorization: :'],
])('a guesser of Basic passwords is dropped: %s', async (_, header) => {
  const basic = (k: number): string =>
    requestOf('DESCRIBE', `${header} Basic ${btoa(`admin:guess${k}`)}\r\n`);
  const scene = sessions(300_000, 1, (k) => [OPTIONS, CHALLENGE, [basic(k), REFUSED]]);
  expect(await incidentsOf(scene)).toMatchObject([{ threat: 'brute_force', action: 'drop' }]);
});
