/**
 * Floods of unsolicited traffic. An attacker can choose rates, sources, ports and sizes, but cannot
 * avoid sending more than the victim can use.
 */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { parseIp } from '#proto/ip.ts';
import { type Address, ARP, ICMP, ICMP6, type LabPacket, TCP, UDP } from './packet.ts';
import { type Scene, spread } from './scene.ts';
import { ask } from './talk.ts';

const { syn, ack, psh, fin, rst, urg } = TCP_FLAG;

/** Seconds of flood in a capture. */
const LASTS_S = 2.5;
const PER_SECOND = [500, 4_000] as const;

type Shape = (scene: Scene) => () => Omit<LabPacket, 'timeUs' | 'to'>;

/** Floods one host. `shape` makes its packets, which can also be sent elsewhere. */
type Flood = ((scene: Scene) => void) & { readonly shape: Shape };

const flood = (shape: Shape): Flood => {
  const make = (scene: Scene): void => {
    const { rng, inside, beganUs, packets } = scene;
    const victim = inside(rng.between(2, 250));
    const next = shape(scene);
    const gapUs = 1e6 / spread(rng, ...PER_SECOND);
    const count = Math.round((LASTS_S * 1e6) / gapUs);
    for (let i = 0; i < count; i += 1) {
      const timeUs = Math.round(beganUs + 2e6 + gapUs * (i + rng.unit()));
      packets.push({ ...next(), timeUs, to: victim });
    }
  };
  return Object.assign(make, { shape });
};

type Senders = { readonly next: () => Address; readonly areMany: boolean };

/** Picks the sources: one host, a few, a botnet, or random spoofed addresses. */
const sourcesOf = (scene: Scene): Senders => {
  const { rng, outside } = scene;
  const count = rng.pick([1, rng.between(2, 9), rng.between(10, 200), 0]);
  if (count === 0) return { next: outside, areMany: true };
  const bots = Array.from({ length: count }, outside);
  return { next: () => bots[rng.between(0, count - 1)]!, areMany: count >= 10 };
};

/**
 * Picks the target ports: one, a few, or random ones. Random ports are used only with many sources,
 * because a few hosts that send one packet to each port are scanners at any speed.
 */
const portsOf = ({ rng }: Scene, { areMany }: Senders): (() => number) => {
  const ports = Array.from({ length: rng.pick([1, 1, 4]) }, () =>
    rng.pick([80, 443, 22, 53, 25565, rng.between(1, 65_535)]),
  );
  if (rng.unit() < 0.4 && areMany) return () => rng.between(1, 65_535);
  return () => ports[rng.between(0, ports.length - 1)]!;
};

const tcpFlood = (flagsOf: (scene: Scene) => () => number, sizes: readonly number[] = [0]) =>
  flood((scene) => {
    const { rng } = scene;
    const sources = sourcesOf(scene);
    const [port, flags] = [portsOf(scene, sources), flagsOf(scene)];
    const payload = rng.pick(sizes as [number, ...number[]]);
    return () => ({
      ...{ from: sources.next(), fromPort: rng.between(1_024, 65_535), toPort: port(), payload },
      ...{ protocol: TCP, flags: flags(), window: rng.between(0, 65_535) },
      ...{ sequence: rng.between(0, 4e9), acknowledgement: rng.between(0, 4e9) },
    });
  });

export const synFlood = tcpFlood(() => () => syn);
export const ackFlood = tcpFlood(({ rng }) => rng.pick([() => ack, () => ack | psh]), [0, 0, 900]);
export const rstFlood = tcpFlood(({ rng }) => rng.pick([() => rst, () => rst | ack]));
export const flagFlood = tcpFlood(({ rng }) => {
  const one = rng.pick([fin, fin | ack, 0, fin | psh | urg, urg, syn | fin, syn | ack | urg]);
  return rng.unit() < 0.5 ? () => one : () => rng.between(0, 63);
});

