/** The message framing of remote-access tools, and the check-ins of bots, in raw payloads and in HTTP requests. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { putClues } from '#actors/telemetry/capture/clues.ts';
import { datagramDoubtsAt } from '#actors/telemetry/capture/datagram-words.ts';
import { speechAt } from '#actors/telemetry/capture/speech.ts';
import { isStockFrame } from '#actors/telemetry/capture/stock-framing.ts';
import { CLUE } from '#proto/clues.ts';
import { DOUBT } from '#proto/doubts.ts';
import { PACKET, recordsOf } from '#proto/flow-batch.ts';

const SEED = 20_261_221;

const viewOf = (text: string): DataView => {
  const bytes = Uint8Array.from(Buffer.from(text, 'latin1'));
  return new DataView(bytes.buffer);
};
const told = (text: string): Record<'clues' | 'doubts', number> => {
  const view = viewOf(text);
  const record = recordsOf(new Uint8Array(PACKET.size));
  putClues(view, 0, view.byteLength, speechAt(view, 0, view.byteLength), record, 0);
  return { clues: PACKET.get.clues(record, 0), doubts: PACKET.get.doubts(record, 0) };
};

const BYTES = '\x8a\xf1\x03\x90\xee\x12\xcb\x80\xff\x9d\x01\xa7\xb3\x11\xf0\xde';
const number = (value: number): string => {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64LE(BigInt(value));
  return bytes.toString('latin1');
};

test.each([
  ['digits, a zero, and as many bytes', `16\0${BYTES}`, true],
  ['... and more than that', `16\0${BYTES}!`, false],
  ['... of which there are hardly any', '2\0ab', false],
  [
    'a length, a random number and their sum',
    `${number(16)}${number(7_001)}${number(7_017)}`,
    true,
  ],
  ['... that is another one', `${number(16)}${number(7_001)}${number(7_018)}`, false],
  ['letters, two lengths and what was packed', 'Gh0st\x20\0\0\0\x40\0\0\0\x78\x9c', true],
  ['... behind a name of another length', `HTTPS123\x24\0\0\0\x40\0\0\0\x78\x9c${BYTES}zz`, true],
  ['... where the length is another one', `HTTPS123\x25\0\0\0\x40\0\0\0\x78\x9c${BYTES}zz`, false],
  ['a number of its own and a length', `\x24\x04\xff\0\x10\0\0\0${BYTES}`, true],
  ['... that does not fit', `\x24\x04\xff\0\x11\0\0\0${BYTES}`, false],
])('messages are known by numbers that fit each other: %s', (_, text, isKnown) => {
  expect((told(text).doubts & DOUBT.stockName) !== 0).toBe(isKnown);
});

test('random bytes have none of these forms', () => {
  fc.assert(
    fc.property(fc.uint8Array({ minLength: 8, maxLength: 80 }), (bytes) => {
      expect(isStockFrame(new DataView(bytes.slice().buffer), 0, bytes.length)).toBe(false);
    }),
    { seed: SEED },
  );
});

test.each([
  [
    'fields behind a length',
    '\x5e\0\0\0id=7&os=7 SP1&priv=User&cred=PC-7&pcname=PC-7&avname=&',
    true,
  ],
  [
    'an object behind a header',
    '\0\0\0\0\0\0\0\x01\0\0\0\x40o{"os":"linux","privilege_key":"7"}',
    true,
  ],
  ['a program that says where it runs', '\0\0\0\x40{"os":"linux","version":"7.1"}', false],
  ['somebody who asks for a right', '{"admin":1,"isAdmin":true,"id":7}', false],
])('a bot says which system it has, and what it may do there: %s', (_, text, isTold) => {
  expect((told(text).clues & CLUE.tells) !== 0).toBe(isTold);
});

const BROWSER = 'Mozilla/5.0 (Windows NT 6.1) Safari/537.36';
const asked = (agent: string, rest = '\r\n'): string =>
  `GET /a.html HTTP/1.1\r\nUser-Agent: ${agent}\r\nAccept-Language: uk\r\nHost: a.example\r\n${rest}`;
const brought = (body: string, headers = ''): string =>
  `POST /a.php HTTP/1.1\r\nHost: a.example\r\nUser-Agent: ${BROWSER}\r\nAccept-Language: en\r\n${headers}\r\n${body}`;

test('a machine and its disk stand behind the name of a browser', () => {
  expect(told(asked(`${BROWSER}::PC-07_0A1B2C3D::/.beagle/.`)).clues & CLUE.tells).not.toBe(0);
  expect(told(asked(`${BROWSER} Edg/96.0`)).clues & CLUE.tells).toBe(0);
});

test('what is brought to a web server is coded in more ways than one', () => {
  const isCoded = (text: string): boolean => (told(text).doubts & DOUBT.sealed) !== 0;
  expect(isCoded(brought(`data=${'4F00A9'.repeat(60)}`))).toBe(true);
  expect(isCoded(brought(`hash=${'4f00a9'.repeat(10)}&name=anna`))).toBe(false);
  // The cookie of a script is longer than the packet.
  const cookie = `Cookie: id=${'Zm9vYmFyMQ'.repeat(130)}`;
  expect(isCoded(asked('Mozilla/5.0 (Windows NT) WindowsPowerShell/5.1', cookie))).toBe(true);
  expect(isCoded(asked(BROWSER, cookie))).toBe(false);
});

test('a message to a web server has the word by which a program knows its own', () => {
  const isStock = (body: string): boolean => (told(brought(body)).doubts & DOUBT.stockName) !== 0;
  expect(isStock(`\0\0\0\x20\xde\xad\xbe\xef${BYTES}`)).toBe(true);
  expect(isStock(`\0\0\0\x20${BYTES}\xde\xad\xbe\xef`)).toBe(false);
});

test('a form of several parts brings an archive, whatever has packed it', () => {
  const part = (file: string): string =>
    brought(`--b\r\nContent-Disposition: form-data; name="f"\r\n\r\n${file}`);
  expect(told(part(`Rar!\x1a\x07\0${BYTES}`)).doubts & DOUBT.archive).not.toBe(0);
  expect(told(part(`%PDF-1.7 ${BYTES}`)).doubts & DOUBT.archive).toBe(0);
});

test('a server of files asks who wants them, or stores one without a question', () => {
  expect(told('@RSYNCD: AUTHREQD 7xK2\n').doubts).toBe(DOUBT.stated);
  expect(told('@RSYNCD: OK\n').doubts).toBe(0);
  const datagram = (text: string): number => datagramDoubtsAt(viewOf(text), 0, text.length, 69);
  expect(datagram('\0\x02edge1.cfg\0octet\0')).toBe(DOUBT.delivers);
  expect(datagram('\0\x01phone.cfg\0octet\0')).toBe(0);
});

test('a program that draws on the screen of another machine shows the key of its user', () => {
  const cookie = `MIT-MAGIC-COOKIE-1\0\0${'\x8a\xf1\x03\x90'.repeat(4)}`;
  expect(told(`l\0\x0b\0\0\0\x12\0\x10\0\0\0${cookie}`).doubts).toBe(DOUBT.stated);
  expect(told(`B\0\0\x0b\0\0\0\x12\0\x10\0\0${cookie}`).doubts).toBe(DOUBT.stated);
  // Without a cookie this may be a reverse xterm: an attacker opens an X server to all, to get shells from compromised hosts.
  expect(told('l\0\x0b\0\0\0\0\0\0\0\0\0').doubts).toBe(0);
  expect(told(`l\0\x0c\0\0\0\x12\0\x10\0\0\0${cookie}`).doubts).toBe(0);
});

test('HTTP/2 without TLS, as gRPC uses it, is a known protocol', () => {
  expect(told('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n').clues).toBe(CLUE.hello);
});
