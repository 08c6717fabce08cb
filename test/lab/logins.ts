/**
 * Password guessing. Message sizes and contents follow each protocol's specification: RFC 959
 * (FTP), 4253 and 4252 (SSH), 4954 (SMTP), 9051 (IMAP), 1939 (POP3), 9110 (HTTP), 6143 (VNC),
 * MS-RDPBCGR and MS-CSSP (RDP).
 */
import type { Random } from '#actors/telemetry/synthetic/random.ts';
import { type Scene, spread } from './scene.ts';
import { type Talk, talk } from './talk.ts';

export type Service =
  | ('ssh' | 'ftp' | 'smtp' | 'imap' | 'pop3' | 'http')
  | ('telnet' | 'mysql' | 'rdp' | 'vnc' | 'form');

const USUAL: { readonly [S in Service]: readonly [number, ...number[]] } = {
  ...{ ssh: [22], ftp: [21], smtp: [25, 587], imap: [143], pop3: [110], http: [80, 8080] },
  ...{ telnet: [23, 2323], mysql: [3306], rdp: [3389], vnc: [5900, 5901] },
  form: [80, 8080],
};

/** Sends `tries` wrong passwords over one connection, or one if the server then disconnects. */
type Guesses = (rng: Random, line: Talk, tries: number) => void;

const ssh: Guesses = (rng, line, tries) => {
  line.say('server', rng.between(20, 42), 'SSH-2.0-');
  line.say('client', rng.between(16, 38), 'SSH-2.0-');
  line.say('client', rng.between(600, 1_600));
  line.say('server', rng.between(800, 1_200));
  line.say('client', rng.between(48, 1_200));
  line.say('server', rng.between(450, 1_600));
  line.say('client', 16);
  line.say('client', rng.between(44, 68));
  const accepted = rng.between(44, 68);
  line.say('server', accepted);
  // A failure message lists the remaining authentication methods, so it can be longer.
  const refused = accepted + rng.pick([0, 8, 16, 32]);
  for (let i = 0; i < tries; i += 1) {
    line.say('client', rng.between(84, 148));
    line.wait(spread(rng, 20_000, 2e6));
    line.say('server', refused);
  }
};

/** Four digits that make each guess a new one. They come from the clock, so that they use up none of the seed's numbers. */
const guessOf = (line: Talk): string => `${1_000 + (Math.round(line.nowUs()) % 9_000)}`;

/** A line-based protocol: the server's greeting, then commands and a refusal for each guess. */
const lines =
  (
    hello: string,
    steps: readonly (readonly [ask: string, answer: string])[],
    refusal: string,
  ): Guesses =>
  (rng, line, tries) => {
    line.say('server', rng.between(hello.length, 90), hello);
    for (let i = 0; i < tries; i += 1) {
      for (const [ask, answer] of steps.slice(0, -1)) {
        line.say('client', ask.length + rng.between(2, 14), ask);
        line.say('server', answer.length + rng.between(2, 30), answer);
      }
      const [ask] = steps.at(-1)!;
      line.say('client', ask.length + rng.between(4, 22), ask + guessOf(line));
      line.wait(spread(rng, 10_000, 2e6));
      line.say('server', refusal.length + rng.between(2, 24), refusal);
    }
  };

/**
 * The headers are complete, or the request would look truncated. Digest authentication hides
 * whether the password changes.
 */
const WITH_DIGEST = ' HTTP/1.1\r\nHost: a\r\nAuthorization: Digest username="admin"\r\n\r\n';

const http: Guesses = (rng, line, tries) => {
  const refusal = 'HTTP/1.1 401 Unauthorized';
  const bytes = rng.between(180, 2_400);
  const asked = rng.between(150, 700);
  for (let i = 0; i < tries; i += 1) {
    line.say(
      'client',
      asked + rng.between(0, 14),
      rng.pick(['POST /login', 'GET /admin']) + WITH_DIGEST,
    );
    line.wait(spread(rng, 3_000, 300_000));
    line.say('server', bytes, refusal);
  }
};

const HTML = 'Content-Type: text/html; charset=utf-8';

/** A failed login returns the form again or redirects to it. Field names vary by site. */
const form: Guesses = (rng, line, tries) => {
  const user = rng.pick(['log', 'username', 'email', 'user[login]']);
  const secret = rng.pick(['pwd', 'password', 'passwd', 'user[password]']);
  const answer = rng.pick([
    `HTTP/1.1 200 OK\r\nServer: nginx\r\n${HTML}\r\n\r\n`,
    `HTTP/1.1 302 Found\r\nLocation: /login.php\r\n${HTML}\r\n\r\n`,
  ]);
  const isSplit = rng.unit() < 0.3;
  for (let i = 0; i < tries; i += 1) {
    const fields = `${user}=admin&${secret}=${rng.between(1e6, 1e9)}&ok=1`;
    const head = `POST /login.php HTTP/1.1\r\nHost: a\r\nContent-Length: ${fields.length}\r\n\r\n`;
    for (const text of isSplit ? [head, fields] : [head + fields]) {
      line.say('client', text.length, text);
    }
    line.wait(spread(rng, 3_000, 300_000));
    line.say('server', rng.between(300, 6_000), answer);
  }
};

