/** Suspicious signs in outbound traffic: clients that are not browsers, encoded data in URLs, and mail addressed to its sender. */
import { expect, test } from 'vitest';
import { putClues } from '#actors/telemetry/capture/clues.ts';
import { putQuestion } from '#actors/telemetry/capture/question.ts';
import { speechAt } from '#actors/telemetry/capture/speech.ts';
import { CLUE } from '#proto/clues.ts';
import { DOUBT } from '#proto/doubts.ts';
import { PACKET, QUESTION, recordsOf } from '#proto/flow-batch.ts';

const viewOf = (text: string): DataView => {
  const bytes = Uint8Array.from(Buffer.from(text, 'latin1'));
  return new DataView(bytes.buffer);
};
const names = (bits: number, of: Readonly<Record<string, number>>): readonly string[] =>
  Object.entries(of).flatMap(([name, bit]) => ((bits & bit) === 0 ? [] : [name]));

/** Returns the names of the doubts and clues in a payload of which `kept` bytes were captured. */
const toldBy = (
  text: string,
  kept = text.length,
): Record<'doubts' | 'clues', readonly string[]> => {
  const view = viewOf(text);
  const record = recordsOf(new Uint8Array(PACKET.size));
  putClues(view, 0, kept, speechAt(view, 0, kept), record, 0);
  return {
    doubts: names(PACKET.get.doubts(record, 0), DOUBT),
    clues: names(PACKET.get.clues(record, 0), CLUE),
  };
};

const word = (value: number): string => String.fromCharCode(value >> 8, value & 0xff);
/** A ClientHello that offers the cipher suites `keys`, and HTTP/2 by ALPN. */
const hello = (...keys: readonly number[]): string => {
  const protocols = `${word(16)}${word(5)}${word(3)}\x02h2`;
  const offered = `${word(2 * keys.length)}${keys.map(word).join('')}\x01\0`;
  const rest = `${offered}${word(protocols.length)}${protocols}`;
  const body = `\x03\x03${'r'.repeat(32)}\0${rest}`;
  return `\x16\x03\x01${word(body.length + 4)}\x01\0${word(body.length)}${body}`;
};

test.each([
  ['Chrome, which puts a number first that means nothing', [0x4a4a, 0x1301, 0xc02b], []],
  ['Firefox', [0x1301, 0x1303, 0x1302, 0xc02b], []],
  ['a browser of 2015', [0xc02b, 0xc02f, 0x9e], []],
  ['OpenSSL', [0x1302, 0x1303, 0x1301, 0xc02c], ['tool']],
  ['Go', [0xc02f, 0xc02b, 0x1301], ['tool']],
])('a TLS client is a browser or a tool by the keys that it offers: %s', (_, keys, doubts) => {
  const text = hello(...keys);
  expect(toldBy(text).doubts).toEqual(doubts);
  // A truncated ClientHello still has its cipher suites, but may lack the server name.
  expect(toldBy(text, text.length - 4).doubts).toEqual([...doubts, 'halfHello']);
});

const get = (address: string, headers: string): string =>
  `GET ${address} HTTP/1.1\r\nHost: a.example\r\n${headers}\r\n`;
const BROWSER = 'User-Agent: Mozilla/5.0\r\nAccept-Language: en\r\n';
const CODED = 'Zm9vYmFyMQ'.repeat(30);

test('an address tells more than it asks for where hundreds of coded letters are in it', () => {
  expect(toldBy(get(`/p.gif?d=${CODED}`, BROWSER)).doubts).toEqual(['tellsByAsking']);
  expect(toldBy(get(`/p.gif?d=${CODED.slice(0, 90)}`, BROWSER)).doubts).toEqual([]);
  expect(
    toldBy(get(`/search?q=${'two words '.repeat(30).replaceAll(' ', '+&')}`, BROWSER)).doubts,
  ).toEqual([]);
  // A very long URL fills the whole packet, so no headers are visible.
  expect(toldBy(get(`/p.gif?d=${CODED.repeat(6)}`, '').slice(0, 1_400)).doubts).toEqual([
    'tellsByAsking',
  ]);
});

test('a cookie that a false browser has written itself is coded as what it brings would be', () => {
  const cookie = `Cookie: id=${CODED.slice(0, 160)}\r\n`;
  expect(toldBy(get('/', `User-Agent: Mozilla/4.0\r\n${cookie}`)).doubts).toEqual([
    'pretends',
    'sealed',
  ]);
  expect(toldBy(get('/', `${BROWSER}${cookie}`)).doubts).toEqual([]);
  const long = `Cookie: id=${CODED.repeat(3)}\r\nUser-Agent: Mozilla/4.0\r\n`;
  expect(toldBy(get('/', long)).doubts).toEqual(['pretends', 'sealed']);
});

const post = (body: string, headers = BROWSER): string =>
  `POST /c2 HTTP/1.1\r\nHost: a.example\r\n${headers}\r\n${body}`;

