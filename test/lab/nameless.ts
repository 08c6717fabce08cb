/** Anomalies that no rule or habit covers: answered, slow, and unlike any other host's traffic. */
import { type Address, ICMP } from './packet.ts';
import { exchange, HOUR_S } from './routines.ts';
import { type Scene, spread } from './scene.ts';
import { ask } from './talk.ts';

const PAST_HOURS = 26;
const PEOPLE = 12;

const ping = ({ packets }: Scene, from: Address, to: Address, atUs: number): void => {
  const echo = { protocol: ICMP, payload: 56 };
  packets.push({ ...echo, timeUs: Math.round(atUs), from, to, icmpType: 8 });
  packets.push({ ...echo, timeUs: Math.round(atUs) + 700, from: to, to: from, icmpType: 0 });
};

/** A sparse baseline of 27 hours: browsing, DNS resolution, monitoring pings, database queries. */
export const ordinaryDay = (scene: Scene): void => {
  const { rng, inside, outside, beganUs } = scene;
  const sites = Array.from({ length: 80 }, outside) as [Address, ...Address[]];
  const now = (everyS: number, most: number, act: (atUs: number, host: Address) => void): void => {
    for (let atUs = 0; atUs < (PAST_HOURS + 1) * HOUR_S * 1e6; atUs += rng.gapUs(1 / everyS)) {
      const host = inside(rng.between(20, 19 + PEOPLE));
      for (let n = Math.round(spread(rng, 8, most)); n > 0; n -= 1) {
        act(beganUs + atUs + rng.between(0, 5e6), host);
      }
    }
  };
  const call = (client: Address, server: Address, port: number, atUs: number): void =>
    exchange(
      scene,
      { client, server, port, atUs },
      rng.between(500, 1_400),
      rng.between(600, 2_800),
    );
  now(400, 40, (atUs, host) => call(host, rng.pick(sites), 443, atUs));
  now(3_600, 40, (atUs) => call(inside(9), inside(10), 5_432, atUs));
  now(900, 30, (atUs) => {
    const ends = { client: inside(3), server: rng.pick(sites), port: 53, atUs };
    ask(scene, ends, 52, rng.between(90, 900));
  });
  now(1_800, 16, (atUs) => ping(scene, inside(8), inside(rng.between(20, 19 + PEOPLE)), atUs));
};

/** Returns a function that performs the anomalous action once. */
type Kind = (scene: Scene, client: Address) => (atUs: number) => void;

const sizeOf = ({ rng }: Scene): number => Math.round(spread(rng, 100, 1_400));

/** The host connects to machines all over the network, on a port that none of them has used. */
const mesh: Kind = (scene, client) => {
  const port = scene.rng.between(10_000, 30_000);
  return (atUs) => {
    const server = scene.inside(scene.rng.between(40, 250));
    exchange(scene, { client, server, port, atUs }, sizeOf(scene), sizeOf(scene));
  };
};

/** The host connects to one server, on a random port each time. */
const hopping: Kind = (scene, client) => {
  const server = scene.outside();
  return (atUs) => {
    const port = scene.rng.between(10_000, 30_000);
    exchange(scene, { client, server, port, atUs }, sizeOf(scene), sizeOf(scene));
  };
};

/** The host joins an overlay network, whose peers all answer. */
const overlay: Kind = (scene, client) => (atUs) => {
  const ends = { client, server: scene.outside(), port: scene.rng.between(10_000, 60_000), atUs };
  ask(scene, ends, sizeOf(scene), sizeOf(scene));
};

/** The host scrapes an internal service, one record per connection. */
const harvest: Kind = (scene, client) => {
  const ends = { client, server: scene.inside(7), port: scene.rng.between(7_000, 9_000) };
  return (atUs) => exchange(scene, { ...ends, atUs }, sizeOf(scene), 2 * sizeOf(scene));
};

/** The host keeps pinging internal addresses to see which are up. */
const rollCall: Kind = (scene, client) => (atUs) =>
  ping(scene, client, scene.inside(scene.rng.between(40, 250)), atUs);

/** A known or a new host does one of the above 1 to 5 times a second, for 15 to 40 minutes. */
export const nameless = (scene: Scene): void => {
  const { rng, inside, beganUs } = scene;
  const client = inside(rng.unit() < 0.5 ? rng.between(20, 19 + PEOPLE) : 39);
  const act = rng.pick([mesh, hopping, overlay, harvest, rollCall])(scene, client);
  const perS = spread(rng, 1, 5);
  const fromUs = beganUs + PAST_HOURS * HOUR_S * 1e6;
  const toUs = fromUs + rng.between(15, 40) * 60e6;
  for (let atUs = fromUs; atUs < toUs; atUs += rng.gapUs(perS)) act(atUs);
};
