/** The rows of the harm matrix: an attack, the anomaly that reports it, and the ordinary clients that must not suffer. */
import type { Backend } from '#actors/enforcer/backends/backend.ts';
import { REGULAR_MS } from '#actors/enforcer/backends/regulars.ts';
import type { Entry } from '#actors/enforcer/policies/registry.ts';
import { crypto } from '#native/crypto.ts';
import type { AnomalyPayload } from '#proto/anomaly-payload.ts';
import { defaultParameters } from '#proto/genesis.ts';
import { derivePolicy } from '#proto/policy-derivation.ts';
import { bring, entryOf } from '#test/integration/firewall/backends.ts';
import { attackers, VICTIM } from '#test/kit/machine/namespaces.ts';
import { DNS_PORT, GAME_PORT, LOGIN_PORT, type Served, TUNNEL_PORT, WEB_PORT } from './commands.ts';
import type { Forgery } from './forged-packets.ts';
import type { HarmScene } from './scene.ts';

const HOST = VICTIM[4];
const CLIENTS = [1, 2, 3, 4, 5].map((host) => attackers(4, host));
const NAME_SERVER = attackers(4, 7);
const ATTACKER = attackers(4, 8);
const ATTACK_MS = 1500;
const REQUESTS = 40;
const MIRRORED = 400;
export type Row = {
  readonly name: string;
  /** Whether the attack uses forged source addresses. Only such attacks follow the requested rate. */
  readonly isForged: boolean;
  readonly anomaly: Partial<AnomalyPayload>;
  readonly attack: (scene: HarmScene, perS: number) => Promise<unknown>;
  readonly benign: (scene: HarmScene) => Promise<Served>;
};

const forged =
  (kind: Forgery['kind'], port = 0) =>
  ({ attacker }: HarmScene, perS: number) =>
    attacker.ask({ op: 'forge', kind, port, perS, to: HOST, ms: ATTACK_MS });

const connecting =
  (how: 'request' | 'hold', ports: readonly number[]) =>
  ({ attacker }: HarmScene) =>
    attacker.ask({ op: 'connect', from: ATTACKER, to: HOST, ports, how, ms: ATTACK_MS });

const web = ({ clients }: HarmScene): Promise<Served> =>
  clients.ask({ op: 'web', from: CLIENTS, to: HOST, count: REQUESTS });
const names = ({ victim }: HarmScene): Promise<Served> =>
  victim.ask({ op: 'ask', to: NAME_SERVER, port: DNS_PORT, count: REQUESTS });
const game = ({ clients }: HarmScene): Promise<Served> =>
  clients.ask({ op: 'ask', to: HOST, port: GAME_PORT, count: REQUESTS });

const mirror = async ({ clients, victim }: HarmScene): Promise<Served> => {
  await victim.ask({ op: 'mirrored' });
  await clients.ask({ op: 'mirror', to: HOST, count: MIRRORED });
  let arrived = 0;
  // Keep polling, because datagrams may still be in the socket's queue.
  for (let news = 1; news > 0 && arrived < MIRRORED; arrived += news) {
    news = await victim.ask<number>({ op: 'mirrored' });
  }
  return { share: arrived / MIRRORED, p95Ms: 0 };
};

const FORGED = { type: 'ddos', src_ip: '', spoofable: true } as const;
const REAL = { type: 'dos', src_ip: ATTACKER, spoofable: false, protocol: 'tcp' } as const;
const MANY_PORTS = Array.from({ length: 100 }, (_, k) => 3000 + k);

