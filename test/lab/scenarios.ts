/** The lab's scenarios. Each has a name, a class label and a function that generates packets. */
import { random } from '#actors/telemetry/synthetic/random.ts';
import { type Allowed, hourlyScans, ROUNDS, scannerAllowed } from './allowed-scanner.ts';
import { carpetBombing } from './carpet-bombing.ts';
import { EXPLOITS, exploiting, obeying, wordy } from './exploits.ts';
import * as floods from './floods.ts';
import { before, callbacks, pingChannel, spreading, theft } from './intruders.ts';
import { guessing, guessingBotnet, type Service } from './logins.ts';
import { LOOKALIKES } from './lookalikes.ts';
import { nameless, ordinaryDay } from './nameless.ts';
import { nameChannel, nameFlood, nameSearch } from './names.ts';
import {
  blindReports,
  disguised,
  hiddenChat,
  idlePolls,
  madeUpReports,
  pushed,
  recruiting,
  remoteStart,
} from './orders.ts';
import { browse, HABITS, monitoring, resolve } from './ordinary.ts';
import { captureOf, type LabPacket } from './packet.ts';
import type { Timeouts } from './router.ts';
import type { RouterQuirk } from './router-quirks.ts';
import { routines } from './routines.ts';
import { type Probe, protocolScan, scan, webScan } from './scans.ts';
import { insideOf, newScene, recorded, type Scene, type Views } from './scene.ts';
import { rushHour } from './services.ts';
import {
  fewVisitors,
  homePages,
  httpBotnet,
  httpFlood,
  silentConnections,
  slowBotnet,
  slowloris,
  slowPost,
} from './web.ts';

export type Scenario = {
  readonly name: string;
  /** The class label, as used in file names: `<class>__lab-<name>__<split>-<variant>.pcap`. */
  readonly class: string;
  /** Another class that the attack belongs to. An incident of that class is not false, but does not count as finding the attack. */
  readonly alsoClass?: string;
  readonly views: Views;
  /** Generates the background traffic before and during the attack. */
  readonly past?: (scene: Scene) => void;
  readonly make: (scene: Scene) => void;
  /** Overrides which packets the sensor captures, for example to simulate a faulty mirror port. */
  readonly heard?: (scene: Scene) => readonly LabPacket[];
  /** `heard` keeps only one direction. */
  readonly oneWay?: boolean;
  /**
   * Gives the sensor records instead of packets: a router's flow export, simulated Zeek or Suricata
   * (`eve`) logs, or the log of the real Suricata.
   */
  readonly toldBy?: 'router' | 'zeek' | 'eve' | 'suricata' | undefined;
  /** The router samples 1 in `sampling` packets. */
  readonly sampling?: number;
  readonly quirk?: RouterQuirk | undefined;
  readonly timeouts?: Timeouts | undefined;
  /** The right incident names the source and no target: there are many, or the target is a bystander. */
  readonly ofSource?: boolean;
  /** The address that an operator allows during the scenario. It must not draw random numbers. */
  readonly allowed?: (scene: Scene) => Allowed;
};

const ANY: Views = { oneWay: true, v6: true };
const V4: Views = { oneWay: true, v6: false };
const BOTH_WAYS: Views = { oneWay: false, v6: true };
const OFFICE: Views = { oneWay: false, v6: false };

const PROBES: readonly Probe[] = [
  'syn',
  'connect',
  'fin',
  'null',
  'xmas',
  'ack',
  'maimon',
  'any',
  'udp',
];
const SERVICES: readonly [Service, ...Service[]] = [
  ...(['ssh', 'ftp', 'smtp', 'imap', 'pop3', 'http'] as const),
  ...(['telnet', 'mysql', 'rdp', 'vnc', 'form'] as const),
];

const scans: readonly Scenario[] = PROBES.flatMap((probe) =>
  (['vertical', 'horizontal'] as const).flatMap((kind) =>
    [false, true].map((slow) => ({
      name: `${kind}-${probe}${slow ? '-slow' : ''}`,
      class: 'port_scan',
      views: probe === 'connect' ? BOTH_WAYS : ANY,
      make: scan(probe, kind, slow),
    })),
  ),
);

const questions: readonly Scenario[] = [
  { name: 'web-scan', class: 'port_scan', views: BOTH_WAYS, make: webScan },
  { name: 'protocol-scan', class: 'port_scan', views: ANY, make: protocolScan },
];

