/** Traffic between any number of addresses. With thousands it fills the detector's bounded tables, which then evict all the time. */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { type Address, TCP } from './packet.ts';
import { address, ephemeral, type Scene, spread } from './scene.ts';
import { talk } from './talk.ts';

/** Adds `count` connections or packets to the scene, with up to `others` different external addresses. */
export type Crowding = (scene: Scene, count: number, others: number) => void;

const SERVERS_PER_CLIENT = 16;

const anyOf = ({ rng }: Scene, all: readonly Address[]): Address =>
  all[rng.between(0, all.length - 1)]!;

const fetchOnce = (scene: Scene, client: Address, server: Address, atUs: number): void => {
  const line = talk(scene, { client, server, port: 443, atUs });
  line.open();
  line.say('client', 517, '\x16\x03\x01');
  line.say('server', scene.rng.between(300, 1_400), '\x16\x03\x03');
  line.close('client');
};

/** A hundred connections a second. As on the web, a few servers get most of them. */
export const browsing: Crowding = (scene, count, others) => {
  const { rng, beganUs } = scene;
  const servers = Array.from({ length: others }, scene.outside);
  const clients = Array.from({ length: Math.ceil(others / SERVERS_PER_CLIENT) }, (_, k) =>
    address(`10.200.${k >> 7}.${1 + (k & 127)}`),
  );
  for (let k = 0; k < count; k += 1) {
    const server = servers[Math.floor(spread(rng, 1, others))]!;
    fetchOnce(scene, anyOf(scene, clients), server, beganUs + k * 10_000);
  }
};

/** A hundred visits a second at one server. */
export const visiting: Crowding = (scene, count, others) => {
  const clients = Array.from({ length: others }, scene.outside);
  const server = scene.inside(3);
  for (let k = 0; k < count; k += 1) {
    fetchOnce(scene, anyOf(scene, clients), server, scene.beganUs + k * 10_000);
  }
};

/** Twenty thousand SYNs a second at one server, from forged addresses. */
export const synFlooding: Crowding = (scene, count, others) => {
  const { rng, beganUs, packets } = scene;
  const sources = Array.from({ length: others }, scene.outside);
  const syn = { to: scene.inside(3), toPort: 443, protocol: TCP, flags: TCP_FLAG.syn };
  for (let k = 0; k < count; k += 1) {
    packets.push({
      ...syn,
      timeUs: beganUs + k * 50,
      from: anyOf(scene, sources),
      fromPort: ephemeral(rng),
    });
  }
};
