/** A server that amplifies spoofed requests, as flow records and logs show it. Traffic and labels are generated. */
import { expect, test } from 'vitest';
import { incidentsOf } from '#test/kit/traffic/staged.ts';
import { UDP } from '#test/lab/packet.ts';
import { address } from '#test/lab/scene.ts';

const MONLIST = { client: '93.1.2.3', port: 123, asked: 8, answer: 440, portStep: 1 };

const incidentsIn = (toldBy: 'router' | 'zeek' | 'eve', changes: Partial<typeof MONLIST> = {}) =>
  incidentsOf(({ packets, beganUs }) => {
    const { client, port, asked, answer, portStep } = { ...MONLIST, ...changes };
    const [from, to] = [address(client), address('10.3.0.9')];
    for (let k = 0; k < 600; k += 1) {
      const [timeUs, own] = [beganUs + k * 5_000, 40_000 + k * portStep];
      packets.push(
        { timeUs, from, to, protocol: UDP, fromPort: own, toPort: port, payload: asked },
        {
          timeUs: timeUs + 300,
          from: to,
          to: from,
          protocol: UDP,
          fromPort: port,
          toPort: own,
          payload: answer,
        },
      );
    }
  }, toldBy);

test.each([
  ['router', {}],
  ['router', { portStep: 0 }],
  ['zeek', { port: 11_211 }],
  ['eve', { port: 389 }],
] as const)('%s, %o: the traffic to the victim is limited', async (toldBy, changes) => {
  expect(await incidentsIn(toldBy, changes)).toMatchObject([
    { threat: 'dos', target: '93.1.2.3', action: 'rate_limit' },
  ]);
});

test.each([
  ['signed time', { asked: 68, answer: 68 }],
  ['an internal client of a cache', { client: '10.3.0.8', port: 11_211 }],
  ['an SNMP walk', { port: 161 }],
  ['a call that a NAT has given such a port', { port: 3_702, portStep: 0 }],
])('%s is no amplification', async (_, changes) => {
  expect(await incidentsIn('router', changes)).toEqual([]);
});