/**
 * Servers answer SYNs that were spoofed with the victim's address (Bock et al., USENIX Security
 * 2021, and earlier work).
 */
export const synAckReflection = flood((scene) => {
  const { rng, outside } = scene;
  const servers = Array.from({ length: rng.between(20, 400) }, outside);
  const service = rng.pick([80, 443, 22, 179, 25]);
  return () => ({
    ...{ from: servers[rng.between(0, servers.length - 1)]!, fromPort: service, protocol: TCP },
    ...{ toPort: rng.between(1_024, 65_535), flags: syn | ack },
    ...{ sequence: rng.between(0, 4e9), acknowledgement: rng.between(0, 4e9) },
  });
});

export const udpFlood = flood((scene) => {
  const { rng } = scene;
  const sources = sourcesOf(scene);
  const port = portsOf(scene, sources);
  const payload = rng.pick([0, 1, rng.between(2, 500), 1_400]);
  const fromPort = rng.unit() < 0.3 ? rng.between(1_024, 65_535) : undefined;
  return () => ({
    ...{ from: sources.next(), fromPort: fromPort ?? rng.between(1_024, 65_535) },
    ...{ toPort: port(), protocol: UDP, payload },
  });
});

export const icmpFlood = flood((scene) => {
  const { rng, isV6 } = scene;
  const sources = sourcesOf(scene);
  const icmpType = isV6 ? rng.pick([128, 129, 1]) : rng.pick([8, 8, 0, 3, 13]);
  const payload = rng.pick([0, 56, 1_000]);
  return () => ({ from: sources.next(), protocol: isV6 ? ICMP6 : ICMP, icmpType, payload });
});

/** IP fragments whose first fragment never arrives. */
export const fragmentFlood = flood((scene) => {
  const { rng } = scene;
  const sources = sourcesOf(scene);
  const protocol = rng.pick([UDP, TCP, ICMP]);
  const payload = rng.pick([8, 512, 1_480]);
  return () => ({
    ...{ from: sources.next(), protocol, payload, fragmentAt: 8 * rng.between(1, 8_000) },
    moreFragments: rng.unit() < 0.7,
  });
});

/** A flood with an unusual IP protocol: GRE, ESP, SCTP, or a random number. */
export const protocolFlood = flood((scene) => {
  const { rng } = scene;
  const sources = sourcesOf(scene);
  const protocol = rng.pick([47, 50, 132, rng.between(140, 252)]);
  const payload = rng.between(16, 1_000);
  return () => ({ from: sources.next(), protocol, payload });
});

type Amplifier = readonly [port: number, bytes: number];

/** UDP ports and response sizes of the amplifiers in CISA TA14-017A, and of some found later. */
const AMPLIFIERS: readonly [Amplifier, ...Amplifier[]] = [
  [53, 1_200],
  [53, 460],
  [123, 440],
  [1900, 320],
  [161, 900],
  [389, 1_400],
  [11211, 1_400],
  [19, 1_020],
  [3702, 700],
  [5683, 500],
  [3283, 1_006],
  [17185, 300],
  [37810, 700],
  [10074, 1_100],
];

export const amplification = flood((scene) => {
  const { rng, outside } = scene;
  const servers = Array.from({ length: rng.between(15, 500) }, outside);
  const [fromPort, bytes] = rng.pick(AMPLIFIERS);
  const toPort = rng.unit() < 0.5 ? rng.between(1_024, 65_535) : undefined;
  return () => ({
    ...{ from: servers[rng.between(0, servers.length - 1)]!, fromPort, protocol: UDP },
    ...{ toPort: toPort ?? rng.between(1_024, 65_535) },
    payload: Math.round(bytes * (0.8 + 0.2 * rng.unit())),
  });
});

