/** Legitimate traffic that resembles an attack for some minutes, and the attacks that it resembles. */
import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { parseIp } from '#proto/ip.ts';
import { type Address, TCP, UDP } from '#test/lab/packet.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const OFFICE = scenarioNamed('coffee-break');
const { syn, ack, rst } = TCP_FLAG;

const threatsOf = async (make: (scene: Scene) => void): Promise<readonly string[]> => {
  const { incidents } = await judgeVariant({ ...OFFICE, make }, 'test', 21, false);
  return incidents.map(({ threat }) => threat);
};

/** A web page sends forty requests at once, and all are refused. */
const refused = (headerOf: (i: number) => string) => (scene: Scene) => {
  const ends = { client: scene.inside(30), server: scene.inside(20), port: 3000, tripUs: 900 };
  for (let i = 0; i < 40; i += 1) {
    const line = talk(scene, { ...ends, atUs: scene.beganUs + i * 20_000 });
    const request = `GET /api/part${i} HTTP/1.1\r\nHost: a\r\n${headerOf(i)}\r\n`;
    line.open();
    line.say('client', request.length, request);
    line.say('server', 120, 'HTTP/1.1 401 Unauthorized\r\n\r\n');
    line.close('client');
  }
};

test('a page whose ticket has run out guesses no passwords, forty different ones do', async () => {
  expect(await threatsOf(refused(() => 'Authorization: Bearer abc.def\r\n'))).toEqual([]);
  expect(await threatsOf(refused(() => 'Authorization: Basic YW5uYTpvbGQ=\r\n'))).toEqual([]);
  const different = refused((i) => `Authorization: Basic YWRtaW46${1000 + i}\r\n`);
  expect(await threatsOf(different)).toEqual(['brute_force']);
});

const SYN = { protocol: TCP, payload: 0, window: 64_240 };

/** Adds one connection attempt and its response. */
const knock = (
  scene: Scene,
  timeUs: number,
  [from, to, toPort]: readonly [Address, Address, number],
  answer: number,
): void => {
  const fromPort = scene.rng.between(33_000, 60_000);
  scene.packets.push({ ...SYN, timeUs, from, to, fromPort, toPort, flags: syn, sequence: 7 });
  const back = { from: to, to: from, fromPort: toPort, toPort: fromPort, acknowledgement: 8 };
  scene.packets.push({ ...SYN, ...back, timeUs: timeUs + 300, flags: answer, sequence: 90 });
  if ((answer & syn) === 0) return;
  const end = { from, to, fromPort, toPort, flags: rst, sequence: 8 };
  scene.packets.push({ ...SYN, ...end, timeUs: timeUs + 500 });
};

/** A load balancer checks forty servers each second with half-open connections. The port is open on `open` of them. */
const checks = (open: number) => (scene: Scene) => {
  for (let second = 0; second < 20; second += 1) {
    for (let i = 0; i < 40; i += 1) {
      const atUs = scene.beganUs + second * 1e6 + i * 9_000;
      const place = [scene.inside(30), scene.inside(40 + i), 8080] as const;
      knock(scene, atUs, place, i < open ? syn | ack : rst | ack);
    }
  }
};

test('a balancer that finds its servers open is none who scans, somebody who finds them closed is', async () => {
  expect(await threatsOf(checks(38))).toEqual([]);
  expect(await threatsOf(checks(2))).toEqual(['port_scan']);
});

test('clients whose server has ended try again, and do not flood it', async () => {
  const clients = (scene: Scene): void => {
    for (let i = 0; i < 900; i += 1) {
      const place = [scene.inside(30 + (i % 35)), scene.inside(20), 1521] as const;
      knock(scene, scene.beganUs + i * 33_000, place, rst | ack);
    }
  };
  expect(await threatsOf(clients)).toEqual([]);
});

const at = (text: string): Address => parseIp(text) ?? new Uint8Array(16);

