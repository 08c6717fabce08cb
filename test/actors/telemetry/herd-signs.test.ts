/** Signs of bots that apply in either direction and on any port: IRC nicknames, mining, and sinkholes of their C2 servers. */
import { expect, test } from 'vitest';
import { putClues } from '#actors/telemetry/capture/clues.ts';
import { speechAt } from '#actors/telemetry/capture/speech.ts';
import { DOUBT } from '#proto/doubts.ts';
import { PACKET, QUESTION, recordsOf } from '#proto/flow-batch.ts';

const recordOf = (text: string): DataView => {
  const bytes = Uint8Array.from(Buffer.from(text, 'latin1'));
  const view = new DataView(bytes.buffer);
  const record = recordsOf(new Uint8Array(PACKET.size));
  putClues(view, 0, bytes.length, speechAt(view, 0, bytes.length), record, 0);
  return record;
};
const doubts = (text: string): number => PACKET.get.doubts(recordOf(text), 0);

test.each([
  ['[00|DEU|593171]', true],
  ['n{US|W7a}xkqwrzt', true],
  ['anna', false],
  ['john|away', false],
  ['[clan]rex|zzz', false],
])('in a chat members of a herd are called by number: %s', (nick, isHerd) => {
  const text = `NICK ${nick}\r\nUSER anna 0 * :Anna\r\n`;
  expect((doubts(text) & DOUBT.numbersMachine) !== 0).toBe(isHerd);
});

test.each([
  ['{"id":7,"method":"submit","params":{"nonce":"01020304"}}', true],
  ['{"jsonrpc":"2.0","method":"job","params":{"blob":"0c0c"}}', true],
  ['{"id":4,"method":"mining.submit","params":["a","b"]}', true],
  ['{"id":4,"method":"blockchain.headers.subscribe","params":[]}', false],
])('whoever mines coins is known by what he gets and hands in: %s', (text, isMining) => {
  expect((doubts(text) & DOUBT.mine) !== 0).toBe(isMining);
});

test.each([
  ['X-Sinkhole: malware-sinkhole\r\n', '', true],
  ['Server: research sinkhole 1.0\r\n', '', true],
  ['', '<html><head><title>Sinkholed by somebody</title>', true],
  ['Server: nginx\r\n', '<html><p>A sinkhole has opened in the main street.</p>', false],
])('a server that stands in for malware says so: %j %j', (headers, body, isSinkhole) => {
  const record = recordOf(`HTTP/1.1 200 OK\r\n${headers}\r\n${body}`);
  expect(PACKET.get.question(record, 0)).toBe(isSinkhole ? QUESTION.sinkhole : 0);
});
