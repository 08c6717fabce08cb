/** Real packets at the edges of what a policy may name: each action in each direction, the smallest networks, the last ports. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Backend } from '#actors/enforcer/backends/backend.ts';
import {
  arrivals,
  attackers,
  type Namespace,
  type Scene,
  scene,
  VICTIM,
} from '#test/kit/machine/namespaces.ts';
import { entryOf, KINDS, type Wish } from './backends.ts';

type Family = 4 | 6;
/** A probe and its expected result: how many of the SENT datagrams arrive, or how the connection ends. */
type Probe = {
  readonly way: 'in' | 'out';
  readonly by: 'udp' | 'tcp';
  /** Which of the attacker's addresses. */
  readonly host: number;
  readonly port: number;
  readonly comes: number | string;
};
type Case = {
  readonly title: string;
  readonly wish: (family: Family) => Wish;
  readonly probes: readonly Probe[];
};

const PORT = 8080;
const LAST_PORT = 65_535;
const SENT = 4;
const PASSES = 2;
/** The timeouts for a probe that should be dropped, and for one that should be answered. */
const DROPPED_MS = 300;
const ANSWERED_MS = 5000;

const udp = (way: Probe['way'], host: number, comes: number, port = PORT): Probe => ({
  ...{ way, by: 'udp', host, port, comes },
});
const tcp = (way: Probe['way'], host: number, comes: string, port = PORT): Probe => ({
  ...{ way, by: 'tcp', host, port, comes },
});
/** The network that begins at host 4 and has `free` host bits. */
const network = (family: Family, free: number): string =>
  `${attackers(family, 4)}/${(family === 4 ? 32 : 128) - free}`;
const criteria = { attempts_per_window: PASSES, window_s: 3600 };
const direction = 'ingress';

const CASES: readonly Case[] = [
  {
    title: 'what goes to a rejected host is refused at home',
    wish: (family) => ({
      action: 'reject',
      target: { ips: [attackers(family, 1)], direction: 'egress' },
    }),
    probes: [tcp('out', 1, 'ECONNREFUSED'), udp('out', 2, SENT), udp('in', 1, SENT)],
  },
  {
    title: 'what goes to a limited host is limited',
    wish: (family) => ({
      ...{ action: 'rate_limit', criteria },
      target: { ips: [attackers(family, 1)], direction: 'egress' },
    }),
    probes: [udp('out', 1, PASSES), udp('out', 2, SENT), udp('in', 1, SENT)],
  },
  {
    title: 'each host of a rejected network is refused, the next one is not',
    wish: (family) => ({ action: 'reject', target: { cidrs: [network(family, 2)], direction } }),
    probes: [
      ...[tcp('in', 3, 'open'), tcp('in', 4, 'ECONNREFUSED')],
      ...[tcp('in', 7, 'ECONNREFUSED'), tcp('in', 8, 'open')],
    ],
  },
  {
    title: 'a limited network is limited, the next host is not',
    wish: (family) => ({
      ...{ action: 'rate_limit', criteria },
      target: { cidrs: [network(family, 2)], direction },
    }),
    probes: [udp('in', 5, PASSES), udp('in', 8, SENT)],
  },
  {
    title: 'one protocol of a network is dropped, the others are not',
    wish: (family) => ({ target: { cidrs: [network(family, 2)], direction, protocols: ['udp'] } }),
    probes: [udp('in', 5, 0), tcp('in', 5, 'open'), udp('in', 8, SENT)],
  },
  {
    title: 'a port of a limited network has one allowance for both of its protocols',
    wish: (family) => ({
      ...{ action: 'rate_limit', criteria },
      target: { cidrs: [network(family, 2)], direction, ports: [PORT] },
    }),
    probes: [udp('in', 6, PASSES), tcp('in', 6, 'timeout'), tcp('in', 7, 'open')],
  },
  // iptables cannot match protocol 0, and refuses it.
  ...[1, 128].map(
    (first): Case => ({
      title: `a network may be dropped for each of the protocols ${first} to ${first + 127}`,
      wish: (family) => {
        const protocols = Array.from({ length: 128 }, (_, k) => `${first + k}`);
        return { target: { cidrs: [network(family, 2)], direction, protocols } };
      },
      probes: [udp('in', 5, first === 1 ? 0 : SENT), udp('in', 8, SENT)],
    }),
  ),
  {
    title: 'a network of two hosts has two',
    wish: (family) => ({ target: { cidrs: [network(family, 1)], direction } }),
    probes: [udp('in', 3, SENT), udp('in', 4, 0), udp('in', 5, 0), udp('in', 6, SENT)],
  },
  {
    title: 'a network of one host has one',
    wish: (family) => ({ target: { cidrs: [network(family, 0)], direction } }),
    probes: [udp('in', 3, SENT), udp('in', 4, 0), udp('in', 5, SENT)],
  },
  {
    title: 'the first and the last port are ports, and name no others',
    wish: (family) => ({
      target: { ips: [attackers(family, 1)], direction, ports: [0, LAST_PORT] },
    }),
    probes: [
      ...[tcp('in', 2, 'ECONNREFUSED', 0), tcp('in', 1, 'timeout', 0)],
      ...[udp('in', 1, 0, LAST_PORT), udp('in', 2, SENT, LAST_PORT), udp('in', 1, SENT)],
    ],
  },
  {
    title: 'a range may begin at the first port or end at the last one',
    wish: (family) => ({
      target: {
        ...{ ips: [attackers(family, 1)], direction },
        ports: [
          { from: 0, to: 9 },
          { from: LAST_PORT - 9, to: LAST_PORT },
        ],
      },
    }),
    probes: [tcp('in', 1, 'timeout', 0), udp('in', 1, SENT), udp('in', 1, 0, LAST_PORT)],
  },
];

const SIDES = KINDS.flatMap((kind) => ([4, 6] as const).map((family) => ({ ...kind, family })));

for (const { name, family, has, needs, backend: backendIn } of SIDES) {
  describe(`${name}, IPv${family} ${needs}`, { concurrent: true, skip: !has }, () => {
    let world: Scene;
    let backend: Backend;
    beforeAll(async () => {
      world = await scene([PORT, LAST_PORT]);
      backend = backendIn(world.victim);
    });
    afterAll(() => world?.remove());
    const comes = async ({ way, by, host, port, comes: due }: Probe): Promise<number | string> => {
      const ends: readonly [Namespace, string][] = [
        [world.attacker, attackers(family, host)],
        [world.victim, VICTIM[family]],
      ];
      const [[sender, from], [receiver, to]] = (way === 'in' ? ends : ends.toReversed()) as [
        [Namespace, string],
        [Namespace, string],
      ];
      if (by === 'udp') return arrivals(sender, receiver, { from, to, port }, SENT);
      const timeoutMs = due === 'timeout' ? DROPPED_MS : ANSWERED_MS;
      return sender.ask({ op: 'tcp', from, to, port, timeoutMs });
    };

    for (const { title, wish, probes } of CASES) {
      test(`${title}, over IPv${family}`, { concurrent: false }, async () => {
        // This replaces the policy of the previous test.
        const outcomes = await backend.restore([entryOf(wish(family))], Date.now());
        expect(outcomes).toMatchObject([{ ok: true }]);
        const found: Probe[] = [];
        for (const probe of probes) found.push({ ...probe, comes: await comes(probe) });
        expect(found).toEqual(probes);
      });
    }
  });
}
