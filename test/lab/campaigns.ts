/**
 * Long floods by an attacker who adapts: they change protocol or port, use several at once, pause
 * or change rate. They are easy to detect, and test whether the policies keep up.
 */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { type Address, ICMP, ICMP6, type LabPacket, TCP, UDP } from './packet.ts';
import type { Scenario } from './scenarios.ts';
import { type Scene, spread } from './scene.ts';

export const VECTORS = ['syn', 'ack', 'udp', 'icmp', 'esp'] as const;
const ESP = 50;

export type Wave = {
  readonly vector: (typeof VECTORS)[number];
  /** If undefined, each packet goes to a random port. */
  readonly port?: number | undefined;
  readonly fromS: number;
  readonly lastsS: number;
  readonly perSecond: number;
};

type Header = Omit<LabPacket, 'timeUs' | 'from' | 'to'>;

const headerOf = ({ rng, isV6 }: Scene, { vector, port }: Wave): Header => {
  if (vector === 'esp') return { protocol: ESP, payload: 200 };
  if (vector === 'icmp') return { protocol: isV6 ? ICMP6 : ICMP, icmpType: isV6 ? 128 : 8 };
  const [fromPort, toPort] = [rng.between(1_024, 65_535), port ?? rng.between(1, 65_535)];
  if (vector === 'udp') return { protocol: UDP, fromPort, toPort, payload: 200 };
  const sequence = rng.between(0, 4e9);
  return { protocol: TCP, fromPort, toPort, flags: TCP_FLAG[vector], sequence };
};

/** `sender` gives the source of each packet. */
export const sendWave = (scene: Scene, to: Address, sender: () => Address, wave: Wave): void => {
  const { fromS, lastsS, perSecond } = wave;
  for (let k = 0; k < lastsS * perSecond; k += 1) {
    const timeUs = Math.round(scene.beganUs + 1e6 * (fromS + (k + scene.rng.unit()) / perSecond));
    scene.packets.push({ timeUs, from: sender(), to, ...headerOf(scene, wave) });
  }
};

const portOf = ({ rng }: Scene): number | undefined =>
  rng.pick([80, 443, 53, 25_565, rng.between(1_024, 65_535), undefined]);

const anyWave = (scene: Scene, fromS: number, lastsS: number): Wave => ({
  ...{ vector: scene.rng.pick(VECTORS), port: portOf(scene), fromS, lastsS },
  perSecond: spread(scene.rng, 300, 2_000),
});

/** Three waves, one after the other, each with a vector and a port of its own. */
const shifting = (scene: Scene): readonly Wave[] =>
  [0, 40, 80].map((fromS) => anyWave(scene, fromS, scene.rng.between(20, 40)));

const multiVector = (scene: Scene): readonly Wave[] =>
  [0, 1, 2].map((k) => anyWave(scene, k * scene.rng.between(0, 10), 40));

const portHopping = (scene: Scene): readonly Wave[] => {
  const { rng } = scene;
  const first = {
    ...anyWave(scene, 0, rng.between(5, 20)),
    vector: rng.pick(['syn', 'udp'] as const),
  };
  return [0, 1, 2, 3, 4, 5].map((k) => ({
    ...{ ...first, fromS: k * first.lastsS },
    port: rng.between(1_024, 65_535),
  }));
};

/** A flood that outlasts its first policy, which expires after ten minutes. */
const lasting = (scene: Scene): readonly Wave[] => [
  { ...anyWave(scene, 0, scene.rng.between(900, 1_200)), perSecond: spread(scene.rng, 250, 350) },
];

/** A flood that resumes after its incident has ended, while the first policy is still in force. */
const returning = (scene: Scene): readonly Wave[] => {
  const first = { ...anyWave(scene, 0, 20), perSecond: spread(scene.rng, 250, 350) };
  return [first, { ...first, fromS: scene.rng.between(360, 560), lastsS: 500 }];
};

const campaign = (name: string, wavesOf: (scene: Scene) => readonly Wave[]): Scenario => ({
  ...{ name, class: 'ddos', views: { oneWay: true, v6: true } },
  make: (scene) => {
    const { rng, inside, outside } = scene;
    const victim = inside(rng.between(2, 250));
    const bots = Array.from({ length: rng.between(12, 200) }, outside);
    const sender = rng.pick([outside, () => bots[rng.between(0, bots.length - 1)]!]);
    for (const wave of wavesOf(scene)) sendWave(scene, victim, sender, wave);
  },
});

export const CAMPAIGNS: readonly Scenario[] = [
  campaign('shifting', shifting),
  campaign('multi-vector', multiVector),
  campaign('port-hopping', portHopping),
  campaign('lasting', lasting),
  campaign('returning', returning),
];
