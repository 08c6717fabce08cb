/**
 * Services at peak load. Their rates of queries, connections and requests look like floods, but
 * must not be reported: a rate limit would cut off every user.
 */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { parseIp } from '#proto/ip.ts';
import { type Address, TCP } from './packet.ts';
import { ephemeral, type Scene, spread } from './scene.ts';
import { ask, talk } from './talk.ts';

const LASTS_S = 5;

type Client = (atUs: number, k: number) => void;

/** Calls `serve` for `perSecond` evenly spaced clients a second. */
const crowd = ({ beganUs }: Scene, perSecond: number, serve: Client): void => {
  for (let k = 0; k < LASTS_S * perSecond; k += 1) {
    serve(beganUs + 1e6 + Math.round((k / perSecond) * 1e6), k);
  }
};

const hosts = (count: number, one: (k: number) => Address): readonly Address[] =>
  Array.from({ length: count }, (_, k) => one(k));

/** DNS, RADIUS or NTP: each request comes from a new source port and gets one response. */
const questions = (scene: Scene): void => {
  const { rng, inside, outside } = scene;
  const clients = hosts(rng.pick([1, 20, 300]), outside);
  const [server, port] = [inside(3), rng.pick([53, 123, 1812])];
  crowd(scene, spread(rng, 300, 1_500), (atUs, k) => {
    const client = clients[k % clients.length]!;
    ask(scene, { client, server, port, atUs, tripUs: rng.between(300, 40_000) }, 48, 150);
  });
};

/** HTTP/3: each visitor sends some datagrams before the first answer is there. */
const visitors = (scene: Scene): void => {
  const { rng, inside, outside } = scene;
  crowd(scene, spread(rng, 100, 500), (atUs) => {
    const ends = { client: outside(), server: inside(3), port: 443, clientPort: ephemeral(rng) };
    for (let k = 0; k < 4; k += 1) {
      ask(scene, { ...ends, atUs: atUs + k * 9_000, tripUs: 30_000 }, 1_200, 1_200);
    }
  });
};

/** The name server fails, and its clients keep retrying. */
const lostNameServer = (scene: Scene): void => {
  const { rng, inside } = scene;
  const clients = hosts(120, (k) => inside(60 + k));
  const ends = { server: inside(3), port: 53 };
  for (const [k, client] of clients.entries()) {
    ask(scene, { ...ends, client, atUs: scene.beganUs + k * 4_000, tripUs: 3_000 }, 45, 120);
  }
  crowd(scene, spread(rng, 200, 900), (atUs, k) =>
    ask(scene, { ...ends, client: clients[k % clients.length]!, atUs }, 45, 0),
  );
};

/** A reverse proxy forwards requests to its backend. */
const passedOn = (scene: Scene): void => {
  const { rng } = scene;
  const [client, server] = [parseIp('10.77.0.3')!, parseIp('10.77.0.4')!];
  const ends = { client, server, port: 8_080, tripUs: 500 };
  crowd(scene, spread(rng, 60, 300), (atUs) => {
    const line = talk(scene, { ...ends, atUs });
    line.open();
    line.say('client', 500, 'GET /');
    line.say('server', 3_000, 'HTTP/1.1 200 OK');
    line.close('server');
  });
};

const PAGE = ['/?utm_source=letter', '/style.css', '/logo.png'] as const;

/** A reverse proxy's requests after a newsletter has sent all customers to the home page. */
export const busyProxy = (scene: Scene, atUs: number): void => {
  const [client, server] = [parseIp('10.77.0.3')!, parseIp('10.77.0.4')!];
  for (let k = 0; k < 2_600; k += 1) {
    const ends = { client, server, port: 80, tripUs: 500, atUs: atUs + k * 3_850 };
    const line = talk(scene, ends);
    line.open();
    line.say('client', 500, `GET ${PAGE[k % PAGE.length]} HTTP/1.0\r\n`);
    line.say('server', 3_000, 'HTTP/1.1 200 OK');
    line.close('server');
  }
};

