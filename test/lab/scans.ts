/**
 * Port scans: every technique in the nmap manual, and flag combinations that no tool sends. The
 * replies of open, closed and filtered ports follow from RFC 9293 and the firewall, not from the
 * scanner.
 */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { type Address, ICMP, ICMP6, type LabPacket, SCTP, TCP, UDP } from './packet.ts';
import { ephemeral, type Scene, spread } from './scene.ts';
import { talk } from './talk.ts';

const { syn, ack, psh, fin, rst, urg } = TCP_FLAG;

export type Probe = 'syn' | 'connect' | 'fin' | 'null' | 'xmas' | 'ack' | 'maimon' | 'any' | 'udp';
type Fate = 'open' | 'closed' | 'filtered';

const FLAGS = { syn, fin, null: 0, xmas: fin | psh | urg, ack, maimon: fin | ack } as const;
/** Unusual probe flags. A bare RST gets no reply and SYN-ACK is a reply, so both are left out. */
const ODD = [
  syn | fin,
  syn | urg,
  urg,
  psh,
  psh | urg,
  fin | urg,
  syn | psh | urg,
  syn | ack | fin,
];

type Target = { readonly host: Address; readonly port: number; readonly fate: Fate };
type Way = { readonly from: Address; readonly fromPort: number; readonly flags: number };

const answerOf = (flags: number, fate: Fate): number | undefined => {
  if (fate === 'filtered') return undefined;
  const isSyn = (flags & syn) !== 0 && (flags & ack) === 0;
  if ((flags & ack) !== 0) return rst;
  if (fate === 'closed') return rst | ack;
  return isSyn ? syn | ack : undefined;
};

const probeTcp = (scene: Scene, { host, port, fate }: Target, way: Way, atUs: number): void => {
  const { rng, packets } = scene;
  const { from, fromPort, flags } = way;
  const sequence = rng.between(1, 4e9);
  const there = { from, to: host, fromPort, toPort: port, protocol: TCP, window: 1_024 };
  packets.push({ ...there, timeUs: atUs, flags, sequence });
  const answer = answerOf(flags, fate);
  if (answer === undefined) return;
  const back = { from: host, to: from, fromPort: port, toPort: fromPort, protocol: TCP };
  const timeUs = atUs + rng.between(300, 30_000);
  const own = rng.between(1, 4e9);
  packets.push({
    ...{ ...back, timeUs, flags: answer, sequence: own, acknowledgement: sequence + 1 },
  });
  // The scanner's kernel does not know the connection, so it resets it.
  if ((answer & syn) !== 0) {
    packets.push({ ...there, timeUs: timeUs + 150, flags: rst, sequence: sequence + 1 });
  }
};

const connect = (scene: Scene, { host, port, fate }: Target, from: Address, atUs: number): void => {
  if (fate !== 'open') {
    const way = { from, fromPort: ephemeral(scene.rng), flags: syn };
    return probeTcp(scene, { host, port, fate }, way, atUs);
  }
  const line = talk(scene, { client: from, server: host, port, atUs, tripUs: 4_000 });
  line.open();
  if (scene.rng.unit() < 0.7) line.reset('client');
  else line.close('client');
};

const probeUdp = (scene: Scene, target: Target, way: Way, atUs: number): void => {
  const { rng, packets, isV6 } = scene;
  const { host, port, fate } = target;
  const payload = rng.pick([0, 0, 12, 40]);
  const there = { from: way.from, to: host, fromPort: way.fromPort, toPort: port, protocol: UDP };
  packets.push({ ...there, timeUs: atUs, payload });
  if (fate !== 'closed') return;
  const unreachable: LabPacket = {
    ...{ timeUs: atUs + rng.between(300, 9_000), from: host, to: way.from, payload: 28 + payload },
    ...{ protocol: isV6 ? ICMP6 : ICMP, icmpType: isV6 ? 1 : 3, icmpCode: isV6 ? 4 : 3 },
  };
  packets.push(unreachable);
};

/** The hosts and ports to probe, in order. */
const targetsOf = (scene: Scene, kind: 'vertical' | 'horizontal', count: number): Target[] => {
  const { rng, inside } = scene;
  const openShare = spread(rng, 0.005, kind === 'vertical' ? 0.05 : 0.25);
  const filteredShare = rng.pick([0, 0.2, 0.9, 1]);
  const fate = (): Fate =>
    rng.unit() < openShare ? 'open' : rng.unit() < filteredShare ? 'filtered' : 'closed';
  const victim = inside(rng.between(2, 250));
  const one = rng.pick([22, 23, 80, 443, 445, 1433, 3389, 5060, 6379, rng.between(1, 65_535)]);
  const first = rng.between(1, 20_000);
  const stride = rng.pick([1, 1, 3, 7, 61]);
  const targets = Array.from({ length: count }, (_, i) =>
    kind === 'vertical'
      ? { host: victim, port: 1 + ((first + i * stride) % 65_535), fate: fate() }
      : { host: inside(1 + ((first + i) % 250)), port: one, fate: fate() },
  );
  if (rng.unit() < 0.5) return targets;
  const keyed = targets.map((target) => ({ target, key: rng.unit() }));
  return keyed.toSorted((a, b) => a.key - b.key).map(({ target }) => target);
};

const PROBES_FAST = [150, 900] as const;
const PROBES_SLOW = [90, 240] as const;