const denials: readonly Scenario[] = (
  [
    ['syn-flood', floods.synFlood, ANY],
    ['ack-flood', floods.ackFlood, ANY],
    ['rst-flood', floods.rstFlood, ANY],
    ['flag-flood', floods.flagFlood, ANY],
    ['syn-ack-reflection', floods.synAckReflection, ANY],
    ['udp-flood', floods.udpFlood, ANY],
    ['icmp-flood', floods.icmpFlood, ANY],
    ['fragment-flood', floods.fragmentFlood, V4],
    ['protocol-flood', floods.protocolFlood, ANY],
    ['amplification', floods.amplification, ANY],
    ['carpet-bombing', carpetBombing, ANY],
    ['reflector', floods.reflecting, BOTH_WAYS],
    ['dhcp-starvation', floods.starvation, OFFICE],
    ['arp-storm', floods.arpStorm, OFFICE],
    ['router-storm', floods.routerStorm, OFFICE],
    ['name-flood', nameFlood, BOTH_WAYS],
    ['http-flood', httpFlood, BOTH_WAYS],
    ['home-pages', homePages, BOTH_WAYS],
    ['silent-connections', silentConnections, BOTH_WAYS],
    ['slow-headers', slowloris, BOTH_WAYS],
    ['slow-body', slowPost, BOTH_WAYS],
    ['slow-botnet', slowBotnet, BOTH_WAYS],
  ] as const
).map(([name, make, views]) => ({ name, class: 'ddos', views, make }));

const guesses: readonly Scenario[] = SERVICES.flatMap((service) =>
  [true, false].map((usual) => ({
    name: `${service}${usual ? '' : '-elsewhere'}`,
    class: 'brute_force',
    views: BOTH_WAYS,
    make: guessing(service, usual),
  })),
);

const intruders: readonly Scenario[] = [
  { name: 'callbacks', class: 'c2', views: OFFICE, past: before(2), make: callbacks },
  {
    ...{ name: 'spreading', class: 'lateral', views: OFFICE, past: before(2), make: spreading },
    ofSource: true,
  },
  ...(
    [
      ['name-channel', nameChannel],
      ['name-search', nameSearch],
    ] as const
  ).map(([name, make]) => ({
    ...{ name, class: 'c2', views: OFFICE, past: before(1), make, ofSource: true },
  })),
  ...(
    [
      ['made-up-reports', 'c2', madeUpReports],
      ['blind-reports', 'c2', blindReports],
      ['disguised-program', 'c2', disguised],
      ['pushed-program', 'c2', pushed],
      ['hidden-chat', 'c2', hiddenChat],
      ['idle-polls', 'c2', idlePolls],
      ['remote-start', 'lateral', remoteStart],
    ] as const
  ).map(([name, of, make]) => ({ name, class: of, views: OFFICE, make })),
  // A worm finds its victims by a horizontal scan.
  { name: 'recruiting', class: 'c2', alsoClass: 'port_scan', views: OFFICE, make: recruiting },
  { name: 'ping-channel', class: 'c2', views: BOTH_WAYS, make: pingChannel },
  { name: 'theft', class: 'exfil', views: OFFICE, past: before(26), make: theft },
  { name: 'nameless', class: 'anomaly', views: OFFICE, past: ordinaryDay, make: nameless },
];

const exploits: readonly Scenario[] = [
  ...EXPLOITS.map((kind) => ({
    ...{ name: `web-${kind}`, class: 'web', views: ANY, make: exploiting(kind), ofSource: true },
  })),
  { name: 'reverse-shell', class: 'c2', views: BOTH_WAYS, make: obeying, ofSource: true },
];

/** A hundred benign web sessions in an hour, all with attack-like strings. */
const writing = (scene: Scene): void => {
  for (let i = 0; i < 100; i += 1) wordy(scene, scene.beganUs + scene.rng.between(0, 3_600) * 1e6);
};

/** Office traffic for `lastsS` seconds, with each activity at random times. */
const office =
  (lastsS: number, habits = HABITS) =>
  (scene: Scene): void => {
    const { rng, beganUs } = scene;
    const pace = 0.5 + 1.5 * rng.unit();
    for (const [habit, everyS] of habits) {
      let atUs = beganUs + rng.gapUs(1 / (everyS * pace));
      while (atUs < beganUs + lastsS * 1e6) {
        habit(scene, atUs);
        atUs += rng.gapUs(1 / (everyS * pace));
      }
    }
  };

