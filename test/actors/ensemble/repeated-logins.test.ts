/** A guesser has to change what it sends, and a program with an outdated password does not. Traffic and labels are generated. */
import { expect, test } from 'vitest';
import { incidentsOf, threatsOf } from '#test/kit/traffic/staged.ts';
import type { Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';

/** The messages of one refused login. The client has those with an even index. */
type Login = (user: string, password: string, serial?: number) => readonly string[];

const sized = (text: string): string => String.fromCharCode(text.length) + text;
const base64 = (text: string): string => `${btoa(text)}\r\n`;
const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;

const ftp: Login = (user, password) => [
  ...[`USER ${user}\r\n`, '331 Please specify the password.\r\n'],
  ...[`PASS ${password}\r\n`, '530 Login incorrect.\r\n'],
];
const redis: Login = (user, password) => [
  `*3\r\n${bulk('AUTH')}${bulk(user)}${bulk(password)}`,
  '-WRONGPASS invalid username-password pair\r\n',
];
const ldap: Login = (user, password, serial = 1) => [
  `\x30${sized(`\x02\x01${String.fromCharCode(serial)}\x60${sized(`\x02\x01\x03\x04${sized(`cn=${user}`)}\x80${sized(password)}`)}`)}`,
  '\x30\x0c\x02\x01\x01\x61\x07\x0a\x01\x31\x04\x00\x04\x00',
];
const mqtt: Login = (user, password, serial = 0) => [
  `\x10${sized(`\0\x04MQTT\x04\xc2\0\x3c\0${sized(`dev${serial}`)}\0${sized(user)}\0${sized(password)}`)}`,
  '\x20\x02\x00\x05',
];
const pop3: Login = (user, password) => [
  ...['CAPA\r\n', '+OK\r\nUSER\r\n.\r\n', `user ${user}\r\n`, '+OK\r\n'],
  ...[`pass ${password}\r\n`, '-ERR [AUTH] Authentication failed.\r\n'],
];
const smtp: Login = (user, password) => [
  ...['EHLO desk\r\n', '250 AUTH LOGIN\r\n', 'AUTH LOGIN\r\n', '334 VXNlcm5hbWU6\r\n'],
  ...[base64(user), '334 UGFzc3dvcmQ6\r\n', base64(password), '535 5.7.8 Error\r\n'],
];

type Tries = {
  readonly port: number;
  readonly messages: (i: number) => readonly string[];
  readonly isStranger?: boolean;
  readonly server?: (i: number) => number;
  /** The zeros that follow each of the messages of the client. */
  readonly padding?: number;
};

/** Sixty refused logins, three a second, each in a connection of its own. */
const tried =
  ({ port, messages, isStranger, server = () => 20, padding = 0 }: Tries) =>
  (scene: Scene): void => {
    const client = isStranger ? scene.outside() : scene.inside(30);
    for (let i = 0; i < 60; i += 1) {
      const atUs = scene.beganUs + i * 333_000;
      const line = talk(scene, { client, server: scene.inside(server(i)), port, atUs });
      line.open();
      for (const [k, text] of messages(i).entries()) {
        if (k % 2 === 0) line.say('client', text.length + padding, text);
        else line.say('server', text.length, text);
      }
      line.close('client');
    }
  };

const threatsAfter = (tries: Tries) => threatsOf(tried(tries));
const actionsAgainstStranger = async (tries: Tries): Promise<string[]> =>
  (await incidentsOf(tried({ ...tries, isStranger: true }))).map(({ action }) => action);

const SERVICES = [
  ['FTP', 21, ftp],
  ['Redis', 6379, redis],
  ['LDAP', 389, ldap],
  ['MQTT', 1883, mqtt],
  ['POP3', 110, pop3],
  ['SMTP', 587, smtp],
] as const;

test.each(SERVICES)('%s: an internal client that repeats one login is left alone', async (...s) => {
  const [, port, login] = s;
  expect(await threatsAfter({ port, messages: () => login('backup', 'Winter2026') })).toEqual([]);
});

test.each(SERVICES)('%s: changing passwords are guesses', async (_, port, login) => {
  const messages = (i: number) => login('backup', `Winter${2000 + i}`);
  expect(await threatsAfter({ port, messages })).toEqual(['brute_force']);
});

test.each(SERVICES)('%s: so is one password for changing users', async (_, port, login) => {
  const messages = (i: number) => login(`clerk${100 + i}`, 'Winter2026');
  expect(await threatsAfter({ port, messages })).toEqual(['brute_force']);
});

test.each([
  ['an LDAP message number', 389, ldap],
  ['an MQTT client identifier', 1883, mqtt],
])('%s that changes makes no new login', async (_, port, login) => {
  const messages = (i: number) => login('backup', 'Winter2026', 1 + i);
  expect(await threatsAfter({ port, messages })).toEqual([]);
  expect(await actionsAgainstStranger({ port, messages })).toEqual(['rate_limit']);
  const guesses = (i: number) => login('backup', `Winter${2000 + i}`, 1 + i);
  expect(await actionsAgainstStranger({ port, messages: guesses })).toEqual(['drop']);
});

test.each([
  [143, 'a1 LOGIN', 'a1 NO [UNAVAILABLE] Temporary authentication failure.'],
  [110, 'PASS', '-ERR [SYS/TEMP] Temporary authentication failure.'],
  [110, 'PASS', '-ERR [IN-USE] Mailbox is locked.'],
  [587, 'AUTH PLAIN', '454 4.7.0 Temporary authentication failure.'],
])(
  'the users of a mail server in trouble are not guessing: %d %s %s',
  async (port, command, answer) => {
    const messages = (i: number) => [`${command} secret${i}\r\n`, `${answer}\r\n`];
    expect(await threatsAfter({ port, messages })).toEqual([]);
  },
);

const same = { port: 6379, messages: () => redis('backup', 'Winter2026') };

test('one login that is tried at one server after the other is guessing', async () => {
  expect(await threatsAfter({ ...same, server: (i) => 40 + i })).toContain('brute_force');
});

test('a mail client whose password is outdated at many servers is left alone', async () => {
  const messages = () => pop3('backup', 'Winter2026');
  expect(await threatsAfter({ port: 110, messages, server: (i) => 40 + i })).toEqual([]);
});

test.each([
  ['repeats one login is only rate-limited', () => 0, 'rate_limit'],
  ['tries each password twice is dropped', (i: number) => i >> 1, 'drop'],
  ['repeats one login after four others is dropped', (i: number) => (i % 5 === 4 ? 0 : i), 'drop'],
])('a stranger who %s', async (_, numberOf, action) => {
  const messages = (i: number) => ftp('backup', `Winter${numberOf(i)}`);
  expect(await actionsAgainstStranger({ port: 21, messages })).toEqual([action]);
});

test('a message that is too long to be compared may hide a new password', async () => {
  expect(await threatsAfter({ ...same, padding: 300 })).toEqual(['brute_force']);
});

test('a guess cannot hide before a message that is always the same', async () => {
  const messages = (i: number) => [`LOGON guess${i}\r\n`, '+OK\r\n', ...redis('a', 'b')];
  expect(await threatsAfter({ port: 6379, messages })).toEqual(['brute_force']);
});

test('logins that are repeated within one connection are compared one by one', async () => {
  const inOne = (passwordOf: (i: number) => string) =>
    threatsOf((scene) => {
      const ends = { client: scene.inside(30), server: scene.inside(20), port: 6379 };
      const line = talk(scene, { ...ends, atUs: scene.beganUs });
      line.open();
      for (let i = 0; i < 60; i += 1) {
        const [ask = '', answer = ''] = redis('backup', passwordOf(i));
        line.say('client', ask.length, ask);
        line.say('server', answer.length, answer);
        line.wait(333_000);
      }
    });
  expect(await inOne(() => 'Winter2026')).toEqual([]);
  expect(await inOne((i) => `Winter${i}`)).toEqual(['brute_force']);
});

/** The last message of an NTLM login (MS-NLMP, 2.2.1.3), whose responses have `bytes` each, and its refusal. */
const smb = (version: 1 | 2, bytes: number, i: number): readonly string[] => {
  const header = (status: string): string =>
    version === 1
      ? `\0\0\0\x60\xffSMB\x73${status}`.padEnd(64, '\0')
      : `\0\0\0\x60\xfeSMB\x40\0\0\0${status}\x01`.padEnd(92, '\0');
  const response = String.fromCharCode(bytes).padEnd(8, '\0');
  const session = `session${i}`;
  return [
    `${header('\0\0\0\0')}NTLMSSP\0\x03\0\0\0${response}${response}${session}`,
    header('\x6d\0\0\xc0'),
  ];
};

test.each([1, 2] as const)('a login to SMB %d without a password is no guess', async (version) => {
  const empty = { port: 445, messages: (i: number) => smb(version, 0, i) };
  expect(await threatsAfter({ ...empty, server: (i) => 40 + (i % 3) })).toEqual([]);
  expect(await actionsAgainstStranger(empty)).toEqual(['rate_limit']);
  const messages = (i: number) => smb(version, 24, i);
  expect(await threatsAfter({ port: 445, messages })).toEqual(['brute_force']);
});