/** Amplification as a reflector sees it: the requests are spoofed with the victim's address. */
export const reflecting = (scene: Scene): void => {
  const { rng, outside, inside, beganUs } = scene;
  const ends = { client: outside(), server: inside(rng.between(2, 250)) };
  const [port, bytes] = rng.pick([
    [123, 440],
    [389, 1_400],
    [11211, 1_400],
    [19, 1_020],
  ]);
  const gapUs = 1e6 / spread(rng, 60, 600);
  for (let i = 0; i < 8e6 / gapUs; i += 1) {
    ask(scene, { ...ends, port, atUs: beganUs + 2e6 + i * gapUs, tripUs: 300 }, 40, bytes);
  }
};

/**
 * DHCP starvation: one machine requests lease after lease, each for a new MAC address (Yersinia,
 * DHCPig). A DHCP client has no IP address yet, so all requests come from 0.0.0.0.
 */
export const starvation = (scene: Scene): void => {
  const { rng, beganUs, packets } = scene;
  const perSecond = spread(rng, 40, 1_500);
  const [nobody, everybody] = [new Uint8Array(16), new Uint8Array(16)].map((address, k) => {
    address.fill(0xff, 10, 12);
    if (k === 1) address.fill(0xff, 12);
    return address;
  }) as [Address, Address];
  for (let i = 0; i < Math.min(3_000, 8 * perSecond); i += 1) {
    const name = Array.from({ length: 6 }, () => String.fromCharCode(rng.between(0, 255)));
    packets.push({
      ...{ timeUs: Math.round(beganUs + 2e6 + (i / perSecond) * 1e6), from: nobody, to: everybody },
      ...{ fromPort: 68, toPort: 67, protocol: UDP, payload: 300 },
      text: `\x01\x01\x06${'\0'.repeat(25)}${name.join('')}`,
    });
  }
};

const ALL_NODES = parseIp('ff02::1')!;

/** Rogue router or neighbour advertisements to all nodes disrupt routing (RFC 6104; THC-IPv6). */
export const routerStorm = (scene: Scene): void => {
  const { rng, beganUs, packets } = scene;
  const perSecond = spread(rng, ...PER_SECOND);
  const icmpType = rng.pick([134, 134, 136]);
  const isOne = rng.unit() < 0.3;
  const made = (): Address => parseIp(`fe80::${rng.between(1, 65_535).toString(16)}`)!;
  const one = made();
  for (let i = 0; i < LASTS_S * perSecond; i += 1) {
    const timeUs = Math.round(beganUs + 2e6 + (1e6 / perSecond) * (i + rng.unit()));
    const ends = { from: isOne ? one : made(), to: ALL_NODES, protocol: ICMP6 };
    packets.push({ ...ends, timeUs, icmpType, payload: rng.between(16, 100), ttl: 255 });
  }
};

/** More ARP messages than a large network sends when it starts up. */
const ARP_MESSAGES = 12_000;

/**
 * An ARP storm. A switching loop repeats a few messages, and so does a program that keeps asking
 * for one host or announcing itself. Other tools spoof a new local or external sender each time.
 */
export const arpStorm = (scene: Scene): void => {
  const { rng, inside, outside, beganUs, packets } = scene;
  const gapUs = 1e6 / spread(rng, ...PER_SECOND);
  const protocol = rng.pick([ARP.question, ARP.question, ARP.answer]);
  const sender = rng.pick([() => inside(rng.between(2, 250)), outside]);
  const isAnnounced = rng.unit() < 0.3;
  const made = (): Omit<LabPacket, 'timeUs'> => {
    const from = sender();
    return { from, to: isAnnounced ? from : inside(1), protocol };
  };
  const caught = Array.from({ length: rng.pick([0, 1, rng.between(2, 12)]) }, made);
  for (let i = 0; i < ARP_MESSAGES; i += 1) {
    const message = caught.length === 0 ? made() : caught[i % caught.length]!;
    packets.push({ ...message, timeUs: Math.round(beganUs + 2e6 + gapUs * (i + rng.unit())) });
  }
};
