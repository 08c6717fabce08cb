/** Benign applications that resemble scans (many ports) or floods (unanswered datagrams). */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { type Address, TCP, UDP } from './packet.ts';
import { ephemeral, type Habit, type Scene, spread } from './scene.ts';
import { ask, talk } from './talk.ts';

const anyOf = ({ inside, rng }: Scene): Address => inside(rng.between(20, 90));

/** A video recorder starts every camera's stream by RTSP (RFC 7826), and then only receives. */
export const surveillance: Habit = (scene, atUs) => {
  const { rng, inside, packets } = scene;
  const recorder = inside(15);
  const cameras = rng.between(4, 24);
  for (let k = 0; k < cameras; k += 1) {
    const from = inside(200 + k);
    const ends = { client: recorder, server: from, port: 554, atUs: atUs + k * 90_000 };
    const line = talk(scene, { ...ends, tripUs: 600 });
    line.open();
    line.say('client', 140, 'SETUP rtsp://');
    line.say('server', 180, 'RTSP/1.0 200 OK');
    const stream = { from, to: recorder, fromPort: ephemeral(rng), toPort: ephemeral(rng) };
    const gapUs = 1e6 / rng.between(60, 400);
    for (let nowUs = line.nowUs(); nowUs < atUs + 12e6; nowUs += gapUs) {
      packets.push({ ...stream, timeUs: Math.round(nowUs), protocol: UDP, payload: 1_400 });
    }
  }
};

/** All routers and programs of a network report to one collector. */
export const collecting: Habit = (scene, atUs) => {
  const { rng, inside, packets } = scene;
  const toPort = rng.pick([514, 2055, 6343, 8125]);
  const senders = rng.between(3, 40);
  const gapUs = 1e6 / spread(rng, 500, 12_000);
  const fromPort = ephemeral(rng);
  for (let i = 0; i < 12_000; i += 1) {
    const ends = { from: inside(100 + (i % senders)), to: inside(14), fromPort, toPort };
    const timeUs = Math.round(atUs + i * gapUs);
    packets.push({ ...ends, timeUs, protocol: UDP, payload: rng.between(100, 1_400) });
  }
};

/** A PBX receives one-way audio from its provider: hold music and announcements. */
export const waitingLine: Habit = (scene, atUs) => {
  const { rng, inside, outside, packets } = scene;
  const [exchange, provider] = [inside(16), outside()];
  const line = talk(scene, { client: exchange, server: provider, port: 5_061, atUs });
  line.open();
  line.say('client', 600, '\x16\x03\x01');
  line.say('server', 3_000, '\x16\x03\x03');
  for (let call = rng.between(1, 12); call > 0; call -= 1) {
    const beganUs = atUs + rng.between(1_000_000, 8_000_000);
    const ports = { fromPort: ephemeral(rng), toPort: ephemeral(rng) };
    for (let i = 0; i < 50 * 10; i += 1) {
      const timeUs = beganUs + i * 20_000;
      packets.push({ from: provider, to: exchange, ...ports, timeUs, protocol: UDP, payload: 172 });
    }
  }
};

/** A game queries an outdated server list. Many servers share a host, each on its own port. */
export const serverList: Habit = (scene, atUs) => {
  const { rng, outside } = scene;
  const client = anyOf(scene);
  for (let host = rng.between(8, 30); host > 0; host -= 1) {
    const server = outside();
    const isGone = rng.unit() < 0.1;
    const from = rng.pick([2_302, 7_777, 25_565, 27_015]);
    for (let n = rng.between(1, 12); n > 0; n -= 1) {
      const answer = isGone || rng.unit() < 0.2 ? 0 : rng.between(80, 900);
      const begunUs = atUs + rng.between(0, 6_000_000);
      ask(scene, { client, server, port: from + n, atUs: begunUs }, 25, answer);
    }
  }
};

/** A BitTorrent client contacts peers, mostly on random ports. Most of them are offline. */
export const fileSharing: Habit = (scene, atUs) => {
  const { rng, outside, packets } = scene;
  const client = anyOf(scene);
  for (let i = rng.between(60, 250); i > 0; i -= 1) {
    const server = outside();
    const port = rng.unit() < 0.15 ? 6_881 : rng.between(10_000, 65_000);
    const begunUs = atUs + rng.between(0, 60_000_000);
    const isThere = rng.unit() < 0.35;
    ask(scene, { client, server, port, atUs: begunUs, clientPort: 51_413 }, 106, isThere ? 300 : 0);
    if (isThere) {
      const line = talk(scene, { client, server, port, atUs: begunUs + 200_000 });
      line.open();
      line.say('client', 68, '\x13BitTorrent protocol');
      line.say('server', Math.round(spread(rng, 68, 60_000)), '\x13BitTorrent protocol');
      line.close('client');
      continue;
    }
    const syn = { from: client, to: server, fromPort: ephemeral(rng), toPort: port, sequence: 1 };
    for (const afterUs of [0, 1e6, 3e6]) {
      const timeUs = begunUs + 200_000 + afterUs;
      packets.push({ ...syn, timeUs, protocol: TCP, flags: TCP_FLAG.syn });
    }
  }
};

