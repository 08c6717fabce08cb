/** Distributed floods of 30,000 to 300,000 packets a second. At full size, that is 0.3 to 3 Gbit/s. */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { ICMP, TCP, UDP } from '../packet.ts';
import { spread } from '../scene.ts';
import { answersTo } from '../victim.ts';
import { AFTER, type Link, type Sample, sample } from './link.ts';

const { syn, ack, psh, fin, rst, urg } = TCP_FLAG;

/** A port that is left out is random. */
type Vector = Omit<Sample, 'from' | 'to'>;

const flood =
  (vectorOf: (link: Link) => Vector) =>
  (link: Link): void => {
    const { rng, outside, server, packets } = link;
    const vector = vectorOf(link);
    const anyPort = (): number => rng.between(1_024, 65_535);
    const bots = Array.from({ length: Math.round(spread(rng, 50, 5_000)) }, outside);
    const isForged = vector.fromPort === undefined && rng.unit() < 0.3;
    const fixedPort = rng.unit() < 0.3 ? anyPort() : undefined;
    const hasPorts = vector.protocol === TCP || vector.protocol === UDP;
    const before = packets.length;
    sample(link, AFTER, spread(rng, 30_000, 300_000), () => ({
      from: isForged ? outside() : bots[rng.between(0, bots.length - 1)]!,
      to: server,
      ...(hasPorts && { fromPort: fixedPort ?? anyPort(), toPort: anyPort() }),
      ...vector,
    }));
    if (rng.unit() < 0.5) for (const one of packets.slice(before)) packets.push(...answersTo(one));
  };

const segments = (flags: readonly [number, ...number[]], payload = 0) =>
  flood(({ rng }) => ({ protocol: TCP, flags: rng.pick(flags), toPort: 443, payload }));

export const SAMPLED_FLOODS = {
  syn: segments([syn]),
  'syn-ack': flood(() => ({ protocol: TCP, flags: syn | ack, fromPort: 443 })),
  flags: segments([rst, rst | ack, fin | ack, fin | psh | urg]),
  ack: segments([ack, 0]),
  data: segments([ack | psh], 900),
  udp: flood(({ rng }) => ({
    ...{ protocol: UDP, payload: rng.between(1, 1_400) },
    ...rng.pick<Partial<Vector>>([{}, { toPort: 443 }, { toPort: 27_015 }]),
  })),
  'misplaced-udp': flood(({ rng }) => ({
    ...{ protocol: UDP, payload: 1_400 },
    ...rng.pick([{ toPort: 80 }, { toPort: 53 }, { payload: 0 }]),
  })),
  amplification: flood(({ rng }) => ({
    protocol: UDP,
    ...rng.pick<Partial<Vector>>([{}, { toPort: 80 }, { toPort: 443 }]),
    ...rng.pick([
      { fromPort: 53, payload: 1_400 },
      { fromPort: 123, payload: 440 },
      { fromPort: 1_900, payload: 320 },
      { fromPort: 11_211, payload: 1_400 },
    ]),
  })),
  fragments: flood(({ rng }) => ({
    protocol: rng.pick([UDP, TCP]),
    fragmentAt: 1_480,
    payload: 1_480,
  })),
  icmp: flood(({ rng }) => ({ protocol: ICMP, icmpType: rng.pick([8, 0, 3]), payload: 56 })),
  protocols: flood(({ rng }) => ({ protocol: rng.pick([47, 50, 200]), payload: 540 })),
} as const;
