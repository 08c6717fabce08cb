/** Responses whose text says that a login was denied, whatever surrounds that text. */
import { expect, test } from 'vitest';
import { isDenial } from '#actors/telemetry/capture/denial.ts';

const denies = (answer: string): boolean => {
  const bytes = Uint8Array.from(Buffer.from(answer, 'latin1'));
  return isDenial(new DataView(bytes.buffer), 0, bytes.length);
};

test.each([
  '\x05!trap\x2c=message=invalid user name or password (6)\0\x05!done\0',
  '\0\0\0\x09\0\0\0\x68Your user name and password are not defined. Ask your database administrator.',
  '\r\nError: Username or password error.\r\n\r\nUsername:',
  'Response: Error\r\nMessage: Authentication failed\r\n\r\n',
  '\x01L\0o\0g\0i\0n\0 \0f\0a\0i\0l\0e\0d\0.\0',
  '\x01Login incorrect.\n',
  '\0\x20\0\0\0\0\0\x0eAuthentication failure.',
])('refused: %j', (answer) => {
  expect(denies(answer)).toBe(true);
});

test.each([
  '331 Please specify the password.\r\n',
  'Username:',
  'There was 1 failed login attempt since the last successful login.\r\n',
  'All failed logins are logged and monitored.\r\nlogin: ',
  'Welcome, you are logged in.\r\n',
  '550 5.7.26 Message rejected: SPF and DKIM authentication failed\r\n',
  'VALUE text 0 28\r\nInvalid username or password\r\nEND\r\n',
  '\x32\x20\0\x04auth\0\x07{"event":"login failed"}',
  `\x30\x82\x01\0\x04auth{"event":"login failed","user":"${'u'.repeat(90)}"}`,
  '$23\r\nLogin failed, try again\r\n',
  'T\0\0\0\x1f\0\x01reason\0D\0\0\0\x1a\0\x01\0\0\0\x10invalid password',
  '\x01\0\0\x01\x01\x1c\0\0\x02\x03def\0\0\0\x06reason\x0d\0\0\x04\x0clogin failed',
  `2026-01-01 sshd: Failed password for root\n${'another line of the log\n'.repeat(20)}`,
])('nothing is refused: %j', (answer) => {
  expect(denies(answer)).toBe(false);
});