/** Passive FTP: the server names a new port for each file. One transfer in ten is blocked. */
export const passiveFiles: Habit = (scene, atUs) => {
  const { rng, outside, packets } = scene;
  const [client, server] = [anyOf(scene), outside()];
  const control = talk(scene, { client, server, port: 21, atUs });
  control.open();
  control.say('server', 30, '220 FTP');
  for (let i = rng.between(10, 80); i > 0; i -= 1) {
    const port = rng.between(40_000, 60_000);
    control.say('client', 6, 'PASV\r\n');
    control.say('server', 50, '227 Entering Passive Mode');
    const ends = { client, server, port, atUs: control.nowUs() };
    if (rng.unit() < 0.1) {
      const syn = { from: client, to: server, fromPort: ephemeral(rng), toPort: port, sequence: 1 };
      const timeUs = Math.round(ends.atUs);
      packets.push({ ...syn, timeUs, protocol: TCP, flags: TCP_FLAG.syn });
      control.wait(3e6);
      continue;
    }
    const line = talk(scene, ends);
    line.open();
    line.say('server', Math.round(spread(rng, 200, 60_000)));
    line.close('server');
    control.wait(Math.max(0, line.nowUs() - control.nowUs()));
  }
  control.close('client');
};

/** Two browsers set up a call by trying each candidate address and port (ICE, RFC 8445). */
export const videoCall: Habit = (scene, atUs) => {
  const { rng, inside, outside, packets } = scene;
  const [client, server] = [anyOf(scene), outside()];
  const clientPort = ephemeral(rng);
  const candidates = Array.from({ length: rng.between(2, 8) }, () => rng.between(1_024, 65_000));
  for (const [k, port] of candidates.entries()) {
    for (let n = 0; n < 7 && k > 0; n += 1) {
      const begunUs = atUs + k * 50_000 + n * 500_000;
      ask(scene, { client, server, port, clientPort, atUs: begunUs }, 100, 0);
      ask(scene, { client, server: inside(240), port, clientPort, atUs: begunUs + 9_000 }, 100, 0);
    }
  }
  const port = candidates[0]!;
  ask(scene, { client, server, port, clientPort, atUs: atUs + 60_000 }, 100, 92);
  const there = { from: client, to: server, fromPort: clientPort, toPort: port, protocol: UDP };
  const back = { from: server, to: client, fromPort: port, toPort: clientPort, protocol: UDP };
  const perSecond = rng.between(100, 900);
  for (let i = 0; i < 8 * perSecond; i += 1) {
    const timeUs = Math.round(atUs + 200_000 + (i / perSecond) * 1e6);
    packets.push({ ...back, timeUs, payload: 1_150 });
    if (i % 8 === 0) packets.push({ ...there, timeUs: timeUs + 400, payload: 180 });
  }
};

/** Browsing over HTTP/3. If a firewall blocks outbound UDP, the client falls back to TCP. */
export const modernPages: Habit = (scene, atUs) => {
  const { rng, outside } = scene;
  const client = anyOf(scene);
  const isBlocked = rng.unit() < 0.5;
  for (let n = rng.between(8, 60); n > 0; n -= 1) {
    const server = outside();
    const begunUs = atUs + rng.between(0, 40_000_000);
    const ends = { client, server, port: 443, clientPort: ephemeral(rng) };
    for (const afterUs of [0, 300_000, 900_000]) {
      ask(scene, { ...ends, atUs: begunUs + afterUs }, 1_250, isBlocked ? 0 : 1_250);
    }
    if (!isBlocked) continue;
    const line = talk(scene, { client, server, port: 443, atUs: begunUs + 250_000 });
    line.open();
    line.say('client', 1_800, '\x16\x03\x01');
    line.say('server', Math.round(spread(rng, 1_500, 60_000)), '\x16\x03\x03');
    line.close('client');
  }
};

/** A firewall blocks web trackers, so some of each page's servers never answer. */
export const withoutTrackers: Habit = (scene, atUs) => {
  const { rng, outside, packets } = scene;
  const client = anyOf(scene);
  for (let page = rng.between(1, 5); page > 0; page -= 1) {
    const pageUs = atUs + page * 9_000_000;
    for (let n = rng.between(12, 30); n > 0; n -= 1) {
      const [server, begunUs] = [outside(), pageUs + rng.between(0, 2_000_000)];
      if (rng.unit() < 0.7) {
        const line = talk(scene, { client, server, port: 443, atUs: begunUs });
        line.open();
        line.say('client', 1_800, '\x16\x03\x01');
        line.say('server', Math.round(spread(rng, 1_500, 60_000)), '\x16\x03\x03');
        line.close('client');
        continue;
      }
      const syn = { from: client, to: server, fromPort: ephemeral(rng), toPort: 443, sequence: 1 };
      for (const afterUs of [0, 1e6, 3e6]) {
        packets.push({ ...syn, timeUs: begunUs + afterUs, protocol: TCP, flags: TCP_FLAG.syn });
      }
    }
  }
};
