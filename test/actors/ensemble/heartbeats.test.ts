/** Long connections of web servers that look like attacks: unanswered heartbeats, and closes of connections older than the sensor. */
import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { incidentsOf, threatsOf } from '#test/kit/traffic/staged.ts';
import { TCP } from '#test/lab/packet.ts';
import { talk } from '#test/lab/talk.ts';

const RECORD = '\x17\x03\x03';

test.each<[string, string, number | number[], (connection: number) => number]>([
  ['empty pings', 'rate_limit', 200, () => 28],
  ['heartbeats in JSON', 'rate_limit', 200, () => 43],
  ['equal pieces without any response', 'drop', 0, () => 28],
  ["Slowloris's headers after session tickets", 'drop', 574, () => 30],
  ['single bytes after session tickets', 'drop', 574, () => 23],
  ['mostly equal headers after session tickets', 'drop', 574, (n) => (n % 20 === 19 ? 32 : 33)],
  [
    'varied heartbeats after tickets and a response',
    'rate_limit',
    [287, 287, 200],
    (n) => 43 + (n % 9),
  ],
  ['heartbeats of 30 bytes after tickets and a response', 'rate_limit', [574, 200], () => 30],
  ['varied headers after two separate tickets', 'drop', [287, 287], (n) => 43 + (n % 9)],
  [
    'varied headers after a handshake that ends in pieces',
    'drop',
    [200, 6, 45],
    (n) => 43 + (n % 9),
  ],
  ['single bytes after tickets and a response', 'drop', [574, 200], () => 23],
])('150 TLS connections with %s get a %s', async (_, action, replyBytes, bytesOf) => {
  const incidents = await incidentsOf((scene) => {
    const ends = { client: scene.outside(), server: scene.inside(5), port: 443, tripUs: 9_000 };
    for (let n = 0; n < 150; n += 1) {
      const line = talk(scene, { ...ends, clientPort: 40_000 + n, atUs: scene.beganUs + n * 1e5 });
      line.open();
      line.say('client', 517, '\x16\x03\x01');
      line.say('server', 4_000, '\x16\x03\x03');
      line.say('client', 500, RECORD);
      for (const bytes of [replyBytes].flat()) line.say('server', bytes, RECORD);
      for (let beat = 0; beat < 6; beat += 1) {
        line.wait(15e6);
        line.say('client', bytesOf(n), RECORD);
      }
    }
  });
  expect(incidents.map((incident) => incident.action)).toEqual([action]);
});

test.each([
  ['slow headers after a late server hello', 4, 0, 0, ['dos']],
  ['slow headers after late keys', 0, 4, 0, ['dos']],
  ['heartbeats after a late hello and a late response', 4, 0, 4, []],
])('%s', async (_, helloS, keysS, replyS, threats) => {
  const found = await threatsOf((scene) => {
    const ends = { client: scene.outside(), server: scene.inside(5), port: 443, tripUs: 9_000 };
    for (let n = 0; n < 150; n += 1) {
      const line = talk(scene, { ...ends, atUs: scene.beganUs + n * 1e5 });
      line.open();
      line.say('client', 517, '\x16\x03\x01');
      line.wait(helloS * 1e6);
      line.say('server', 4_000, '\x16\x03\x03');
      line.wait(keysS * 1e6);
      line.say('client', 500, RECORD);
      line.wait(replyS * 1e6);
      line.say('server', 574, RECORD);
      for (let piece = 0; piece < 4; piece += 1) {
        line.wait(15e6);
        line.say('client', 30, RECORD);
      }
    }
  });
  expect(found).toEqual(threats);
});

const { fin, ack, syn } = TCP_FLAG;

test.each([
  ['closes connections that the sensor never saw', fin | ack, 40_000, []],
  ['sends the same to the ports of services', fin | ack, 3_000, ['port_scan']],
  ['sends SYNs', syn, 40_000, ['port_scan']],
])('port 443 %s', async (_, flags, firstPort, threats) => {
  const found = await threatsOf(({ inside, outside, beganUs, packets }) => {
    const ends = { from: inside(5), to: outside(), fromPort: 443, protocol: TCP, flags };
    for (let n = 0; n < 100; n += 1)
      packets.push({ ...ends, toPort: firstPort + n, timeUs: beganUs + n * 1e5 });
  });
  expect(found).toEqual(threats);
});
