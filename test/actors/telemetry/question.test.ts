import fc from 'fast-check';
import { expect, test } from 'vitest';
import { asksOf } from '#actors/math/habits/asks.ts';
import { putQuestion } from '#actors/telemetry/capture/question.ts';
import { kindOfServerName } from '#actors/telemetry/capture/server-name.ts';
import { FLOW, PACKET, QUESTION, recordsOf } from '#proto/flow-batch.ts';
import { dnsMessage } from '#test/kit/traffic/packets.ts';

const { asked, unusual, answer, noSuchName } = QUESTION;

const read = (message: Uint8Array, end = message.length, offset = 0): DataView => {
  const record = recordsOf(new Uint8Array(PACKET.size));
  putQuestion(recordsOf(message), offset, end, record, 0);
  return record;
};

/** The domain as the engine reads it. */
const domainIn = (record: DataView): string | undefined => {
  const flow = recordsOf(new Uint8Array(FLOW.size));
  FLOW.set.questions(flow, 0, PACKET.get.question(record, 0));
  FLOW.set.domainHead(flow, 0, PACKET.get.domainHead(record, 0));
  FLOW.set.domainTail(flow, 0, PACKET.get.domainTail(record, 0));
  return asksOf(flow, 0)?.domain;
};

test.each([
  ['a.b.example.com', 'example.com', 4],
  ['example.org', 'example.org', 0],
  ['DATA.Evil-1.CO.UK', 'evil-1.co.uk', 5],
  ['x.ab.com', 'ab.com', 2],
  ['x._tcp.long-domain-name.net', 'long-domain-', 7],
  ['a.xn--fiqs8s', 'a.xn--fiqs8s', 0],
  // A top-level label with digits is not a registrable domain, so the program must be talking to its own server.
  ['dnscat.9af3017c55', '', 18],
])('of %s the registered domain and the length below it are kept', (name, domain, bytes) => {
  const record = read(dnsMessage(name));
  expect(domainIn(record)).toBe(domain);
  expect(PACKET.get.nameBytes(record, 0)).toBe(bytes);
  expect(PACKET.get.question(record, 0)).toBe(asked);
});

test('types that clients seldom need, answers and missing names are told apart', () => {
  const kindOf = (message: Uint8Array): number => PACKET.get.question(read(message), 0);
  expect(kindOf(dnsMessage('a.example.com', 16))).toBe(asked | unusual);
  expect(kindOf(dnsMessage('a.example.com', 28, 0x8180))).toBe(asked | answer);
  expect(kindOf(dnsMessage('a.example.com', 1, 0x8183))).toBe(asked | answer | noSuchName);
});

test.each([
  ['a.WindowsUpdate.com', QUESTION.maker],
  ['hp.com', QUESTION.maker],
  ['services.googleapis.cn', QUESTION.maker],
  ['a.trendmicro.co.jp', QUESTION.maker],
  ['a.windowsupdate-cdn.top', 0],
  ['crowdstrike.top', 0],
  ['microsoft.company', 0],
  ['symantec.com.de', 0],
])('only the whole domain tells whether %s belongs to a vendor', (name, kind) => {
  expect(PACKET.get.question(read(dnsMessage(name)), 0)).toBe(asked | kind);
  expect(kindOfServerName(name) & QUESTION.maker).toBe(kind);
});

test('a name is known again whatever its letters look like', () => {
  const hashOf = (name: string): number => PACKET.get.nameHash(read(dnsMessage(name)), 0);
  expect(hashOf('wWw.ExaMple.com')).toBe(hashOf('www.example.com'));
  expect(hashOf('www2.example.com')).not.toBe(hashOf('www.example.com'));
});

test.each(['printer', '7.2.0.192.in-addr.arpa'])('%s is no name of others', (name) => {
  expect(PACKET.get.question(read(dnsMessage(name)), 0)).toBe(0);
});

test('of a name that was cut off nothing is told', () => {
  const message = dnsMessage('some.name.example.com');
  for (let end = 0; end < message.length - 5; end += 1) {
    expect(PACKET.get.question(read(message, end), 0)).toBe(0);
  }
});

test('any bytes are read within their bounds, and what is behind them changes nothing', () => {
  const bytes = fc.uint8Array({ maxLength: 300 });
  const damaged = fc.tuple(fc.nat(60), fc.nat(255)).map(([at, value]) => {
    const message = dnsMessage('some.name.of.mine.example.co.uk');
    message[at % message.length] = value;
    return message;
  });
  fc.assert(
    fc.property(fc.oneof(bytes, damaged), fc.uint8Array({ maxLength: 40 }), (message, behind) => {
      const alone = read(message);
      const followed = read(Uint8Array.of(...message, ...behind), message.length);
      expect(new Uint8Array(followed.buffer)).toEqual(new Uint8Array(alone.buffer));
    }),
    { seed: 53, numRuns: 2_000 },
  );
});