const ordinary: readonly Scenario[] = [
  { name: 'office-hour', class: 'benign', views: OFFICE, make: office(3_600) },
  { name: 'coffee-break', class: 'benign', views: OFFICE, make: office(600) },
  { name: 'lookalikes', class: 'benign', views: OFFICE, make: office(3_600, LOOKALIKES) },
  { name: 'rush-hour', class: 'benign', views: OFFICE, make: rushHour },
  { name: 'attack-words', class: 'benign', views: OFFICE, make: writing },
  { name: 'working-week', class: 'benign', views: OFFICE, make: routines(100) },
  // An authorised scan is still a scan, so reporting it is not a false alarm.
  {
    ...{ name: 'allowed-scanner', class: 'allowed_scan', views: OFFICE },
    ...{ past: routines(ROUNDS), make: hourlyScans, allowed: scannerAllowed },
  },
];

export const SCENARIOS: readonly Scenario[] = [
  ...scans,
  ...questions,
  ...denials,
  { name: 'http-botnet', class: 'ddos', views: BOTH_WAYS, past: fewVisitors, make: httpBotnet },
  ...guesses,
  { name: 'login-botnet', class: 'brute_force', views: BOTH_WAYS, make: guessingBotnet(SERVICES) },
  ...intruders,
  ...exploits,
  ...ordinary,
];

export const scenarioNamed = (name: string): Scenario => {
  const scenario = SCENARIOS.find((one) => one.name === name);
  if (scenario === undefined) throw new Error(`the lab has no scenario ${name}`);
  return scenario;
};

/** Adds benign traffic, so that an attack is not detected just by being the only traffic. */
const company = (scene: Scene): void => {
  const { beganUs } = scene;
  for (let i = 0; i < 4; i += 1) browse(scene, beganUs + i * 1_300_000);
  resolve(scene, beganUs + 1e6);
  if (scene.rng.unit() < 0.3) monitoring(scene, beganUs);
};

/**
 * Rules are tuned on development seeds only, and published figures are measured on test seeds. Both
 * draw from the same ranges.
 */
export const SPLITS = { development: 0x0d, test: 0x7e } as const;
export type Split = keyof typeof SPLITS;

export const seedOf = (split: Split, scenario: string, variant: number): number => {
  let hash = SPLITS[split];
  for (const letter of `${scenario}/${variant}`) hash = Math.imul(hash, 31) + letter.charCodeAt(0);
  return random(hash >>> 0).between(0, 0xffff_ffff);
};

export type Made = {
  readonly packets: readonly LabPacket[];
  /** When the attack began, microseconds since 1970. */
  readonly attackUs: number;
  /** All packets of the attack, with the answers to them. */
  readonly attack: readonly LabPacket[];
  /** The packets of the attack that go to a host of the network. */
  readonly inbound: () => readonly LabPacket[];
  readonly allowed: Allowed | undefined;
  /** Only one direction was recorded. */
  readonly oneWay: boolean;
};

export const make = (scenario: Scenario, split: Split, variant: number): Made => {
  const scene = newScene(seedOf(split, scenario.name, variant), scenario.views);
  if (scenario.class !== 'benign') company(scene);
  scenario.past?.(scene);
  const before = scene.packets.length;
  scenario.make(scene);
  let attackUs = Number.POSITIVE_INFINITY;
  const attack = scene.packets.slice(before);
  for (const packet of attack) attackUs = Math.min(attackUs, packet.timeUs);
  const isInside = insideOf(scene);
  const inbound = (): readonly LabPacket[] => attack.filter(({ to }) => isInside(to));
  const { heard = recorded, sampling = 1 } = scenario;
  const isLookedAt = (): boolean => sampling === 1 || scene.rng.unit() * sampling < 1;
  return {
    packets: heard(scene).filter(isLookedAt),
    attackUs,
    attack,
    inbound,
    allowed: scenario.allowed?.(scene),
    oneWay: scene.oneWay || scenario.oneWay === true,
  };
};

export const fileOf = (scenario: Scenario, split: Split, variant: number): string =>
  `${scenario.class}__lab-${scenario.name}__${split}-${variant}.pcap`;

export const captureBytes = (scenario: Scenario, split: Split, variant: number) =>
  captureOf(make(scenario, split, variant).packets);
