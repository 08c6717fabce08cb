/** Benign traffic that a detector must not report, especially the busy and unusual kinds. */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import {
  collecting,
  fileSharing,
  modernPages,
  passiveFiles,
  serverList,
  surveillance,
  videoCall,
  waitingLine,
  withoutTrackers,
} from './applications.ts';
import { type Address, ICMP, TCP, UDP } from './packet.ts';
import { ephemeral, type Habit, type Scene, spread } from './scene.ts';
import { ask, talk } from './talk.ts';
import { missing, outage, ping, reports, restart } from './troubles.ts';

const anyOf = (scene: Scene): Address => scene.inside(scene.rng.between(20, 90));
const resolver = (scene: Scene): Address => scene.inside(3);

const page = (scene: Scene, client: Address, atUs: number): void => {
  const { rng, outside } = scene;
  ask(scene, { client, server: resolver(scene), port: 53, atUs }, rng.between(28, 60), 180);
  const connections = rng.between(1, 14);
  for (let i = 0; i < connections; i += 1) {
    const begunUs = atUs + 20_000 + rng.between(0, 900_000);
    const line = talk(scene, { client, server: outside(), port: 443, atUs: begunUs });
    line.open();
    line.say('client', rng.between(500, 1_800), '\x16\x03\x01');
    line.say('server', rng.between(1_400, 5_000), '\x16\x03\x03');
    for (let n = rng.between(1, 6); n > 0; n -= 1) {
      line.say('client', rng.between(90, 900));
      line.wait(rng.between(2_000, 200_000));
      line.say('server', Math.round(spread(rng, 200, 40_000)));
    }
    if (rng.unit() < 0.2) continue;
    if (rng.unit() < 0.3) line.reset('client');
    else line.close('client');
  }
};

export const browse: Habit = (scene, atUs) => page(scene, anyOf(scene), atUs);
/** Many people behind one address. */
export const natted: Habit = (scene, atUs) => {
  for (let i = 0; i < 8; i += 1) page(scene, scene.inside(4), atUs + i * 150_000);
};

export const download: Habit = (scene, atUs) => {
  const { rng, outside } = scene;
  const line = talk(scene, { client: anyOf(scene), server: outside(), port: 443, atUs });
  line.open();
  line.say('client', 700);
  line.say('server', Math.round(spread(rng, 200_000, 2_500_000)));
  line.close('client');
};

/** A backup to an internal host, with a new connection for each file. */
export const backup: Habit = (scene, atUs) => {
  const { rng, inside } = scene;
  const port = scene.rng.pick([22, 445, 873, 10_000]);
  const client = anyOf(scene);
  for (let i = 0, count = rng.between(5, 25); i < count; i += 1) {
    const line = talk(scene, {
      client,
      server: inside(5),
      port,
      atUs: atUs + i * 700_000,
      tripUs: 600,
    });
    line.open();
    line.say('server', 40, port === 22 ? 'SSH-2.0-OpenSSH' : '');
    line.say('client', 1_500);
    line.say('server', 1_700);
    line.say('client', Math.round(spread(rng, 9_000, 90_000)));
    line.say('server', rng.between(900, 5_000));
    line.close('client');
  }
};

/** A burst of mail: a mailing list sends to many servers, or many servers deliver to ours. */
export const mail: Habit = (scene, atUs) => {
  const { rng, inside, outside } = scene;
  const isOutgoing = rng.unit() < 0.5;
  const relay = outside();
  for (let i = 0, count = rng.between(3, 30); i < count; i += 1) {
    const [client, server] = isOutgoing
      ? [inside(6), rng.unit() < 0.5 ? relay : outside()]
      : [rng.unit() < 0.5 ? relay : outside(), inside(6)];
    const begunUs = atUs + i * rng.between(100_000, 900_000);
    const line = talk(scene, { client, server, port: 25, atUs: begunUs });
    line.open();
    line.say('server', 60, '220 mx ESMTP');
    for (const text of ['EHLO a', 'MAIL FROM', 'RCPT TO', 'DATA']) {
      line.say('client', rng.between(8, 60), text);
      line.say('server', rng.between(20, 120), text === 'DATA' ? '354 ' : '250 ');
    }
    line.say('client', Math.round(spread(rng, 900, 30_000)));
    line.say('server', 50, '250 2.0.0 Ok');
    line.close('client');
  }
};

