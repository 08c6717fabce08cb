/**
 * Days of automatic background traffic: update checks, telemetry, NTP and nightly backups. It
 * matches an intruder's traffic in regularity and size, and there is much more of it.
 */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { nameLookups } from './names.ts';
import { type Address, TCP } from './packet.ts';
import { type Scene, spread } from './scene.ts';
import { ask, type Ends, type Talk, talk } from './talk.ts';

export const HOUR_S = 3_600;
const DAY_S = 24 * HOUR_S;

/** A connection in which the client sends `up` bytes, receives `down` bytes, and closes. */
export const exchange = (scene: Scene, ends: Ends, up: number, down: number): void => {
  const line = talk(scene, ends);
  line.open();
  line.say('client', up, '\x16\x03\x01');
  line.say('server', down, '\x16\x03\x03');
  line.close('client');
};

/** The segment size in captures from a host with segmentation offload. */
const LARGE_BYTES = 60_000;
const ACKNOWLEDGED_EVERY = 8;

/** Uploads in a few large packets. Without the ACKs, a sensor would assume one-way capture. */
const pour = (scene: Scene, line: Talk, ends: Ends, megabytes: number, lastsS: number) => {
  const { client: from, server: to, port: toPort, clientPort: fromPort = 0 } = ends;
  const count = Math.ceil((megabytes * 1e6) / LARGE_BYTES);
  const ends4 = { from, to, fromPort, toPort, protocol: TCP, flags: TCP_FLAG.ack };
  const back = { ...ends4, from: to, to: from, fromPort: toPort, toPort: fromPort, window: 500 };
  for (let i = 0; i < count; i += 1) {
    const timeUs = Math.round(line.nowUs());
    scene.packets.push({ ...ends4, timeUs, payload: LARGE_BYTES, sequence: i, window: 500 });
    if (i % ACKNOWLEDGED_EVERY === 0) {
      scene.packets.push({ ...back, timeUs: timeUs + 1, acknowledgement: i + 1 });
    }
    line.wait((lastsS * 1e6) / count);
  }
};

export const upload = (scene: Scene, ends: Ends, megabytes: number, lastsS: number): void => {
  const known = { ...ends, clientPort: scene.rng.between(32_768, 60_999) };
  const line = talk(scene, known);
  line.open();
  line.say('client', 900);
  line.say('server', 3_000);
  pour(scene, line, known, megabytes, lastsS);
  line.say('server', 400);
  line.close('client');
};

/** The servers of one company, all in the same /16. */
const cloud = ({ outside, rng }: Scene, count: number): readonly [Address, ...Address[]] => {
  const first = outside();
  const others = Array.from({ length: count - 1 }, () => {
    const next = first.slice();
    next[next.length - 1] = rng.between(1, 254);
    next[next.length - 2] = rng.between(1, 254);
    return next;
  });
  return [first, ...others];
};

type Hosts = readonly number[];
const HOSTS: Hosts = Array.from({ length: 30 }, (_, i) => 20 + i);

const some = ({ rng }: Scene, count: number): Hosts =>
  Array.from({ length: count }, () => rng.pick(HOSTS as [number, ...number[]]));

/** Contacts `servers` periodically, from `fromS` to `toS` seconds into the scene. */
const report = (
  scene: Scene,
  host: number,
  servers: readonly [Address, ...Address[]],
  [fromS, toS]: readonly [number, number],
): void => {
  const { rng, inside, beganUs } = scene;
  const everyS = spread(rng, 150, 2 * HOUR_S);
  const jitter = rng.pick([0, 0.02, 0.2]);
  const [up, down] = [rng.between(200, 3_000), rng.between(100, 2_000)];
  const isEven = rng.unit() < 0.5;
  const size = (bytes: number): number =>
    isEven ? bytes : Math.round(spread(rng, 0.5, 2) * bytes);
  for (
    let atS = fromS + everyS * rng.unit();
    atS < toS;
    atS += everyS * (1 + jitter * rng.unit())
  ) {
    const ends = { client: inside(host), server: rng.pick(servers), port: 443 };
    exchange(scene, { ...ends, atUs: beganUs + atS * 1e6 }, size(up), size(down));
  }
};

/** Products that call their vendors: on every host, on a few, or on one, such as a printer. */
const products = (scene: Scene, lastsS: number): void => {
  const { rng } = scene;
  for (const count of [30, 12, 6, 3, 2, 1, 1, 1]) {
    const servers = cloud(scene, rng.pick([1, 2, 6]));
    for (const host of count === 30 ? HOSTS : some(scene, count)) {
      report(scene, host, servers, [0, lastsS]);
    }
  }
  // Another product is installed later. As is usual, its vendor has several cloud servers.
  const servers = cloud(scene, rng.between(4, 12));
  report(scene, some(scene, 1)[0]!, servers, [lastsS * rng.unit(), lastsS]);
};