/** 260 machines request an address by DHCP within a minute. */
const joining = (areReal: boolean, network: string) => (scene: Scene) => {
  for (let i = 0; i < 260; i += 1) {
    const timeUs = scene.beganUs + i * 230_000;
    const mac = String.fromCharCode(2, 0, 0, 0, i >> 8, i & 255);
    const text = `\x01\x01\x06\0${'\0'.repeat(24)}${mac}${'\0'.repeat(202)}`;
    const wish = { fromPort: 68, toPort: 67, protocol: UDP, payload: text.length, text };
    const [nobody, everybody] = [at('0.0.0.0'), at('255.255.255.255')];
    scene.packets.push({ ...wish, timeUs, from: nobody, to: everybody });
    if (!areReal) continue;
    const from = at(`${network}.${i >> 7}.${(i & 127) + 1}`);
    const asked = { from, to: scene.outside(), fromPort: 50_000, toPort: 123, protocol: UDP };
    scene.packets.push({ ...asked, timeUs: timeUs + 400_000, payload: 30 });
  }
};

test('when a lecture begins, all want an address, and use it; made-up machines never say a word', async () => {
  expect(await threatsOf(joining(true, '10.77'))).toEqual([]);
  expect(await threatsOf(joining(true, '130.60'))).toEqual([]);
  expect(await threatsOf(joining(false, '10.77'))).toEqual(['ddos']);
});

/** An AMQP worker that reconnects whenever its login is refused. */
const worker = (passwordOf: (i: number) => string) => (scene: Scene) => {
  const ends = { client: scene.inside(30), server: scene.inside(20), port: 5672, tripUs: 900 };
  for (let i = 0; i < 30; i += 1) {
    const line = talk(scene, { ...ends, atUs: scene.beganUs + i * 1e6 });
    const starts = `\x01\0\0\0\0\0\x40\0\x0a\0\x0bPLAIN\0anna\0${passwordOf(i)}`;
    line.open();
    line.say('client', 8, 'AMQP\0\0\x09\x01');
    line.say('server', 300, '\x01\0\0\0\0\x01\x20\0\x0a\0\x0a\0\x09');
    line.say('client', starts.length, starts);
    line.say('server', 60, '\x01\0\0\0\0\0\x30\0\x0a\0\x32\x01\x93ACCESS_REFUSED');
    line.close('server');
  }
};

test('a worker with an old password is forgotten by its owner, one with thirty of them is an intruder', async () => {
  expect(await threatsOf(worker(() => 'old'))).toEqual([]);
  expect(await threatsOf(worker((i) => `word${i}`))).toEqual(['brute_force']);
});

/** A build server sends 1,200 requests within a second, over one connection. */
const burst = (answerBytesOf: (scene: Scene) => number) => (scene: Scene) => {
  const ends = { client: scene.inside(30), server: scene.inside(20), port: 8080, tripUs: 200 };
  const line = talk(scene, { ...ends, atUs: scene.beganUs, segmentBytes: 60_000 });
  line.open();
  for (let i = 0; i < 1_200; i += 1) {
    line.say('client', 150, `GET /packages/${i}.tgz HTTP/1.1\r\n`);
    line.say('server', answerBytesOf(scene), 'HTTP/1.1 200 OK');
  }
  line.close('client');
};

test('an installer fetches different files at a speed at which one answer again and again is a flood', async () => {
  expect(await threatsOf(burst(({ rng }) => Math.round(500 * 100 ** rng.unit())))).toEqual([]);
  expect(await threatsOf(burst(({ rng }) => rng.between(9_000, 12_000)))).toEqual(['dos']);
});

test('an ACK flood of a dozen hosts at twenty ports is a flood, although each second looks like a scan with decoys', async () => {
  const threats = await threatsOf(({ rng, packets, beganUs, inside, outside }) => {
    const sources = Array.from({ length: 12 }, outside);
    for (let i = 0; i < 4_000; i += 1) {
      const ends = { from: sources[rng.between(0, 11)]!, to: inside(7) };
      const ports = { fromPort: rng.between(1_024, 65_000), toPort: rng.between(80, 99) };
      const numbers = { sequence: rng.between(1, 4e9), acknowledgement: rng.between(1, 4e9) };
      packets.push({
        ...SYN,
        ...ends,
        ...ports,
        ...numbers,
        flags: ack,
        timeUs: beganUs + i * 2_500,
      });
    }
  });
  expect(threats).toContain('ddos');
});