export const ROWS: readonly Row[] = [
  {
    name: 'forged SYN flood',
    isForged: true,
    anomaly: { ...FORGED, protocol: 'tcp', dst_ports: [WEB_PORT] },
    attack: forged('syn', WEB_PORT),
    benign: web,
  },
  {
    name: 'forged ACK flood',
    isForged: true,
    anomaly: { ...FORGED, protocol: 'tcp', dst_ports: [WEB_PORT] },
    attack: forged('ack', WEB_PORT),
    benign: web,
  },
  {
    name: 'UDP reflection',
    isForged: true,
    anomaly: { ...FORGED, protocol: 'udp', dst_ports: [] },
    attack: forged('answers'),
    benign: names,
  },
  {
    name: 'UDP flood on a service',
    isForged: true,
    anomaly: { ...FORGED, protocol: 'udp', dst_ports: [GAME_PORT] },
    attack: forged('datagrams', GAME_PORT),
    benign: game,
  },
  {
    name: 'ICMP flood',
    isForged: true,
    anomaly: { ...FORGED, protocol: 'icmp', dst_ports: [] },
    attack: forged('pings'),
    benign: web,
  },
  {
    name: 'HTTP flood',
    isForged: false,
    anomaly: { ...REAL, dst_ports: [WEB_PORT] },
    attack: connecting('request', [WEB_PORT]),
    benign: web,
  },
  {
    name: 'slow HTTP',
    isForged: false,
    anomaly: { ...REAL, dst_ports: [WEB_PORT] },
    attack: connecting('hold', [WEB_PORT]),
    benign: web,
  },
  {
    name: 'port scan',
    isForged: false,
    anomaly: { ...REAL, type: 'port_scan', dst_ports: [] },
    attack: connecting('request', MANY_PORTS),
    benign: web,
  },
  {
    name: 'password guessing',
    isForged: false,
    anomaly: { ...REAL, type: 'brute_force', dst_ports: [LOGIN_PORT] },
    attack: connecting('request', [LOGIN_PORT]),
    benign: web,
  },
  {
    name: 'mirrored tunnel, taken for a flood',
    isForged: false,
    anomaly: { ...FORGED, type: 'dos', protocol: 'udp', dst_ports: [TUNNEL_PORT] },
    attack: async () => undefined,
    benign: mirror,
  },
];

const policyFor = (anomaly: Partial<AnomalyPayload>): Entry => {
  const payload = { severity: 7, confidence: 0.97, dst_ip: HOST, ...anomaly } as AnomalyPayload;
  const derived = derivePolicy({ id: 'anomaly-1', payload }, defaultParameters, 0, crypto);
  if (!derived.ok) throw new Error(derived.error);
  return { ...entryOf({ target: derived.value.target }), rule: derived.value };
};

export type Cell = Served & { readonly bytesPerS: number };

/** Measures the ordinary clients and the background download, under attack unless `perS` is 0. */
const measure = async (scene: HarmScene, row: Row, perS: number): Promise<Cell> => {
  const attack = perS > 0 ? row.attack(scene, perS) : undefined;
  const beganMs = performance.now();
  await scene.clients.ask({ op: 'downloaded' });
  const served = await row.benign(scene);
  await attack;
  const bytes = await scene.clients.ask<number>({ op: 'downloaded' });
  return { ...served, bytesPerS: (bytes / (performance.now() - beganMs)) * 1000 };
};

export type Cells = {
  readonly calm: Cell;
  /** Under attack with no firewall. */
  readonly alone: Cell;
  readonly under: Cell;
  /** The attack is over, and the policy still in force. */
  readonly after: Cell;
};

/** How clients fare without and with the policy that the chain derives from the attack; `perS` is for forged packets. */
export const measureRow = async (
  scene: HarmScene,
  backend: Backend,
  row: Row,
  perS: number,
): Promise<Cells> => {
  await backend.clear();
  const calm = await measure(scene, row, 0);
  const alone = await measure(scene, row, perS);
  await backend.restore([], Date.now());
  // Simulate an agent that has run for a while, so that it knows these clients as regulars.
  await row.benign(scene);
  for (const laterMs of [0, REGULAR_MS]) await backend.inspect(Date.now() + laterMs);
  await bring(backend, policyFor(row.anomaly));
  const under = await measure(scene, row, perS);
  const after = await measure(scene, row, 0);
  return { calm, alone, under, after };
};

/** Starts the background download that runs during all measurements. */
export const beginDownload = (scene: HarmScene): Promise<unknown> =>
  scene.clients.ask({ op: 'download', from: attackers(4, 6), to: HOST });
