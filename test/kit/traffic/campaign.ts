/**
 * A capture for load tests: many hosts in turn run a connect scan against one server. Each scanner
 * is a separate incident, and no address is spoofed.
 */
import { attackPackets } from '#actors/telemetry/synthetic/attacks.ts';
import { random } from '#actors/telemetry/synthetic/random.ts';
import type { Host, Planned } from '#actors/telemetry/synthetic/session.ts';
import { type Captured, ethernet, FLAGS, ip4, pcap, tcp } from './packets.ts';

const SERVER = '10.20.0.1';
const PORTS = 80;
const OPEN = [22, 80];
const PROTOCOL_TCP = 6;
const STEP_US = 5000;

const scannerAddress = (index: number): string =>
  `198.18.${Math.floor(index / 250)}.${1 + (index % 250)}`;

/** Initial sequence numbers: a connection is complete when each side has acknowledged that of the other. */
const [OURS, THEIRS] = [1000, 5000];

/** One connect() to `port`: a handshake and a reset if it is open, SYN and RST if it is closed. */
const attempt = (scanner: string, port: number, timeUs: number, from: number): Captured[] => {
  const out = (flags: string, after: number, numbers: object): Captured => ({
    timeUs: timeUs + after,
    frame: ethernet(ip4(scanner, SERVER, PROTOCOL_TCP, tcp({ from, to: port, flags, ...numbers }))),
  });
  const back = (flags: string, after: number, sequence: number): Captured => {
    const segment = tcp({ from: port, to: from, flags, sequence, acknowledgement: OURS + 1 });
    const frame = ethernet(ip4(SERVER, scanner, PROTOCOL_TCP, segment));
    return { timeUs: timeUs + after, frame };
  };
  const first = out('S', 0, { sequence: OURS });
  if (!OPEN.includes(port)) return [first, back('RA', 200, 0)];
  const met = { sequence: OURS + 1, acknowledgement: THEIRS + 1 };
  return [first, back('SA', 200, THEIRS), out('A', 400, met), out('RA', 600, met)];
};

const START_MS = 1_780_000_000_000;

const scans = (scanners: number, everyMs: number, startMs: number): Captured[] => {
  const packets: Captured[] = [];
  for (let index = 0; index < scanners; index++) {
    const beganUs = (startMs + index * everyMs) * 1000;
    const scanner = scannerAddress(index);
    for (let port = 1; port <= PORTS; port++) {
      packets.push(...attempt(scanner, port + 10, beganUs + port * STEP_US, 40_000 + port));
    }
  }
  return packets;
};

const inOrder = (packets: readonly Captured[]): Uint8Array =>
  pcap(packets.toSorted((a, b) => a.timeUs - b.timeUs));

/** The bytes of a libpcap file with `scanners` scans, one beginning every `everyMs`. */
export const campaign = (scanners: number, everyMs = 50, startMs = START_MS): Uint8Array =>
  inOrder(scans(scanners, everyMs, startMs));

const textOf = (host: Host): string =>
  [24, 16, 8, 0].map((shift) => (host >>> shift) & 0xff).join('.');

const TCP_HEADER_BYTES = 20;
const IP_HEADER_BYTES = 20;
const ETHERNET_BYTES = 14;

const framed = (one: Planned): Captured => {
  const flags = Object.keys(FLAGS).filter((letter) => (one.flags & (FLAGS[letter] ?? 0)) !== 0);
  const segment = tcp({
    from: one.sourcePort,
    to: one.destinationPort,
    flags: flags.join(''),
    sequence: one.sequence,
    acknowledgement: one.acknowledgement,
    window: one.windowBytes,
    optionBytes: one.headerBytes - TCP_HEADER_BYTES,
    payload: one.payloadBytes,
  });
  const datagram = ip4(textOf(one.source), textOf(one.destination), PROTOCOL_TCP, segment);
  // The payload is only filler, so this capture keeps just the headers, as many real ones do.
  return {
    timeUs: one.timeUs,
    frame: ethernet(datagram),
    snap: ETHERNET_BYTES + IP_HEADER_BYTES + one.headerBytes,
  };
};

/**
 * Attacks of one kind barely overlap. Floods are few, because each has thousands of packets that
 * every test node must read.
 */
const KINDS = [
  { attack: 'brute_force', count: 2, everyMs: 1200 },
  { attack: 'http_flood', count: 1, everyMs: 3000 },
  { attack: 'syn_flood', count: 1, everyMs: 3000 },
  { attack: 'port_scan', count: 3, everyMs: 1500 },
] as const;

/**
 * The scans of `campaign`, plus password guessing, an HTTP flood and a spoofed SYN flood. The
 * output is deterministic.
 */
export const mixedCampaign = (scanners: number, everyMs: number): Uint8Array => {
  const chance = random(7);
  const others = KINDS.flatMap(({ attack, count, everyMs: apartMs }) =>
    Array.from({ length: count }, (_, k) =>
      attackPackets(chance, attack, (START_MS + k * apartMs) * 1000).map(framed),
    ).flat(),
  );
  return inOrder([...scans(scanners, everyMs, START_MS), ...others]);
};
