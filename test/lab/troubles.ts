/** Failures and harmless oddities of a normal network. Many have the statistics of an attack. */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { type Address, ICMP, TCP, UDP } from './packet.ts';
import { ephemeral, type Habit, type Scene, spread } from './scene.ts';
import { talk } from './talk.ts';

const anyOf = (scene: Scene): Address => scene.inside(scene.rng.between(20, 90));

/** Benign 404s: a page was moved without its pictures, or a program polls a deleted file. */
export const missing: Habit = (scene, atUs) => {
  const { rng, inside, outside } = scene;
  const ends = { client: anyOf(scene), port: 80, atUs };
  const isProgram = rng.unit() < 0.5;
  const line = talk(scene, { ...ends, server: isProgram ? inside(7) : outside() });
  line.open();
  line.say('client', 300, isProgram ? 'GET /status HTTP/1.1\r\n' : 'GET / HTTP/1.1\r\n');
  line.say('server', 4_000, isProgram ? 'HTTP/1.1 404 Not Found' : 'HTTP/1.1 200 OK');
  for (let i = 0, count = rng.between(5, 40); i < count; i += 1) {
    const isGone = isProgram || rng.unit() < 0.4;
    line.wait(isProgram ? 1e6 : 20_000);
    line.say('client', 300, `GET /${isProgram ? 'status' : `picture-${i}`} HTTP/1.1\r\n`);
    line.say('server', 500, isGone ? 'HTTP/1.1 404 Not Found' : 'HTTP/1.1 200 OK');
  }
  line.close('client');
};

/** A connectivity check. Public name servers echo no more than 64 bytes of a large ping. */
export const ping: Habit = (scene, atUs) => {
  const { rng, outside, packets, isV6 } = scene;
  const [from, to, payload] = [anyOf(scene), outside(), rng.pick([32, 56, 1_400])];
  for (let i = 0; i < 60 && !isV6; i += 1) {
    const timeUs = Math.round(atUs + i * 1e6);
    packets.push({ timeUs, from, to, protocol: ICMP, icmpType: 8, payload });
    const back = { from: to, to: from, protocol: ICMP, icmpType: 0 };
    packets.push({ ...back, timeUs: timeUs + 12_000, payload: Math.min(payload, 64) });
  }
};

/** A router sends logs or metrics over UDP to a collector, which never replies. */
export const reports: Habit = (scene, atUs) => {
  const { rng, inside, packets } = scene;
  const toPort = rng.pick([514, 2055, 6343, 8125]);
  const ends = { from: inside(1), to: inside(14), fromPort: ephemeral(rng), toPort };
  const gapUs = 1e6 / spread(rng, 200, 3_000);
  for (let i = 0; i < 3_000; i += 1) {
    const timeUs = Math.round(atUs + i * gapUs);
    packets.push({ ...ends, timeUs, protocol: UDP, payload: rng.between(100, 1_400) });
  }
};

/** A switch fails, and a monitor keeps probing the thirty hosts behind it. */
export const outage: Habit = (scene, atUs) => {
  const { rng, inside, packets } = scene;
  const client = inside(8);
  const port = rng.pick([22, 80, 9_100]);
  for (let i = 0; i < 8 * 30; i += 1) {
    const server = inside(20 + (i % 30));
    const begunUs = Math.round(atUs + i * 300_000);
    const isUp = i < 4 * 30;
    const ping = { protocol: ICMP, payload: 56 };
    packets.push({ ...ping, timeUs: begunUs, from: client, to: server, icmpType: 8 });
    if (isUp) {
      packets.push({ ...ping, timeUs: begunUs + 700, from: server, to: client, icmpType: 0 });
      const line = talk(scene, { client, server, port, atUs: begunUs + 9_000, tripUs: 500 });
      line.open();
      line.reset('client');
      continue;
    }
    const syn = { fromPort: ephemeral(rng), toPort: port, flags: TCP_FLAG.syn, sequence: 1 };
    for (const timeUs of [begunUs, begunUs + 1_000_000]) {
      packets.push({ ...syn, timeUs, from: client, to: server, protocol: TCP });
    }
  }
};

/** A database restarts, and its clients keep trying to reconnect. */
export const restart: Habit = (scene, atUs) => {
  const { rng, inside, packets } = scene;
  const server = inside(10);
  const port = rng.pick([3306, 5432, 6379]);
  const clients = Array.from({ length: rng.pick([1, 4, 20]) }, (_, i) => inside(100 + i));
  const isRefused = rng.unit() < 0.7;
  for (let i = 0; i < 2 * clients.length + 10; i += 1) {
    const client = clients[i % clients.length]!;
    const line = talk(scene, { client, server, port, atUs: atUs + i * 50_000, tripUs: 400 });
    line.open();
    line.say('client', 90);
    line.say('server', 300);
    line.close('client');
  }
  const perSecond = spread(rng, 30, 800);
  for (let i = 0; i < 5 * perSecond; i += 1) {
    const timeUs = Math.round(atUs + 10e6 + (i / perSecond) * 1e6);
    const ends = { fromPort: ephemeral(rng), toPort: port, sequence: rng.between(1, 4e9) };
    const from = clients[i % clients.length]!;
    packets.push({ ...ends, timeUs, from, to: server, flags: TCP_FLAG.syn, protocol: TCP });
    if (!isRefused) continue;
    const back = { from: server, to: from, fromPort: port, toPort: ends.fromPort, protocol: TCP };
    packets.push({ ...back, timeUs: timeUs + 200, flags: TCP_FLAG.rst | TCP_FLAG.ack });
  }
};