/** A client checks for new mail over IMAP, with up to five logins in a row. */
export const mailbox: Habit = (scene, atUs) => {
  const { rng, inside } = scene;
  const client = anyOf(scene);
  for (let i = 0, count = rng.between(1, 5); i < count; i += 1) {
    const line = talk(scene, { client, server: inside(6), port: 143, atUs: atUs + i * 300_000 });
    line.open();
    line.say('server', 70, '* OK IMAP4');
    line.say('client', 40, 'a1 LOGIN a');
    line.say('server', 90, 'a1 OK Logged in');
    line.say('client', 30, 'a2 SELECT INBOX');
    line.say('server', 600, '* 12 EXISTS');
    line.close('client');
  }
};

/** Somebody mistypes a password, and tries again. */
export const mistyped: Habit = (scene, atUs) => {
  const { rng, inside } = scene;
  const client = anyOf(scene);
  for (let i = 0, count = rng.between(1, 3); i < count; i += 1) {
    const line = talk(scene, { client, server: inside(7), port: 80, atUs: atUs + i * 7e6 });
    line.open();
    line.say('client', 420, 'POST /login');
    line.say('server', 700, i === 2 ? 'HTTP/1.1 200 OK' : 'HTTP/1.1 401 Unauthorized');
    line.close('server');
  }
};

/** Twenty-five machines fetch packages within 15 seconds. */
export const update: Habit = (scene, atUs) => {
  const { rng, inside, outside } = scene;
  const mirror = outside();
  for (let i = 0; i < 25; i += 1) {
    const begunUs = atUs + rng.between(0, 15_000_000);
    const line = talk(scene, { client: inside(20 + i), server: mirror, port: 80, atUs: begunUs });
    line.open();
    for (let n = rng.between(2, 9); n > 0; n -= 1) {
      line.say('client', 210, 'GET /dists');
      line.say('server', Math.round(spread(rng, 300, 60_000)), 'HTTP/1.1 200 OK');
    }
    line.close('client');
  }
};

/** A monitor checks forty hosts by ping, TCP and SNMP. Some of them are switched off. */
export const monitoring: Habit = (scene, atUs) => {
  const { rng, inside, packets } = scene;
  const client = inside(8);
  for (let i = 0; i < 40; i += 1) {
    const server = inside(20 + i);
    const begunUs = atUs + i * rng.between(200_000, 700_000);
    const isOff = i % 13 === 12;
    if (!scene.isV6) {
      const ping = { protocol: ICMP, payload: 56 };
      packets.push({ ...ping, timeUs: begunUs, from: client, to: server, icmpType: 8 });
      if (!isOff) {
        const timeUs = begunUs + 700;
        packets.push({ ...ping, timeUs, from: server, to: client, icmpType: 0 });
      }
    }
    const port = rng.pick([22, 25, 80]);
    if (isOff) {
      const syn = { fromPort: ephemeral(rng), toPort: port, flags: TCP_FLAG.syn, sequence: 1 };
      packets.push({ ...syn, timeUs: begunUs, from: client, to: server, protocol: TCP });
      packets.push({ ...syn, timeUs: begunUs + 1e6, from: client, to: server, protocol: TCP });
    } else {
      const line = talk(scene, { client, server, port, atUs: begunUs + 9_000, tripUs: 500 });
      line.open();
      if (port !== 80) line.say('server', 40, port === 22 ? 'SSH-2.0-' : '220 ');
      if (rng.unit() < 0.5) line.close('client');
      else line.reset('client');
    }
    ask(scene, { client, server, port: 161, atUs: begunUs + 40_000 }, 45, isOff ? 0 : 90);
  }
};

/** A recursive resolver queries many name servers, some of which do not answer. */
export const resolve: Habit = (scene, atUs) => {
  const { rng, outside } = scene;
  for (let i = 0, count = rng.between(20, 80); i < count; i += 1) {
    const server = outside();
    const answer = rng.unit() < 0.06 ? 0 : rng.between(90, 900);
    const begunUs = atUs + rng.between(0, 4_000_000);
    ask(scene, { client: resolver(scene), server, port: 53, atUs: begunUs }, 52, answer);
  }
};

/** An application without a pool opens a connection for each query. */
export const database: Habit = (scene, atUs) => {
  const { rng, inside } = scene;
  const port = rng.pick([3306, 5432]);
  for (let i = 0, count = rng.between(20, 200); i < count; i += 1) {
    const begunUs = atUs + i * rng.between(20_000, 200_000);
    const line = talk(scene, {
      client: inside(9),
      server: inside(10),
      port,
      atUs: begunUs,
      tripUs: 400,
    });
    line.open();
    if (port === 3306) line.say('server', 95);
    line.say('client', rng.between(80, 190));
    line.say('server', rng.between(11, 400));
    line.say('client', rng.between(40, 400));
    line.say('server', rng.between(60, 4_000));
    line.close('client');
  }
};

