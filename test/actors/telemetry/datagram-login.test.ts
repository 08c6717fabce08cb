/** Failed logins over UDP: SIP, Kerberos and IPMI. */
import { expect, test } from 'vitest';
import { datagramLoginAt } from '#actors/telemetry/capture/datagram-login.ts';
import { speechAt } from '#actors/telemetry/capture/speech.ts';
import { SPEECH } from '#proto/flow-batch.ts';

const viewOf = (text: string): DataView => {
  const bytes = Uint8Array.from(Buffer.from(text, 'latin1'));
  return new DataView(bytes.buffer);
};
const loginOf = (text: string): number => datagramLoginAt(viewOf(text), 0, text.length);

const register = (response: string): string =>
  `REGISTER sip:a SIP/2.0\r\nAuthorization: Digest username="100", response="${response}"\r\n\r\n`;

test('a telephone tries a password where it answers a challenge', () => {
  const login = loginOf(register('0123456789abcdef'));
  expect(login).toBeGreaterThan(1);
  expect(loginOf(register('0123456789abcde0'))).not.toBe(login);
  expect(loginOf('REGISTER sip:a SIP/2.0\r\nCSeq: 1 REGISTER\r\n\r\n')).toBe(0);
  expect(loginOf('SIP/2.0 401 Unauthorized\r\n')).toBe(1);
  expect(loginOf('SIP/2.0 200 OK\r\n')).toBe(0);
  expect(loginOf('SIP/2.0 401 Unauthorized\r\nWWW-Authenticate: Digest stale=true\r\n')).toBe(0);
});

/** A KRB-ERROR with this code, as Windows sends it. */
const ticketError = (code: number): string => {
  const time = '\xa4\x11\x18\x0f20261221120000Z\xa5\x05\x02\x03\x01\x02\x03';
  const rest = `\xa6\x03\x02\x01${String.fromCharCode(code)}\xa9\x04\x1b\x02AD`;
  return `\x7e\x40\x30\x3e\xa0\x03\x02\x01\x05\xa1\x03\x02\x01\x1e${time}${rest}`;
};

test.each([
  ['a wrong password', 24, 1],
  ['no such name', 6, 1],
  ['a first question, which is always refused', 25, 0],
])('Kerberos answers to %s', (_, code, refuses) => {
  expect(loginOf(ticketError(code))).toBe(refuses);
  const overTcp = viewOf(`\0\0\0\x42${ticketError(code)}`);
  expect(speechAt(overTcp, 0, overTcp.byteLength) === SPEECH.refusal).toBe(refuses === 1);
});

test('a message that was cut refuses nobody', () => {
  const text = ticketError(24);
  for (let kept = 0; kept < 40; kept += 1) expect(datagramLoginAt(viewOf(text), 0, kept)).toBe(0);
});

test('the name of a community is the password of SNMP', () => {
  const ask = (community: string): number =>
    loginOf(`0\x26\x02\x01\x01\x04${String.fromCharCode(community.length)}${community}\xa0\x19`);
  expect(ask('public')).toBeGreaterThan(1);
  expect(ask('public')).not.toBe(ask('secret'));
});

/** A message of IPMI 2.0 whose payload is of this kind, with this status. */
const board = (kind: number, status: number, rest = ''): string => {
  const head = `\x06\0\xff\x07\x06${String.fromCharCode(kind)}${'\0'.repeat(8)}\x08\0`;
  return `${head}\x01${String.fromCharCode(status)}\0\0\xa4\x01\0\0${rest}`;
};

test('the board of a server says that a name or a password is wrong', () => {
  expect(loginOf(board(0x12, 0, 'ADMIN'))).toBeGreaterThan(1);
  expect(loginOf(board(0x14, 0, 'proof'))).not.toBe(loginOf(board(0x14, 0, 'other')));
  expect(loginOf(board(0x13, 0x0d))).toBe(1);
  expect(loginOf(board(0x15, 0x0f))).toBe(1);
  expect(loginOf(board(0x15, 0))).toBe(0);
  // Neither a refusal for too many sessions nor a message after the login counts as a failed login.
  expect(loginOf(board(0x13, 0x01))).toBe(0);
  expect(loginOf(board(0x00, 0x0f))).toBe(0);
});
