/** Pings of a whole network, which a router exports as few long flows. Traffic and labels are generated. */
import { expect, test } from 'vitest';
import { incidentsOf } from '#test/kit/traffic/staged.ts';
import { ICMP } from '#test/lab/packet.ts';
import { address, type Scene } from '#test/lab/scene.ts';

type Pings = { senders: number; hosts: number; perSecond: number; seconds: number };

/** Each sender pings each host at this rate and is answered. A new sender begins every 100 ms. */
const pings =
  ({ senders, hosts, perSecond, seconds }: Pings, prefix = '93.1.2.') =>
  ({ packets, beganUs }: Scene): void => {
    for (let k = 0; k < senders * hosts; k += 1) {
      const [sender, host] = [Math.floor(k / hosts), k % hosts];
      const [from, to] = [address(`${prefix}${sender + 1}`), address(`10.20.3.${host + 1}`)];
      for (let i = 0; i < seconds * perSecond; i += 1) {
        const timeUs = Math.round(beganUs + sender * 1e5 + host * 300 + (i * 1e6) / perSecond);
        const echo = { protocol: ICMP, payload: 56 };
        packets.push({ ...echo, timeUs, from, to, icmpType: 8 });
        packets.push({ ...echo, timeUs: timeUs + 2_000, from: to, to: from, icmpType: 0 });
      }
    }
  };

const FLOOD = { senders: 1, hosts: 200, perSecond: 10, seconds: 12 };

test.each(['router', 'zeek'] as const)('%s: carpet bombing with pings is a flood', async (by) => {
  expect(await incidentsOf(pings(FLOOD), by)).toMatchObject([{ threat: 'ddos', target: '' }]);
});

test.each([
  ['four external monitors', pings({ senders: 4, hosts: 250, perSecond: 1, seconds: 70 })],
  ['many slow monitors', pings({ senders: 30, hosts: 250, perSecond: 0.1, seconds: 70 })],
  ['fast internal monitors', pings(FLOOD, '10.9.9.')],
  ['branches that watch one host', pings({ senders: 200, hosts: 1, perSecond: 1, seconds: 70 })],
])('%s are no flood', async (_, make) => {
  expect(await incidentsOf(make, 'router')).toEqual([]);
  expect(await incidentsOf(make, 'zeek')).toEqual([]);
});
