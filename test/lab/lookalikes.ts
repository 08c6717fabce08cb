/** Benign traffic that resembles a compromised host (orders.ts), one indicator at a time. */
import { askServices, bring, chat, dotted, fetch, jumble, manage, tryInVain } from './orders.ts';
import type { Address } from './packet.ts';
import { type Habit, type Scene, spread } from './scene.ts';
import { talk } from './talk.ts';

const anyOf = ({ inside, rng }: Scene): Address => inside(rng.between(20, 90));

/** A live page polls one path, with a random session ID and timestamp in the query. */
export const livePage: Habit = (scene, atUs) => {
  const { rng, outside } = scene;
  const ends = { client: anyOf(scene), server: outside(), port: rng.pick([80, 8080]) };
  const session = jumble(rng, 20);
  for (let i = 0; i < 20; i += 1) {
    const path = `/socket.io/?EIO=4&transport=polling&t=${jumble(rng, 7)}&sid=${session}`;
    const asked = { method: 'POST', path, host: 'chat.example', bytes: 420 };
    fetch(scene, { ...ends, atUs: atUs + i * rng.between(900_000, 3_000_000) }, asked, 180);
  }
};

/** A user reads and posts in a forum. Another user's open page keeps sending AJAX requests. */
export const forum: Habit = (scene, atUs) => {
  const { rng, outside } = scene;
  const writer = { client: anyOf(scene), server: outside(), port: 80 };
  const reader = { client: anyOf(scene), server: outside(), port: 80 };
  const host = 'forum.example';
  for (let i = 0, fromUs = atUs; i < 12; i += 1) {
    const posted = { method: 'POST', path: '/posting.php', host, bytes: 900 };
    for (const k of [0, 1, 2]) {
      const path = k === 0 ? '/viewtopic.php' : `/images/${rng.between(1, 99)}.png`;
      fetch(scene, { ...writer, atUs: fromUs + k * 90_000 }, { path, host, bytes: 300 }, 9_000);
    }
    fetch(scene, { ...writer, atUs: fromUs + spread(rng, 6, 30) * 1e6 }, posted, 500);
    const asked = { method: 'POST', path: '/wp-admin/admin-ajax.php', host, bytes: 400 };
    fetch(scene, { ...reader, atUs: fromUs }, asked, 200);
    fromUs += spread(rng, 35, 150) * 1e6;
  }
};

/** A cluster polls health endpoints at a fixed interval, and always gets the same response. */
export const healthChecks: Habit = (scene, atUs) => {
  const { inside } = scene;
  const [client, server] = [inside(8), inside(10)];
  for (let i = 0; i < 30; i += 1) {
    for (const path of ['/live', '/ready', '/metrics', '/start']) {
      const asked = { path, host: dotted(server), bytes: 140 };
      fetch(scene, { client, server, port: 8_080, atUs: atUs + i * 10e6 }, asked, 160);
    }
  }
};

const PROGRAM = 'MZ\x90\0\x03\0\0\0\x04\0\0\0\xff\xff\0\0';

/** A driver download: an executable that is openly named `.exe`. */
export const setup: Habit = (scene, atUs) => {
  const { rng, outside } = scene;
  const ends = { client: anyOf(scene), server: outside(), port: 80, atUs };
  const asked = {
    path: `/drivers/${jumble(rng, 12)}/setup.exe`,
    host: 'maker.example',
    bytes: 300,
  };
  const type = 'Content-Type: application/octet-stream';
  fetch(scene, ends, asked, 900_000, `HTTP/1.1 200 OK\r\n${type}\r\n\r\n${PROGRAM}`);
};

/** One host copies pictures to an SMB share, and another queries that server's services. */
export const fileServer: Habit = (scene, atUs) => {
  const { inside } = scene;
  const server = inside(5);
  bring(scene, { client: anyOf(scene), server, port: 445, atUs }, 600_000);
  askServices(scene, { client: inside(11), server, port: 135, atUs: atUs + 5e6 });
};

/** A software inventory queries each host over WMI, one value at a time. */
export const inventory: Habit = (scene, atUs) => {
  const { inside } = scene;
  for (let i = 0; i < 30; i += 1) {
    const ends = { client: inside(11), server: inside(20 + i), port: 445, atUs: atUs + i * 2e6 };
    manage(scene, ends, 6, 20, ...Array.from({ length: 12 }, () => 24));
    bring(scene, ends, 800);
  }
};