const clocks = (scene: Scene, lastsS: number): void => {
  const { rng, inside, outside, beganUs } = scene;
  const servers = [outside(), outside(), outside()] as const;
  for (const host of HOSTS) {
    const server = rng.pick(servers);
    const clientPort = rng.unit() < 0.5 ? 123 : undefined;
    const everyS = 2 ** rng.between(9, 11);
    for (let atS = everyS * rng.unit(); atS < lastsS; atS += everyS) {
      const ends = { client: inside(host), server, port: 123, atUs: beganUs + atS * 1e6 };
      ask(scene, { ...ends, ...(clientPort !== undefined && { clientPort }) }, 48, 48);
    }
  }
};

/** An uptime monitor fetches our own and our suppliers' external sites, each once a minute. */
const pageMonitor = (scene: Scene, lastsS: number): void => {
  const { rng, inside, outside, beganUs } = scene;
  for (let site = 0, count = rng.between(5, 9); site < count; site += 1) {
    const [server, bytes] = [outside(), Math.round(spread(rng, 200, 60_000))];
    for (let atS = rng.between(0, 59); atS < Math.min(lastsS, 6 * HOUR_S); atS += 60) {
      const ends = { client: inside(8), server, port: 443, atUs: beganUs + atS * 1e6 };
      exchange(scene, ends, 320, bytes);
    }
  }
};

/** Nightly backups: one server uploads to a provider, and other hosts to an internal server. */
const nightly = (scene: Scene, lastsS: number): void => {
  const { rng, inside, beganUs } = scene;
  const [provider] = cloud(scene, 1);
  const [hour, megabytes] = [rng.between(0, 23), spread(rng, 100, 900)];
  for (let atS = hour * HOUR_S; atS < lastsS; atS += DAY_S) {
    const atUs = beganUs + (atS + rng.between(0, 600)) * 1e6;
    const tonight = megabytes * (0.7 + 0.6 * rng.unit());
    upload(scene, { client: inside(10), server: provider, port: 443, atUs }, tonight, 1_500);
    for (const host of some(scene, 6)) {
      const ends = { client: inside(host), server: inside(5), port: 445, atUs: atUs + host * 60e6 };
      upload(scene, ends, 50 * rng.unit() + 1, 40);
    }
  }
};

/** Hosts upload pictures and large documents to services that other hosts use too. */
const sharing = (scene: Scene, lastsS: number): void => {
  const { rng, inside, beganUs } = scene;
  const services = [cloud(scene, 6), cloud(scene, 3)] as const;
  for (const host of HOSTS) {
    for (let atS = rng.gapUs(1 / 20_000) / 1e6; atS < lastsS; atS += rng.gapUs(1 / 60_000) / 1e6) {
      const server = rng.pick(rng.pick(services));
      const ends = { client: inside(host), server, port: 443, atUs: beganUs + atS * 1e6 };
      upload(scene, ends, spread(rng, 0.2, 300), rng.between(5, 900));
    }
  }
};

/** An administrator occasionally logs in to one, three or all thirty machines in a row. */
const administration = (scene: Scene, lastsS: number): void => {
  const { rng, inside, beganUs } = scene;
  for (let atS = 2 * HOUR_S * rng.unit(); atS < lastsS; atS += spread(rng, HOUR_S, DAY_S)) {
    const port = rng.pick([22, 22, 3389, 5985]);
    const count = rng.pick([1, 3, 30]);
    for (let i = 0; i < count; i += 1) {
      const ends = { client: inside(11), server: inside(20 + i), port };
      exchange(scene, { ...ends, atUs: beganUs + (atS + 3 * i) * 1e6 }, 4_000, 9_000);
    }
  }
};

/** Web browsing during the first nine hours of every 24, with few packets per page. */
export const reading = (scene: Scene, hosts: Hosts, lastsS: number, everyS: number): void => {
  const { rng, inside, outside, beganUs } = scene;
  const known = Array.from({ length: 60 }, outside) as [Address, ...Address[]];
  for (const host of hosts) {
    for (let atS = everyS * rng.unit(); atS < lastsS; atS += rng.gapUs(1 / everyS) / 1e6) {
      if ((atS / HOUR_S) % 24 > 9) continue;
      for (let n = rng.between(1, 5); n > 0; n -= 1) {
        const server = rng.unit() < 0.8 ? rng.pick(known) : outside();
        const atUs = beganUs + atS * 1e6 + n * 90_000;
        const down = Math.round(spread(rng, 500, 30_000));
        exchange(
          scene,
          { client: inside(host), server, port: 443, atUs },
          rng.between(500, 3_000),
          down,
        );
      }
    }
  }
};

/** Generates all routines for `hours` hours. */
export const routines =
  (hours: number) =>
  (scene: Scene): void => {
    const lastsS = hours * HOUR_S;
    for (const routine of [
      products,
      clocks,
      pageMonitor,
      nightly,
      sharing,
      administration,
      nameLookups,
    ]) {
      routine(scene, lastsS);
    }
    reading(scene, [...HOSTS, 11], lastsS, 1_500);
  };