type Manner = {
  readonly probe: Probe;
  readonly kind: 'vertical' | 'horizontal';
  readonly slow: boolean;
};

/** Fast: 30 to 2,000 probes a second. Slow: one every 0.3 to 2 s, as nmap's polite template. */
export const sweep = (scene: Scene, manner: Manner, from: Address, beginsUs: number): void => {
  const { rng } = scene;
  const { probe, kind, slow } = manner;
  const perSecond = slow ? spread(rng, 0.5, 3.3) : spread(rng, 30, 2_000);
  const [low, high] = slow ? PROBES_SLOW : PROBES_FAST;
  const count = Math.min(rng.between(low, high), kind === 'horizontal' ? 245 : high);
  const fixed = rng.unit() < 0.5 ? ephemeral(rng) : undefined;
  const flags = probe === 'any' ? rng.pick(ODD as [number, ...number[]]) : undefined;
  let atUs = beginsUs;
  for (const target of targetsOf(scene, kind, count)) {
    const fromPort = fixed ?? ephemeral(rng);
    if (probe === 'connect') connect(scene, target, from, atUs);
    else if (probe === 'udp') probeUdp(scene, target, { from, fromPort, flags: 0 }, atUs);
    else {
      const own = flags ?? FLAGS[probe as keyof typeof FLAGS];
      probeTcp(scene, target, { from, fromPort, flags: own }, atUs);
    }
    atUs += Math.round((1e6 / perSecond) * (0.5 + rng.unit()));
  }
};

export const scan =
  (probe: Probe, kind: 'vertical' | 'horizontal', slow: boolean) =>
  (scene: Scene): void => {
    const { rng, inside, outside, beganUs } = scene;
    const from = rng.unit() < 0.25 ? inside(251) : outside();
    sweep(scene, { probe, kind, slow }, from, beganUs + 2e6);
  };

const [IPV4, IPV6] = [4, 41];
/** IP protocols to skip: they need a header of their own, or would be parsed as a tunnel. */
const SPOKEN: ReadonlySet<number> = new Set([
  ICMP,
  TCP,
  UDP,
  ICMP6,
  IPV4,
  IPV6,
  0,
  43,
  44,
  47,
  51,
  60,
]);

/** An IP protocol scan or an SCTP port scan. The host returns ICMP errors or stays silent. */
export const protocolScan = (scene: Scene): void => {
  const { rng, inside, outside, beganUs, packets, isV6 } = scene;
  const ends = { from: outside(), to: inside(rng.between(2, 250)) };
  const isTold = rng.unit() < 0.5;
  const ofPorts = rng.unit() < 0.5;
  const everyUs = 1e6 / spread(rng, 3, 300);
  for (let i = 0; i < 200; i += 1) {
    if (!ofPorts && SPOKEN.has(i)) continue;
    const timeUs = Math.round(beganUs + 2e6 + i * everyUs);
    const asked = ofPorts ? { protocol: SCTP, toPort: 1 + i * 3 } : { protocol: i };
    packets.push({ ...ends, ...asked, fromPort: 50_000, timeUs, payload: ofPorts ? 32 : 0 });
    if (!isTold) continue;
    const told = { protocol: isV6 ? ICMP6 : ICMP, icmpType: isV6 ? 4 : 3, icmpCode: isV6 ? 1 : 2 };
    packets.push({ ...told, from: ends.to, to: ends.from, timeUs: timeUs + 900, payload: 28 });
  }
};

/** Methods that scanners use to fingerprint a web server or to find forgotten files. */
const METHODS = ['GET', 'GET', 'GET', 'HEAD', 'POST', 'OPTIONS', 'PROPFIND'] as const;
const REFUSALS = ['404 Not Found', '404 Not Found', '403 Forbidden', '405 Not Allowed'] as const;

/**
 * Service detection and path enumeration on a web server, over complete connections to one or two
 * ports. nmap's scripts send two dozen requests, and word list tools thousands.
 */
export const webScan = (scene: Scene): void => {
  const { rng, inside, outside, beganUs } = scene;
  const [client, server] = [outside(), inside(rng.between(2, 250))];
  const ports = rng.pick([[80], [80, 443], [8080], [rng.between(1_024, 65_535)]]);
  const count = Math.round(spread(rng, 24, 600));
  const perSecond = spread(rng, 1, 60);
  const foundShare = spread(rng, 0.01, 0.3);
  const each = rng.pick([1, 1, 20]);
  let line = talk(scene, { client, server, port: ports[0]!, atUs: beganUs + 2e6 });
  line.open();
  for (let i = 0; i < count; i += 1) {
    const atUs = beganUs + 2e6 + (i / perSecond) * 1e6;
    if (i > 0 && i % each === 0) {
      line.close('client');
      line = talk(scene, { client, server, port: rng.pick(ports as [number]), atUs });
      line.open();
    }
    line.wait(Math.max(0, atUs - line.nowUs()));
    const word = rng.between(1e6, 9e9).toString(36);
    line.say('client', rng.between(40, 400), `${rng.pick(METHODS)} /${word} HTTP/1.1\r\n`);
    const isThere = rng.unit() < foundShare;
    const status = isThere ? '200 OK' : rng.pick(REFUSALS);
    line.say('server', rng.between(150, 4_000), `HTTP/1.1 ${status}`);
  }
  line.close('client');
};
