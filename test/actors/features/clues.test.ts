/** Clues that follow from a whole connection, and not from any single packet. */
import { expect, test } from 'vitest';
import { CLUE } from '#proto/clues.ts';
import { meterBytes } from '#test/kit/traffic/metering.ts';
import { captureOf } from '#test/lab/packet.ts';
import { newScene } from '#test/lab/scene.ts';
import { type Side, talk } from '#test/lab/talk.ts';

type Words = readonly [side: Side, bytes: number, text?: string];

const LOST = 'lost by the capture';

const cluesOf = (words: readonly Words[], isBegun = true): number => {
  const scene = newScene(7, { oneWay: false, v6: false });
  const ends = { client: scene.inside(20), server: scene.outside(), port: 443 };
  const line = talk(scene, { ...ends, atUs: scene.beganUs });
  if (isBegun) line.open();
  for (const [side, bytes, text] of words) line.say(side, bytes, text);
  line.close('client');
  const { flows } = meterBytes(captureOf(scene.packets.filter(({ text }) => text !== LOST)));
  expect(flows).toHaveLength(1);
  return flows[0]!.clues;
};

/** Whether the flow has the clue. */
const isTold = (clue: keyof typeof CLUE, ...words: readonly Words[]): boolean =>
  (cluesOf(words) & CLUE[clue]) !== 0;

const HELLO: Words = ['client', 300, '\x16\x03\x01\x01\x27\x01'];
const KEYS: Words = ['client', 200, '\x16\x03\x03\0\x80\x10'];
/** A TLS server's reply of `bytes` bytes, whose ServerHello record has `record` bytes. */
const answer = (bytes: number, record = 90): Words => [
  'server',
  bytes,
  `\x16\x03\x03\0${String.fromCharCode(record)}\x02`,
];

test('a certificate alone is known by what a TLS server answers at first', () => {
  expect(isTold('lone', HELLO, answer(1_300), KEYS)).toBe(true);
  expect(isTold('lone', HELLO, answer(3_600), KEYS)).toBe(false);
  expect(isTold('lone', HELLO, answer(150), KEYS, answer(1_300), KEYS)).toBe(false);
  // A ServerHello of this size resumes a session, so the bytes after it are not a certificate.
  expect(isTold('lone', HELLO, answer(1_300, 128), KEYS)).toBe(false);
});

const PROGRAM = 'MZ\x90\0\x03\0\0\0\x04\0\0\0\xff\xff\0\0';
const get = (path: string): Words => ['client', 200, `GET ${path} HTTP/1.1\r\nHost: a.example\r\n`];
const page: Words = ['server', 900, 'HTTP/1.1 200 OK\r\n\r\n<html>'];
const program: Words = ['server', 9_000, `HTTP/1.1 200 OK\r\n\r\n${PROGRAM}`];

test('a program is disguised by the name that it was asked for under, and by no earlier one', () => {
  expect(isTold('disguised', get('/cat.png'), program)).toBe(true);
  expect(isTold('disguised', get('/'), page, get('/setup.exe'), program)).toBe(false);
  expect(isTold('disguised', get('/cat.png'), page)).toBe(false);
});

test('what comes before the first words of the client was pushed, if the client speaks at all', () => {
  expect(isTold('pushed', ['server', 60_000], ['client', 90])).toBe(true);
  expect(isTold('pushed', ['server', 60_000])).toBe(false);
  expect(isTold('pushed', ['client', 90, LOST], ['server', 60_000], ['client', 90])).toBe(false);
  expect(isTold('pushed', ['server', 90], ['client', 90], ['server', 60_000], ['client', 9])).toBe(
    false,
  );
});

test('one method on another host is typed, a dozen are the work of a program', () => {
  const run: Words = [
    'client',
    120,
    '\x05\0\0\x83\x10\0\0\0\x1c\x01\x4c\0\x07\0\0\0\x94\0\0\0\x04\0\x18\0',
  ];
  expect(isTold('often', run, run, run)).toBe(false);
  expect(isTold('often', run, run, run, run)).toBe(true);
});

test('the first words of a client are of a protocol that is known here, or not', () => {
  expect(isTold('unheard', ['client', 90, 'Gh0st'])).toBe(true);
  expect(isTold('unheard', ['server', 40, '220 ready'], ['client', 90, '\x01\x02\x03\x04'])).toBe(
    true,
  );
  expect(isTold('unheard', get('/'))).toBe(false);
  expect(isTold('unheard', HELLO, ['client', 90, '\x01\x02\x03\x04'])).toBe(false);
});

test('words are not the first ones where the capture has lost earlier ones', () => {
  expect(isTold('unheard', ['client', 1_400, LOST], ['client', 90, '\x01\x02\x03\x04'])).toBe(
    false,
  );
});

test('of a connection that was open before, neither keep-alives nor the middle of a TLS record are an unknown protocol', () => {
  const isUnheard = (...words: readonly Words[]): boolean =>
    (cluesOf(words, false) & CLUE.unheard) !== 0;
  const keepAlive: Words = ['client', 1, '\0'];
  const strange: Words = ['client', 90, '\x01\x02\x03\x04'];
  const record: Words = ['client', 90, '\x17\x03\x03\0\x55'];
  expect(isUnheard(keepAlive, keepAlive)).toBe(false);
  expect(isUnheard(keepAlive, record, strange)).toBe(false);
  expect(isUnheard(strange, record)).toBe(false);
  expect(isUnheard(keepAlive, strange, strange)).toBe(true);
  // The same payloads at the start of a connection do count as an unknown protocol.
  expect(isTold('unheard', keepAlive)).toBe(true);
  expect(isTold('unheard', strange, record)).toBe(true);
});

test('a pause is ended by the one who speaks first after it', () => {
  const wakesOf = (...sides: readonly Side[]): number => {
    const scene = newScene(7, { oneWay: false, v6: false });
    const ends = { client: scene.inside(20), server: scene.outside(), port: 4_444 };
    const line = talk(scene, { ...ends, atUs: scene.beganUs });
    line.open();
    line.say('client', 40);
    for (const side of sides) {
      line.wait(9e6);
      line.say(side, 40);
      line.say(side === 'client' ? 'server' : 'client', 40);
    }
    line.close('client');
    return meterBytes(captureOf(scene.packets)).flows[0]!.wakes;
  };
  expect(wakesOf('server', 'server', 'client')).toBe(2);
  expect(wakesOf('client', 'client')).toBe(0);
});
