/**
 * A mail server that stores hashed passwords may still offer CRAM-MD5, which cannot work with them. Its clients are then refused once
 * in every session, and fall back to a plain login. The messages are Dovecot's; traffic and labels are generated.
 */
import { describe, expect, test } from 'vitest';
import { mirrored } from '#test/lab/mirror-port.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

type Protocol = {
  readonly port: number;
  readonly asks: string;
  readonly refusal: string;
  /** A plain login, up to the server's verdict. */
  readonly plain: readonly string[];
  readonly welcome: string;
};

const CAPABILITIES = `CAPABILITY IMAP4rev1${' THREAD=REFERENCES'.repeat(20)}`;
const imap = (welcome: string): Protocol => ({
  ...{ port: 143, asks: 'A1 AUTHENTICATE CRAM-MD5', plain: ['A2 LOGIN "anna" "right-horse"'] },
  ...{ refusal: 'A1 NO [AUTHENTICATIONFAILED] Authentication failed.', welcome },
});

const PROTOCOLS: Readonly<Record<string, Protocol>> = {
  SMTP: {
    ...{ port: 587, asks: 'AUTH CRAM-MD5', plain: [`AUTH PLAIN ${btoa('\0anna\0right-horse')}`] },
    ...{ refusal: '535 5.7.8 Authentication failed.', welcome: '235 2.7.0 Logged in.' },
  },
  POP3: {
    ...{ port: 110, asks: 'AUTH CRAM-MD5', plain: ['USER anna', '+OK', 'PASS right-horse'] },
    ...{ refusal: '-ERR [AUTH] Authentication failed.', welcome: '+OK Logged in.' },
  },
  IMAP: imap(`A2 OK [${CAPABILITIES}] Logged in`),
  'IMAP with its capabilities first': imap(`* ${CAPABILITIES}\r\nA2 OK LOGIN completed`),
};

/** Forty sessions of an external client, two a second. The messages of the client have an even index. */
const threatsOf = async (
  { port, asks }: Protocol,
  rest: readonly string[],
  isOneWay = false,
): Promise<string[]> => {
  const make = (scene: Scene): void => {
    const ends = { client: scene.outside(), server: scene.inside(20), port };
    for (let i = 0; i < 40; i += 1) {
      const line = talk(scene, { ...ends, atUs: scene.beganUs + i * 500_000 });
      const response = btoa(`anna ${`${i}`.padStart(32, 'e')}`);
      line.open();
      for (const [k, text] of [asks, `+ ${btoa(`<${i}@mail>`)}`, response, ...rest].entries())
        line.say(k % 2 === 0 ? 'client' : 'server', text.length + 2, `${text}\r\n`);
      line.close('client');
    }
  };
  const whole = { ...scenarioNamed('coffee-break'), make };
  const scenario = isOneWay ? mirrored(whole, 'in') : whole;
  const { incidents } = await judgeVariant(scenario, 'development', 1, false);
  return incidents.map(({ threat }) => threat);
};

describe.each(Object.entries(PROTOCOLS))('%s', (_, protocol) => {
  const { refusal, plain, welcome } = protocol;

  test('a client that gets in by a plain login guesses nothing', async () => {
    expect(await threatsOf(protocol, [refusal, ...plain, welcome])).toEqual([]);
  });

  test('one that is only ever refused does', async () => {
    expect(await threatsOf(protocol, [refusal])).toEqual(['brute_force']);
  });

  test('changing responses to a challenge are no guesses if the verdicts are not seen', async () => {
    expect(await threatsOf(protocol, [welcome], true)).toEqual([]);
  });
});

test('the success of another command cancels no refusal, whatever its tag', async () => {
  const { IMAP, POP3 } = PROTOCOLS;
  const afterImap = [IMAP!.refusal, 'LOGIN NOOP', 'LOGIN OK NOOP completed.'];
  const afterPop = [POP3!.refusal, 'USER anna', '+OK Password required for anna'];
  expect(await threatsOf(IMAP!, afterImap)).toEqual(['brute_force']);
  expect(await threatsOf(POP3!, afterPop)).toEqual(['brute_force']);
});
