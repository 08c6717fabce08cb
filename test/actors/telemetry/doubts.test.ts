/** Weak signs in a packet's payload, each of which is harmless alone (proto/doubts.ts). */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { putClues } from '#actors/telemetry/capture/clues.ts';
import { datagramDoubtsAt } from '#actors/telemetry/capture/datagram-words.ts';
import { putNamedAddresses } from '#actors/telemetry/capture/named-address.ts';
import { putQuestion } from '#actors/telemetry/capture/question.ts';
import { speechAt } from '#actors/telemetry/capture/speech.ts';
import { DOUBT } from '#proto/doubts.ts';
import { PACKET, QUESTION, recordsOf } from '#proto/flow-batch.ts';
import { CUT_OFF, networkAtV4 } from '#proto/named-networks.ts';

const SEED = 20_261_222;

const viewOf = (text: string): DataView => {
  const bytes = Uint8Array.from(Buffer.from(text, 'latin1'));
  return new DataView(bytes.buffer);
};
const names = (doubts: number): readonly string[] =>
  Object.entries(DOUBT).flatMap(([name, bit]) => ((doubts & bit) === 0 ? [] : [name]));
const said = (text: string): readonly string[] => {
  const view = viewOf(text);
  const record = recordsOf(new Uint8Array(PACKET.size));
  putClues(view, 0, view.byteLength, speechAt(view, 0, view.byteLength), record, 0);
  return names(PACKET.get.doubts(record, 0));
};

const CODED = '\x8a\xf1\x03\x90\xee\x12\xcb\x80\xff\x9d\x01\xa7\xb3\x11\xf0\xde\xad\x99';
const BROWSER = 'User-Agent: Mozilla/5.0\r\nAccept-Language: en\r\n';
const post = (headers: string, body: string): string =>
  `POST /a HTTP/1.1\r\nHost: a.example\r\n${headers}\r\n${body}`;

test.each([
  ['a form of a browser', post(BROWSER, 'name=anna&town=Ulm&words=hello'), []],
  ['coded bytes', post(BROWSER, CODED), ['sealed']],
  ['letters that stand for bytes', post(BROWSER, `${'Zm9vYmFyMQ'.repeat(6)}==`), ['sealed']],
  [
    'bytes of a known type',
    post(`${BROWSER}Content-Type: application/ocsp-request\r\n`, CODED),
    [],
  ],
  ['a browser without a language', post('User-Agent: Mozilla/4.0\r\n', 'a=1'), ['pretends']],
  [
    'a false browser with bytes of any kind',
    post('User-Agent: Mozilla/4.0\r\nContent-Type: application/octet-stream\r\n', CODED),
    ['pretends', 'sealed', 'anyBytes'],
  ],
  ['no program at all', post('Accept: */*\r\n', 'a=1'), ['agentless']],
  ['a device that tells its state', post('Accept: */*\r\n', '{"power":412}'), []],
  [
    'a tool with an archive',
    post('User-Agent: curl/8.1\r\n', `\x1f\x8b\x08\0${CODED}`),
    ['sealed', 'archive', 'scripted'],
  ],
  ['an object', post(`${BROWSER}Content-Type: application/json\r\n`, '{"a":1}'), ['stated']],
  [
    'a station that tells the weather',
    post('User-Agent: ESP8266HTTPClient\r\n', 'temp=12.5&hum=60'),
    ['stated'],
  ],
  ['one that writes what it knows of the machine', post('User-Agent: A1|PC-7|anna\r\n', ''), []],
  ['a coded field', post(BROWSER, `0=${'Zm9vYmFyMQ'.repeat(5)}&1=a`), ['sealed']],
  [
    'a folder of a server that is shown as a drive',
    'PUT /a HTTP/1.1\r\nUser-Agent: Microsoft-WebDAV-MiniRedir/10.0\r\n\r\n',
    ['scripted', 'stated', 'puts', 'drive'],
  ],
  ['a request that was cut off', 'POST /a HTTP/1.1\r\nHost: a.exam', []],
])('a web request shows its program: %s', (_, text, doubts) => {
  expect(said(text)).toEqual(doubts);
});

test('an archive is known by how it begins, without any protocol as well', () => {
  expect(said('PK\x03\x04\x14\0\0\0\x08\0')).toEqual(['archive']);
  expect(said('\x1f\x8b\x08\0\0\0\0\0\0\x03')).toEqual(['archive']);
  expect(said('PK is how they are called')).toEqual([]);
});

test('nets in which files are shared are known by their first word', () => {
  expect(said('\x13BitTorrent protocol')).toEqual(['shares']);
  expect(said('\x13/multistream/1.0.0\n\x07/noise\n')).toEqual(['shares']);
  expect(said('\x13/something/else/1.0\n')).toEqual([]);
});

const answer = (type: string, body: string, state = '200 OK'): string =>
  `HTTP/1.1 ${state}\r\nContent-Type: ${type}\r\n\r\n${body}`;

test.each([
  ['a page', answer('text/html', '<html><body>Hello there'), []],
  ['bytes that are called a page', answer('text/html', CODED), ['masked']],
  ['... of an error', answer('text/html', CODED, '404 Not Found'), ['masked']],
  ['a picture', answer('image/png', `\x89PNG\r\n${CODED}`), []],
  ['bytes that are called a picture', answer('image/png', CODED), ['masked']],
  ['a packed page', answer('text/html\r\nContent-Encoding: gzip', CODED), []],
])('a web answer is what its type says, or not: %s', (_, text, doubts) => {
  expect(said(text)).toEqual(doubts);
});