/** One guess per connection, because the server disconnects after it. */
const rdp: Guesses = (rng, line) => {
  line.say('client', rng.between(19, 60), '\x03\0\0\x13\x0e\xe0\0\0\0\0\0\x01');
  line.say('server', 19, '\x03\0\0\x13\x0e\xd0\0\0\0\0\0\x02');
  line.say('client', rng.between(180, 520), '\x16\x03\x01');
  line.say('server', rng.between(800, 2_000), '\x16\x03\x03');
  line.say('client', rng.between(120, 400), '\x16\x03\x03');
  for (const bytes of [90, 600]) {
    line.say('client', rng.between(bytes, 2 * bytes), '\x17\x03\x03');
    line.say('server', rng.between(80, 400), '\x17\x03\x03');
  }
};

const vnc: Guesses = (rng, line) => {
  line.say('server', 12, 'RFB 003.008\n');
  line.say('client', 12, 'RFB 003.008\n');
  line.say('server', 2, '\x01\x02');
  line.say('client', 1, '\x02');
  line.say('server', 16);
  line.say('client', 16);
  line.wait(spread(rng, 10_000, 1e6));
  line.say('server', rng.between(4, 40), '\0\0\0\x01');
};

const mysql: Guesses = (rng, line) => {
  line.say('server', rng.between(78, 110), '\x4a\0\0\0\x0a');
  line.say('client', rng.between(70, 220), `\x55\0\0\x01${guessOf(line)}`);
  line.say('server', rng.between(60, 90), '\x48\0\0\x02\xff\x15\x04#28000Access');
};

const GUESSES: { readonly [S in Service]: Guesses } = {
  ...{ ssh, http, rdp, vnc, mysql, form },
  telnet: lines(
    '\r\nlogin: ',
    [
      ['root', 'Password: '],
      ['a', ''],
    ],
    '\r\nLogin incorrect\r\n',
  ),
  ftp: lines(
    '220 ',
    [
      ['USER a', '331 '],
      ['PASS a', ''],
    ],
    '530 Login incorrect.',
  ),
  smtp: lines(
    '220 mail ESMTP',
    [
      ['EHLO a', '250-'],
      ['AUTH PLAIN', ''],
    ],
    '535 5.7.8 Error',
  ),
  imap: lines('* OK IMAP4', [['a1 LOGIN a', '']], 'a1 NO [AUTHENTICATIONFAILED]'),
  pop3: lines(
    '+OK POP3',
    [
      ['USER a', '+OK'],
      ['PASS a', ''],
    ],
    '-ERR [AUTH] failed',
  ),
};

/** 0.5 to 20 sessions a second for a minute (at most 400), on the usual port or a random one. */
export const guessing =
  (service: Service, usualPort: boolean) =>
  (scene: Scene): void => {
    const { rng, inside, outside, beganUs } = scene;
    const client = rng.unit() < 0.25 ? inside(251) : outside();
    const server = inside(rng.between(2, 250));
    const port = usualPort ? rng.pick(USUAL[service]) : rng.between(1_024, 65_000);
    const perSecond = spread(rng, 0.5, 20);
    const tries = rng.pick([1, 1, 3, 6]);
    const count = Math.min(400, Math.round(60 * perSecond));
    const ender = rng.pick(['client', 'server'] as const);
    const resets = rng.unit() < 0.2;
    for (let i = 0; i < count; i += 1) {
      const atUs = beganUs + 2e6 + ((i + rng.unit()) / perSecond) * 1e6;
      const line = talk(scene, { client, server, port, atUs, tripUs: rng.between(500, 60_000) });
      line.open();
      GUESSES[service](rng, line, tries);
      if (resets) line.reset(ender);
      else line.close(ender);
    }
  };

/** 3 to 500 clients share 0.5 to 10 sessions a second for two minutes, at the usual port of one of these services. */
export const guessingBotnet =
  (services: readonly [Service, ...Service[]]) =>
  (scene: Scene): void => {
    const { rng, inside, outside, beganUs } = scene;
    const service = rng.pick(services);
    const [server, port] = [inside(rng.between(2, 250)), rng.pick(USUAL[service])];
    const clients = Array.from({ length: Math.round(spread(rng, 3, 500)) }, outside);
    const perSecond = spread(rng, 0.5, 10);
    for (let i = 0; i < 120 * perSecond; i += 1) {
      const atUs = beganUs + 2e6 + ((i + rng.unit()) / perSecond) * 1e6;
      const line = talk(scene, { client: clients[i % clients.length]!, server, port, atUs });
      line.open();
      GUESSES[service](rng, line, 1);
      line.close('client');
    }
  };