/** Each visitor requests the home page once over HTTP, and is redirected to HTTPS. */
export const redirection = (scene: Scene, atUs: number): void => {
  const server = scene.inside(3);
  for (let k = 0; k < 1_500; k += 1) {
    const line = talk(scene, { client: scene.outside(), server, port: 80, atUs: atUs + k * 6_600 });
    line.open();
    line.say('client', 400, 'GET / HTTP/1.1\r\n');
    line.say('server', 300, 'HTTP/1.1 301 Moved');
    line.close('server');
  }
};

/** The Internet uplink is down, and every page and program tries all its servers. */
export const cutOff = (scene: Scene): void => {
  const { rng, outside, beganUs, packets } = scene;
  for (let k = 0; k < 25 * 40; k += 1) {
    const from = parseIp(`10.77.0.${1 + (k % 25)}`)!;
    const firstUs = beganUs + 1e6 + Math.round((k / 17 + rng.unit()) * 1e6);
    const ends = { from, to: outside(), fromPort: ephemeral(rng), toPort: 443, protocol: TCP };
    for (const afterUs of [0, 1e6, 3e6]) {
      packets.push({ ...ends, timeUs: firstUs + afterUs, flags: TCP_FLAG.syn, sequence: k + 1 });
    }
  }
};

/** A program opens a new TLS session for each database query, LDAP lookup or mail. */
export const programs = (scene: Scene): void => {
  const { rng, inside, outside, beganUs } = scene;
  const [port, hello] = rng.pick([
    [5432, '\0\0\0\x08\x04\xd2\x16\x2f'],
    [3306, '\x20\0\0\x01'],
    [389, '0\x1d\x02\x01\x01w'],
    [25, 'EHLO a'],
  ]);
  const ends = { client: port === 25 ? outside() : inside(9), server: inside(10), port };
  const gapUs = spread(rng, 0.05e6, 1e6);
  for (let k = 0; k < 60; k += 1) {
    const line = talk(scene, { ...ends, atUs: beganUs + 1e6 + k * gapUs, tripUs: 900 });
    line.open();
    line.say('client', rng.between(8, 40), hello);
    line.say('server', rng.between(1, 60));
    for (const [up, down, text] of [
      [320, 2_500, '\x16\x03\x01'],
      [rng.between(90, 900), rng.between(60, 900), '\x17\x03\x03'],
    ] as const) {
      line.say('client', up, text);
      line.say('server', down, text);
    }
    line.close('client');
  }
};

/** A script repeatedly logs in with an SSH key, and runs one short command each time. */
export const automation = (scene: Scene): void => {
  const { rng, inside, beganUs } = scene;
  const ends = { client: inside(11), server: inside(rng.between(20, 90)), port: 22 };
  const accepted = rng.between(44, 68);
  for (let k = 0; k < 40; k += 1) {
    const line = talk(scene, { ...ends, atUs: beganUs + (1 + 1.4 * k) * 1e6, tripUs: 500 });
    line.open();
    for (const [side, bytes] of [
      ...([
        ['server', 41],
        ['client', 41],
        ['client', 1_400],
        ['server', 1_080],
      ] as const),
      ...([
        ['client', 1_200],
        ['server', 600],
        ['client', 16],
        ['client', 44],
      ] as const),
      ...([
        ['server', accepted],
        ['client', 500],
        ['server', accepted - 16],
      ] as const),
      ...([
        ['client', 100],
        ['server', rng.between(60, 700)],
        ['client', 36],
      ] as const),
    ] as const) {
      line.say(side, bytes, bytes === 41 ? 'SSH-2.0-' : '');
    }
    line.close('client');
  }
};

const SERVICES = [
  ...([questions, visitors, lostNameServer, passedOn, cutOff] as const),
  ...([programs, automation] as const),
] as const;

/** Runs one of SERVICES, chosen by the seed. */
export const rushHour = (scene: Scene): void => scene.rng.pick(SERVICES)(scene);