const element = (tag: number, ...parts: readonly string[]): string => {
  const value = parts.join('');
  return `${String.fromCharCode(tag, 0x82, value.length >> 8, value.length & 0xff)}${value}`;
};
const long = (value: number): string =>
  String.fromCharCode(value >> 16, (value >> 8) & 0xff, value & 0xff);

/** A ServerHello, followed by a certificate that `issuer` has issued to `owner`. */
const certified = (issuer: string, owner: string): string => {
  const parts = [element(0xa0, '\x02\x01\x02'), element(2, '\x07'), element(0x30, 'kind')];
  const signed = [...parts, element(0x30, issuer), element(0x30, 'time'), element(0x30, owner)];
  const certificate = element(0x30, element(0x30, ...signed, element(0x30, 'key'.repeat(90))));
  const hello = `\x02${long(40)}${'\x03'.repeat(40)}`;
  const list = `${long(certificate.length + 3)}${long(certificate.length)}${certificate}`;
  const record = (text: string): string => `\x16\x03\x03${long(text.length).slice(1)}${text}`;
  return record(hello) + record(`\x0b${long(list.length)}${list}`);
};

test('a certificate vouches for itself where its issuer is its owner', () => {
  expect(said(certified('a server', 'a server'))).toEqual(['selfMade']);
  expect(said(certified('somebody', 'a server'))).toEqual([]);
  // This is the default certificate name of the Quasar remote-access tool.
  expect(said(certified('Quasar Server CA', 'Quasar Server CA'))).toEqual([
    'selfMade',
    'stockName',
  ]);
  expect(said(certified('a server', 'a server').slice(0, 90))).toEqual([]);
});

const datagram = (text: string, port = 7_113): readonly string[] => {
  const view = viewOf(text);
  return names(datagramDoubtsAt(view, 0, view.byteLength, port));
};

test('a datagram is in a known protocol, or in a language of its own', () => {
  expect(datagram(`\x27\x99${CODED}`)).toEqual(['unheard']);
  expect(datagram(`\x27\x99${CODED}`, 500)).toEqual([]);
  expect(datagram('d1:ad2:id20:abcdefghij')).toEqual(['shares']);
  expect(datagram(`${'\x27'.repeat(16)}\0\x01\0\x03\0\0\0SCP`)).toEqual(['shares']);
  expect(datagram(`\x80\x60${CODED}`)).toEqual([]);
  expect(datagram(`\x00\x01\x00\x00\x21\x12\xa4\x42${CODED}`)).toEqual([]);
});

/** A DNS response for a.example with a CNAME record and two A records. */
const ANSWER =
  '\0\x01\x81\x80\0\x01\0\x03\0\0\0\0\x01a\x07example\0\0\x01\0\x01' +
  '\xc0\x0c\0\x05\0\x01\0\0\0\x05\0\x04\x01b\xc0\x0e' +
  '\xc0\x27\0\x01\0\x01\0\0\0\x05\0\x04\xcb\0\x71\x09' +
  '\xc0\x27\0\x01\0\x01\0\0\0\x05\0\x04\xc6\x33\x64\x07';

const ledTo = (text: string): readonly number[] => {
  const view = viewOf(text);
  const record = recordsOf(new Uint8Array(PACKET.size));
  putNamedAddresses(view, 0, view.byteLength, record, 0);
  return [PACKET.get.tcpSequence(record, 0), PACKET.get.tcpAcknowledgement(record, 0)];
};
const v4 = (...bytes: readonly number[]): number =>
  networkAtV4(new DataView(Uint8Array.from(bytes).buffer), 0);

test('an answer to a name leads to the networks of its first two addresses', () => {
  expect(ledTo(ANSWER)).toEqual([v4(203, 0, 113, 1), v4(198, 51, 100, 1)]);
  expect(ledTo(ANSWER.slice(0, -6))).toEqual([v4(203, 0, 113, 1), CUT_OFF]);
  expect(ledTo(ANSWER.slice(0, 40))).toEqual([CUT_OFF, 0]);
});

test.each([
  ['\x03api\x05ipify\x03org\0', QUESTION.ownAddress],
  ['\x06master\x07duckdns\x03org\0', QUESTION.anybodys],
  ['\x03www\x07example\x03org\0', 0],
])('a domain says what one does there: %j', (name, kind) => {
  const view = viewOf(`\0\x01\x01\0\0\x01\0\0\0\0\0\0${name}\0\x01\0\x01`);
  const record = recordsOf(new Uint8Array(PACKET.size));
  putQuestion(view, 0, view.byteLength, record, 0);
  expect(PACKET.get.question(record, 0)).toBe(QUESTION.asked | kind);
});

test('no bytes of strangers break what reads them', () => {
  const heads = [
    '',
    'HTTP/1.1 200 OK\r\n\r\n',
    '\x16\x03\x03\0\x28\x02\0\0\x24',
    ANSWER.slice(0, 30),
  ];
  const bytes = fc.tuple(fc.constantFrom(...heads), fc.uint8Array({ maxLength: 300 }));
  fc.assert(
    fc.property(bytes, ([head, tail]) => {
      const text = head + Buffer.from(tail).toString('latin1');
      said(text);
      ledTo(text);
      datagram(text);
    }),
    { seed: SEED },
  );
});

test.each(['Температура в комнате. ', 'x室内温度二十度。'])(
  '%s is text and not encoded data',
  (words) => {
    const text = Buffer.from(words.repeat(8)).toString('latin1');
    const page = 'HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\n\r\n';
    expect([said(post(BROWSER, text)), said(page + text)]).toEqual([[], []]);
    expect(said(post(BROWSER, text.slice(0, 22) + CODED))).toEqual(['sealed']);
  },
);
