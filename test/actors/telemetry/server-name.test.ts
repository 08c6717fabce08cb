/** Classifying a server by its name: who owns the domain, and whether it is cheap to register. */
import { expect, test } from 'vitest';
import { isCheapName } from '#actors/telemetry/capture/cheap-names.ts';
import { kindOfServer } from '#actors/telemetry/capture/server-name.ts';
import { QUESTION } from '#proto/flow-batch.ts';

/** Classifies the name in a TLS server name extension (SNI) whose last `cut` bytes are missing. */
const kindOf = (name: string, cut = 0): number => {
  const bytes = Buffer.from(`\0\0\0\0\0${name}`, 'latin1');
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return kindOfServer(view, 0, bytes.byteLength - cut);
};

test.each([
  ['ts01-b.cloudsink.net', QUESTION.maker],
  ['Update.Sophos.com', QUESTION.maker],
  ['sophos.com.example.org', 0],
  ['a.duckdns.org', QUESTION.anybodys],
  ['gate.fixazo.online', QUESTION.cheap],
  ['www.example.co.uk', 0],
  ['localhost', 0],
  ['', 0],
])('the name %j tells its kind', (name, kind) => {
  expect(kindOf(name)).toBe(kind);
});

test('a name that the capture has cut off tells nothing', () => {
  expect(kindOf('ts01-b.cloudsink.net', 30)).toBe(0);
});

test.each([
  ['dwqprbtkvmlwpthsqnfd', true],
  ['catchphrase', false],
  ['geschichtsschreibung', false],
  ['wsrxkd', false],
  ['marketplace', false],
])('letters are drawn by lot where nobody could say them: %s', (own, isCheap) => {
  expect(isCheapName(own, 'com')).toBe(isCheap);
});
