/** Web logins by NTLM, Kerberos and Digest, which differ each time even with the same password. Traffic and labels are generated. */
import { expect, test } from 'vitest';
import { incidentsOf } from '#test/kit/traffic/staged.ts';
import type { Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';

type Exchange = readonly [authorization: string, status: number, delayUs?: number];

const ntlm = (type: number): string =>
  `NTLMSSP\0${String.fromCharCode(type)}\0\0\0${'x'.repeat(40)}`;
const SCHEMES = [
  ['NTLM', `NTLM ${btoa(ntlm(1))}`, `NTLM ${btoa(ntlm(3))}`],
  ['bare Negotiate', `Negotiate ${btoa(ntlm(1))}`, `Negotiate ${btoa(ntlm(3))}`],
  [
    'SPNEGO',
    `Negotiate ${btoa(`\x60\x48${'h'.repeat(32)}${ntlm(1)}`)}`,
    `Negotiate ${btoa(`\xa1\x82${'h'.repeat(19)}${ntlm(3)}`)}`,
  ],
  ['Digest', '', 'Digest username="ann", response="0123"'],
] as const;

/** Forty connections, five a second. */
const incidentsAfter = (exchangesOf: (k: number) => readonly Exchange[], isStranger = false) =>
  incidentsOf((scene: Scene) => {
    const ends = {
      client: isStranger ? scene.outside() : scene.inside(3),
      server: scene.inside(9),
    };
    for (let k = 0; k < 40; k += 1) {
      const line = talk(scene, { ...ends, port: 80, atUs: scene.beganUs + k * 200_000 });
      line.open();
      for (const [authorization, status, delayUs = 0] of exchangesOf(k)) {
        const request = `GET /report HTTP/1.1\r\n${authorization && `Authorization: ${authorization}\r\n`}\r\n`;
        line.say('client', request.length, request);
        line.wait(delayUs);
        line.say('server', 200, `HTTP/1.1 ${status} -\r\n\r\n`);
      }
      line.close('client');
    }
  });

test.each(SCHEMES)(
  '%s: the right password at a slow server is no guess',
  async (_, first, login) => {
    expect(
      await incidentsAfter(() => [
        [first, 401],
        [login, 200, 6e6],
      ]),
    ).toEqual([]);
  },
);

test('nor is a Kerberos ticket that the server refuses', async () => {
  const ticket = `Negotiate ${btoa(`\x60\x82\x02\x00${'t'.repeat(100)}`)}`;
  expect(await incidentsAfter(() => [[ticket, 401]])).toEqual([]);
});

/** All logins are refused but the first, which gets `status`. */
const after =
  (status: number, first: string, login: string) =>
  (k: number): Exchange[] => [
    [first, 401],
    [login, k === 0 ? status : 401],
  ];

test.each(SCHEMES)('%s: a guesser is dropped', async (_, first, login) => {
  expect(await incidentsAfter(after(401, first, login))).toMatchObject([{ action: 'drop' }]);
});

test.each(SCHEMES)('%s: an internal client that has logged in is not', async (_, first, login) => {
  expect(await incidentsAfter(after(200, first, login))).toMatchObject([
    { action: 'rate_limit', confidence: 0.75 },
  ]);
});

test('a request that the server throttles is no login', async () => {
  const [, first, login] = SCHEMES[0];
  expect(await incidentsAfter(after(429, first, login))).toMatchObject([{ action: 'drop' }]);
});

test('a failure of the server is no login, and a stranger may have fetched a public page', async () => {
  const [, first, login] = SCHEMES[0];
  expect(await incidentsAfter(after(503, first, login))).toMatchObject([{ action: 'drop' }]);
  expect(await incidentsAfter(after(200, first, login), true)).toMatchObject([{ action: 'drop' }]);
});
