/** ICMPv6 link maintenance, such as neighbour discovery, at the rates of a large network. */
import { expect, test } from 'vitest';
import { threatsOf } from '#test/kit/traffic/staged.ts';
import { type Address, ICMP6 } from '#test/lab/packet.ts';
import { address, type Scene } from '#test/lab/scene.ts';

const ROUTER = address('fe80::1');
const [ROUTER_SOLICITATION, SOLICITATION, ADVERTISEMENT, LISTENER_REPORT] = [133, 135, 136, 143];

/** 2,000 hosts in turn send `perSecond` messages in all, for two seconds. */
const sending =
  (icmpType: number, to: Address, perSecond: number, ttl: number) =>
  ({ packets, beganUs }: Scene): void => {
    for (let k = 0; k < 2 * perSecond; k += 1) {
      const from = address(`fe80::a:${(k % 2_000).toString(16)}`);
      const timeUs = beganUs + Math.round((k / perSecond) * 1e6);
      packets.push({ timeUs, from, to, protocol: ICMP6, icmpType, payload: 24, ttl });
    }
  };

test.each([
  ['announce their multicast groups', sending(LISTENER_REPORT, address('ff02::16'), 1_000, 1)],
  ['look for routers', sending(ROUTER_SOLICITATION, address('ff02::2'), 1_000, 255)],
  ['ask whether their router is there', sending(SOLICITATION, ROUTER, 1_000, 255)],
  ['answer their router', sending(ADVERTISEMENT, ROUTER, 1_000, 255)],
])('a thousand hosts a second that %s are no flood', async (_, make) => {
  expect(await threatsOf(make)).toEqual([]);
});

test.each([
  ['far more than any network needs', sending(LISTENER_REPORT, address('ff02::16'), 4_000, 1)],
  ['from beyond the link', sending(SOLICITATION, address('2001:db8::1'), 300, 52)],
  ['advertisements to all hosts', sending(ADVERTISEMENT, address('ff02::1'), 300, 255)],
])('such messages are a flood if they are %s', async (_, make) => {
  expect(await threatsOf(make)).toEqual(['ddos']);
});
