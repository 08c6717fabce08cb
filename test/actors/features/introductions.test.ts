/** Whether a host got the address that it connects to from a DNS response. */
import { expect, test } from 'vitest';
import {
  doubtsOfPlace,
  hearName,
  hearSharer,
  isSharer,
  newIntroductions,
} from '#actors/features/meter/introductions.ts';
import { captureReader } from '#actors/telemetry/capture/reader.ts';
import { DOUBT } from '#proto/doubts.ts';
import { PACKET, QUESTION, recordsOf } from '#proto/flow-batch.ts';
import { parseIp } from '#proto/ip.ts';
import { CUT_OFF, networkAt } from '#proto/named-networks.ts';
import { threatsOf } from '#test/kit/traffic/staged.ts';
import { SYN } from '#test/kit/traffic/traffic.ts';
import { captureOf, TCP } from '#test/lab/packet.ts';
import { newScene, type Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';

const { address, offset, set } = PACKET;
const RESOLVER = '10.0.0.1';
const ME = '10.0.0.20';
const DAY_S = 86_400;
const SITE = '203.0.113.9';

const packetOf = (from: string, to: string): DataView => {
  const view = recordsOf(new Uint8Array(PACKET.size));
  address.source(view, 0).set(parseIp(from)!);
  address.destination(view, 0).set(parseIp(to)!);
  return view;
};

const networkOf = (to: string): number => networkAt(packetOf(ME, to), offset.destination);

/** Simulates DNS responses and connections at given seconds. */
const listen = () => {
  const heard = newIntroductions();
  return {
    answer: (atS: number, network: number, kind = 0, client = ME): void => {
      const view = packetOf(RESOLVER, client);
      set.tcpSequence(view, 0, network);
      hearName(heard, view, 0, QUESTION.asked | QUESTION.answer | kind, atS * 1e6);
    },
    share: (atS = 0, from = ME): void => hearSharer(heard, packetOf(from, SITE), 0, atS * 1e6),
    call: (atS: number, to: string, from = ME): number =>
      doubtsOfPlace(heard, packetOf(from, to), offset.source, offset.destination, atS * 1e6),
  };
};

test('an address is unnamed where the host asks for names, and none has led there', () => {
  const { answer, call } = listen();
  expect(call(0, SITE)).toBe(0);
  answer(1, networkOf(SITE));
  expect(call(2, SITE)).toBe(0);
  // Large sites answer from many addresses next to each other.
  expect(call(2, '203.0.113.77')).toBe(0);
  expect(call(2, '198.51.100.7')).toBe(DOUBT.unnamed);
  expect(call(2, '198.51.100.7', '10.0.0.99')).toBe(0);
  expect(call(2, '10.0.0.9')).toBe(0);
});

test('behind NAT64, a name stands for the network of its IPv4 server and not for all of them', () => {
  const { answer, call } = listen();
  answer(1, networkOf('64:ff9b::192.0.2.1'));
  answer(2, networkOf(`64:ff9b::${SITE}`), QUESTION.anybodys);
  expect(call(3, `64:ff9b::${SITE}`)).toBe(DOUBT.anybodys);
  expect(call(3, '64:ff9b::192.0.2.1')).toBe(0);
  expect(call(3, '64:ff9b::198.51.100.7')).toBe(DOUBT.unnamed);
});

test('what an IPv6 host has asked is not held against a host of another subnet', () => {
  const { answer, call } = listen();
  answer(1, networkOf(SITE), QUESTION.ownAddress, '2001:db8:0:1::2');
  expect(call(2, '2001:db8:9::9', '2001:db8:0:1::2')).toBe(DOUBT.unnamed | DOUBT.knowsItself);
  expect(call(2, '2001:db8:9::9', '2001:db8:0:2::1')).toBe(0);
  expect(call(2, '2001:db8:9::9', 'fd00:0:0:1::2')).toBe(0);
});

test('a name of the kind that anybody gets is remembered, unless the place has an ordinary one', () => {
  const { answer, call } = listen();
  answer(1, networkOf(SITE), QUESTION.anybodys);
  expect(call(2, SITE)).toBe(DOUBT.anybodys);
  answer(3, networkOf(SITE));
  expect(call(4, SITE)).toBe(0);
});

test('a host knows its own address for a quarter of an hour after it has asked', () => {
  const { answer, call } = listen();
  answer(1, networkOf(SITE), QUESTION.ownAddress);
  expect(call(600, SITE)).toBe(DOUBT.knowsItself);
  expect(call(1_200, SITE)).toBe(0);
});

test('where answers are cut off nobody is unnamed, and the last name counts for what follows at once', () => {
  const { answer, call } = listen();
  answer(1, CUT_OFF, QUESTION.dropPlace);
  expect(call(1.5, SITE)).toBe(DOUBT.dropPlace);
  expect(call(9, SITE)).toBe(0);
});

test('a host that shares files is known by that in whatever it begins', () => {
  const { share, call } = listen();
  share();
  expect(call(1, SITE)).toBe(DOUBT.shares);
});

test('a host stays a file sharer while it shares every week, and no longer', () => {
  const { share, call } = listen();
  share();
  share(7 * DAY_S);
  expect(call(14 * DAY_S, SITE)).toBe(DOUBT.shares);
  expect(call(16 * DAY_S, SITE)).toBe(0);
});

test('a crowd of external peers takes the place of no file sharer, earlier or later', () => {
  const { share, call } = listen();
  share();
  for (let i = 0; i < 9_000; i += 1) share(1, `81.2.${i >> 8}.${i & 255}`);
  const later = ['10.0.0.21', '81.3.0.1'];
  for (const host of later) share(2, host);
  for (const host of [ME, ...later]) expect(call(3, SITE, host)).toBe(DOUBT.shares);
});

test('one answer that was cut off hides unnamed addresses for a day only', () => {
  const { answer, call } = listen();
  answer(1, CUT_OFF);
  expect(call(DAY_S, SITE)).toBe(0);
  expect(call(2 * DAY_S, SITE)).toBe(DOUBT.unnamed);
  answer(3 * DAY_S, CUT_OFF);
  expect(call(3 * DAY_S + 9, SITE)).toBe(0);
});

test('a name and a client that are in use outlast any number of others that came once', () => {
  const { answer, call } = listen();
  const first = networkOf('60.0.0.1');
  answer(0, networkOf(SITE));
  for (let i = 0; i < 17_000; i += 1) {
    if (i === 16_000) answer(i, networkOf(SITE));
    answer(i, first + i);
  }
  expect(call(17_000, SITE)).toBe(0);
  for (let i = 0; i < 8_500; i += 1) {
    if (i === 8_000) answer(17_000, networkOf(SITE));
    answer(17_000, 0, 0, `61.0.${i >> 8}.${i & 255}`);
  }
  expect(call(17_001, '198.51.100.7')).toBe(DOUBT.unnamed);
});

test.each([ME, '2001:db8:0:1::2'])(
  '%s is a file sharer also in flows that it began before',
  (host) => {
    const heard = newIntroductions();
    hearSharer(heard, packetOf(host, SITE), 0, 1e6);
    const words = new Uint32Array(Uint8Array.from(parseIp(host)!).buffer);
    expect(isSharer(heard, words, 2e6)).toBe(true);
  },
);

test('a response without addresses that is cut off, as a fragmented TXT is, excuses no address', () => {
  const { answer, call } = listen();
  answer(1, CUT_OFF, QUESTION.unusual);
  expect(call(60, SITE)).toBe(DOUBT.unnamed);
});

const resolveOverTcp = (
  scene: Scene,
  atUs: number,
  sites: readonly string[],
  segmentBytes = 1_448,
): void => {
  const chars = String.fromCharCode;
  const name = '\x01a\x07example\0\0\x01\0\x01';
  const records = sites.map(
    (site) => `\xc0\x0c\0\x01\0\x01\0\0\0\x05\0\x04${chars(...parseIp(site)!.slice(12))}`,
  );
  const query = `\0\x01\x01\0\0\x01\0\0\0\0\0\0${name}`;
  const answer = `\0\x01\x81\x80\0\x01\0${chars(sites.length)}\0\0\0\0${name}${records.join('')}`;
  const line = talk(scene, {
    client: parseIp(ME)!,
    server: parseIp(RESOLVER)!,
    port: 53,
    atUs,
    tripUs: 500,
    segmentBytes,
  });
  line.open();
  line.say('client', 2 + query.length, chars(0, query.length) + query);
  line.say('server', 2 + answer.length, chars(0, answer.length) + answer);
  line.close('client');
};

test('an answer over TCP names its addresses too', () => {
  const scene = newScene(1, { oneWay: false, v6: false });
  resolveOverTcp(scene, scene.beganUs, [SITE, '192.0.2.1']);
  // An answer in several segments must not excuse all addresses.
  resolveOverTcp(scene, scene.beganUs + 1e6, [SITE], 36);
  const [batch] = captureReader(0, scene.packets.length).push(captureOf(scene.packets));
  const [heard, view] = [newIntroductions(), recordsOf(batch!.bytes)];
  for (const row of scene.packets.keys())
    hearName(heard, view, row * PACKET.size, PACKET.get.question(view, row), 1);
  const call = (to: string): number =>
    doubtsOfPlace(heard, packetOf(ME, to), offset.source, offset.destination, 2);
  expect([SITE, '192.0.2.1', '198.51.100.7'].map(call)).toEqual([0, 0, DOUBT.unnamed]);
});

test('a host whose sites are blocked is no scanner if it has resolved them over TCP', async () => {
  const blocked = (isNamed: boolean) => (scene: Scene) => {
    for (let i = 0; i < 60; i += 1) {
      const [site, atUs] = [`198.51.${i}.7`, scene.beganUs + i * 1e5];
      resolveOverTcp(scene, atUs, [isNamed ? site : SITE]);
      const ends = { from: parseIp(ME)!, to: parseIp(site)!, fromPort: 50_000 + i, toPort: 443 };
      scene.packets.push({ ...ends, timeUs: atUs + 5_000, protocol: TCP, flags: SYN });
    }
  };
  expect(await threatsOf(blocked(true))).toEqual([]);
  expect(await threatsOf(blocked(false))).toEqual(['port_scan']);
});

test('neighbouring IPv6 networks are told apart', () => {
  const sites = Array.from({ length: 100 }, (_, i) => `2001:db${i % 10}:${Math.floor(i / 10)}::1`);
  expect(new Set(sites.map(networkOf)).size).toBe(sites.length);
});