test('a form tells the number of a machine, and has an archive among its parts', () => {
  expect(toldBy(post('hwid=77&build=a', 'User-Agent: Some/5.5\r\n')).doubts).toEqual([
    'numbersMachine',
  ]);
  expect(toldBy(post('name=DESKTOP-A1B2C3D')).doubts).toEqual(['numbersMachine']);
  expect(toldBy(post('name=anna&town=Ulm')).doubts).toEqual([]);
  const parts = '--x\r\nContent-Disposition: form-data; name="file"\r\n\r\nPK\x03\x04abc';
  expect(toldBy(post(parts)).doubts).toEqual(['archive']);
});

test('a program says with its name what it knows of the machine', () => {
  const agent = 'User-Agent: A_7\\PC-7\\anna\\Microsoft Windows 10 Home\\Defender\\\\YES\\\r\n';
  expect(toldBy(post('', agent)).clues).toContain('tells');
  expect(toldBy(post('', 'User-Agent: App (Windows 10; x64) C:\\a\r\n')).clues).not.toContain(
    'tells',
  );
});

test('the number of a server may stand before the path', () => {
  const text = 'POST http://192.0.2.7/fakeurl.htm HTTP/1.1\r\nHost: 192.0.2.7\r\n\r\n';
  expect(toldBy(text).clues).toEqual(['sends', 'numbered', 'harmless', 'asks']);
});

test('a mail goes to whom it comes from, or brings an archive', () => {
  const mail = (to: string, name: string): string =>
    `From: "A" <a@mail.example>\r\nTo: ${to}\r\nSubject: part 3\r\n\r\nContent-Type: a/b; name="${name}"`;
  expect(toldBy(mail('A@mail.example', 'b.pdf')).doubts).toEqual(['toItself']);
  expect(toldBy(mail('b@mail.example', 'c.part03.rar')).doubts).toEqual(['archive']);
  expect(toldBy(mail('b@mail.example', 'b.pdf')).doubts).toEqual([]);
  expect(toldBy('STOR customers.7z.001\r\n').doubts).toEqual(['delivers', 'archive']);
});

test('five letters and packed words are the language of a remote control', () => {
  const packed = (name: string, begins: string): string =>
    `${name}\x40\0\0\0\x99\0\0\0${begins}${'z'.repeat(40)}`;
  expect(toldBy(packed('Gh0st', '\x78\x9c')).doubts).toEqual(['stockName']);
  expect(toldBy(packed('Gh0st', '\x77\x9c')).doubts).toEqual([]);
  // Any two bytes, including this zlib header, occur in a video stream by chance.
  expect(
    toldBy(`${'\x91\x42\x07\xaa\x13'.repeat(3).slice(0, 13)}\x78\x9c${'z'.repeat(40)}`).doubts,
  ).toEqual([]);
});

test('who greets mail servers by a made-up word is none', () => {
  expect(toldBy('HELO abcdef\r\n').doubts).toEqual(['bareGreeting']);
  expect(toldBy('EHLO PC-7\r\n').doubts).toEqual(['bareGreeting']);
  for (const name of ['mail.example', '[203.0.113.7]']) {
    expect(toldBy(`HELO ${name}\r\n`).doubts).toEqual([]);
  }
});

test('a shell inside of the web, and a remote access that passes for it', () => {
  const upgrade = 'Upgrade: websocket\r\nSec-WebSocket-Protocol: chisel-v3\r\n';
  expect(toldBy(get('/', `${BROWSER}Sec-WebSocket-Version: 13\r\n${upgrade}`)).doubts).toEqual([
    'shell',
  ]);
  expect(toldBy(`\0\x0e\x38${'s'.repeat(13)}`).clues).toEqual(['hello']);
  expect(toldBy(`\0\x0f\x38${'s'.repeat(13)}`).clues).toEqual([]);
});

test.each([
  ['\x08transfer\x02sh\0', QUESTION.dropPlace | QUESTION.anybodys],
  ['\x04mega\x02nz\0', QUESTION.dropPlace],
  ['\x04pool\x0asupportxmr\x03com\0', QUESTION.mine],
])('a domain says what one does there: %j', (name, kind) => {
  const view = viewOf(`\0\x01\x01\0\0\x01\0\0\0\0\0\0${name}\0\x01\0\x01`);
  const record = recordsOf(new Uint8Array(PACKET.size));
  putQuestion(view, 0, view.byteLength, record, 0);
  expect(PACKET.get.question(record, 0)).toBe(QUESTION.asked | kind);
});

test('a hello that goes on in another segment tells its server, if the whole name is there', () => {
  const name = 'a.duckdns.org';
  const extension = `${word(0)}${word(name.length + 5)}${word(name.length + 3)}\0${word(name.length)}${name}`;
  const view = viewOf(`\x16\x03\x01${word(1_800)}${hello(0x1301).slice(5)}${extension}`);
  const kinds = [0, 1].map((cut) => {
    const record = recordsOf(new Uint8Array(PACKET.size));
    const end = view.byteLength - cut;
    putClues(view, 0, end, speechAt(view, 0, end), record, 0);
    return PACKET.get.question(record, 0);
  });
  expect(kinds).toEqual([QUESTION.anybodys, 0]);
});