/** Voice one way for some seconds: the listener's microphone is off. */
export const voice: Habit = (scene, atUs) => {
  const { rng, outside, packets } = scene;
  const ends = {
    from: outside(),
    to: anyOf(scene),
    fromPort: ephemeral(rng),
    toPort: ephemeral(rng),
  };
  for (let i = 0; i < 50 * 8; i += 1) {
    packets.push({ ...ends, timeUs: atUs + i * 20_000, protocol: UDP, payload: 172 });
  }
};

/** A recorder starts a camera's one-way video stream by RTSP (RFC 7826). */
export const camera: Habit = (scene, atUs) => {
  const { rng, inside, packets } = scene;
  const [recorder, from] = [inside(12), inside(13)];
  const line = talk(scene, { client: recorder, server: from, port: 554, atUs, tripUs: 600 });
  line.open();
  line.say('client', 140, 'SETUP rtsp://');
  line.say('server', 180, 'RTSP/1.0 200 OK');
  const ends = { from, to: recorder, fromPort: ephemeral(rng), toPort: ephemeral(rng) };
  const gapUs = 1e6 / rng.between(250, 700);
  for (let i = 0; i < 6_000; i += 1) {
    const timeUs = Math.round(line.nowUs() + i * gapUs);
    packets.push({ ...ends, timeUs, protocol: UDP, payload: 1_400 });
  }
};

/** Van Jacobson's traceroute, with three UDP probes per hop. */
export const traceroute: Habit = (scene, atUs) => {
  const { outside, packets } = scene;
  const ends = { from: anyOf(scene), to: outside(), fromPort: ephemeral(scene.rng) };
  for (let i = 0; i < 90; i += 1) {
    const ttl = 1 + Math.floor(i / 3);
    const toPort = 33_434 + i;
    packets.push({ ...ends, timeUs: atUs + i * 40_000, toPort, ttl, protocol: UDP, payload: 32 });
  }
};

/** A series of successful SSH sessions, as in deployments and fetches. */
export const shell: Habit = (scene, atUs) => {
  const { rng, inside } = scene;
  for (let i = 0, count = rng.between(4, 40); i < count; i += 1) {
    const server = inside(20 + (i % 30));
    const line = talk(scene, {
      client: inside(11),
      server,
      port: 22,
      atUs: atUs + i * 900_000,
      tripUs: 600,
    });
    line.open();
    for (const [side, bytes] of [
      ['server', 41],
      ['client', 41],
      ['client', 1_400],
      ['server', 1_080],
      ['client', 1_200],
      ['server', 1_500],
      ['client', 16],
      ['client', 64],
      ['server', 64],
      ['client', 500],
      ['server', 40],
      ['server', 700],
      ['client', 130],
      ['server', 180],
    ] as const) {
      line.say(side, bytes, bytes === 41 ? 'SSH-2.0-' : '');
    }
    line.wait(rng.between(50_000, 900_000));
    line.say('server', Math.round(spread(rng, 100, 20_000)));
    line.say('client', 36);
    line.close('client');
  }
};

/** Each activity with its mean interval in seconds, which each office scales by its own pace. */
export const HABITS: readonly (readonly [habit: Habit, everyS: number])[] = [
  ...([
    [browse, 8],
    [natted, 90],
    [download, 180],
    [backup, 1_500],
    [mail, 240],
  ] as const),
  ...([
    [mailbox, 60],
    [mistyped, 700],
    [update, 3_000],
    [monitoring, 300],
    [resolve, 45],
  ] as const),
  ...([
    [database, 400],
    [voice, 900],
    [traceroute, 1_200],
    [shell, 900],
    [camera, 700],
    [missing, 600],
    [ping, 500],
    [reports, 700],
    [outage, 3_600],
    [restart, 3_600],
  ] as const),
  ...([
    [modernPages, 120],
    [withoutTrackers, 600],
    [videoCall, 600],
    [collecting, 1_200],
    [waitingLine, 1_200],
    [serverList, 1_500],
    [surveillance, 1_800],
    [passiveFiles, 2_400],
    [fileSharing, 3_000],
  ] as const),
];