/** TLS connections to file-sharing peers, each with a self-signed certificate. */
export const peers: Habit = (scene, atUs) => {
  const { rng, outside } = scene;
  const client = anyOf(scene);
  for (let i = 0; i < 40; i += 1) {
    const server = outside();
    const begunUs = atUs + i * 3e6;
    const line = talk(scene, { client, server, port: rng.between(6_000, 60_000), atUs: begunUs });
    line.open();
    line.say('client', 260, '\x16\x03\x01\x01\0\x01');
    line.say('server', rng.between(1_000, 1_600), '\x16\x03\x03\0\x41\x02');
    line.say('client', rng.between(300, 2_000), '\x16\x03\x03');
    line.say('server', rng.between(300, 90_000), '\x17\x03\x03');
    line.close('client');
  }
};

/**
 * A client of an old P2P network tries peers that are mostly offline, usually on the network's two
 * or three default ports.
 */
export const lostPeers: Habit = (scene, atUs) => {
  const { rng, outside } = scene;
  const client = anyOf(scene);
  const nets: readonly [[number, ...number[]], ...[number, ...number[]][]] = [
    [4_662, 6_346, 6_881],
    [6_346, 6_347],
    [6_881, 51_413],
  ];
  const usual = rng.pick(nets);
  const everyUs = rng.between(700_000, 1_500_000);
  for (let i = 0; i < 150; i += 1) {
    const port = rng.unit() < 0.7 ? rng.pick(usual) : rng.between(1_024, 60_000);
    const ends = {
      client,
      server: outside(),
      port,
      atUs: atUs + i * everyUs,
    };
    if (rng.unit() < 0.75) {
      tryInVain(scene, ends);
      continue;
    }
    const line = talk(scene, ends);
    line.open();
    line.say('client', 90, 'GNUTELLA CONNECT/0.6\r\n');
    line.say('server', 300, 'GNUTELLA/0.6 503 ');
    line.close('server');
  }
};

/** A host manages tills in forty branches over SSH, until their Internet provider fails. */
export const branches: Habit = (scene, atUs) => {
  const { outside, inside } = scene;
  const client = inside(11);
  const tills = Array.from({ length: 40 }, outside);
  tills.forEach((server, i) => {
    const line = talk(scene, { client, server, port: 22, atUs: atUs + i * 400_000 });
    line.open();
    line.say('server', 41, 'SSH-2.0-');
    line.say('client', 1_400);
    line.say('server', 9_000);
    line.close('client');
    tryInVain(scene, { client, server, port: 22, atUs: atUs + 60e6 + i * 400_000 });
  });
};

/** An FTP data connection, in which the client sends nothing, followed by an IRC session. */
export const publicArchive: Habit = (scene, atUs) => {
  const { rng, outside } = scene;
  const [client, server] = [anyOf(scene), outside()];
  const line = talk(scene, { client, server, port: rng.between(20_000, 60_000), atUs });
  line.open();
  line.say('server', 400_000);
  line.close('server');
  chat(scene, { client, server: outside(), port: 6_667, atUs: atUs + 20e6 }, 'anna');
};

/**
 * Thirty pupils log in to a site from one address, and each gets a different page. Meanwhile a
 * program polls a camera's status, with the same password each time.
 */
export const classroom: Habit = (scene, atUs) => {
  const { rng, inside, outside } = scene;
  const pupils = { client: anyOf(scene), server: outside(), port: 80 };
  const program = { client: anyOf(scene), server: inside(7), port: 8080 };
  const post = { method: 'POST', path: '/login', host: 'school.example', bytes: 0 };
  for (let i = 0; i < 30; i += 1) {
    const form = `username=pupil${i}&password=${jumble(rng, 9)}`;
    const sent = 'HTTP/1.1 302 Found\r\nLocation: /courses\r\nContent-Type: text/html\r\n\r\n';
    const loginUs = atUs + rng.unit() * 120e6;
    fetch(scene, { ...pupils, atUs: loginUs }, { ...post, form }, rng.between(400, 9_000), sent);
    const path = `/status?user=admin&pwd=a1b2&n=${i}`;
    const page = 'HTTP/1.1 200 OK\r\nContent-Type: text/html\r\n\r\n';
    const asked = { path, host: 'camera.example', bytes: 0 };
    fetch(scene, { ...program, atUs: atUs + i * spread(rng, 1, 2) * 1e6 }, asked, 300, page);
  }
};

/** Each activity with its mean interval in seconds, in an office that has all of them. */
export const LOOKALIKES: readonly (readonly [habit: Habit, everyS: number])[] = [
  [livePage, 600],
  [forum, 900],
  [healthChecks, 1_200],
  [setup, 900],
  [fileServer, 600],
  [inventory, 1_800],
  [peers, 1_500],
  [lostPeers, 2_400],
  [branches, 3_600],
  [publicArchive, 900],
  [classroom, 1_200],
];
