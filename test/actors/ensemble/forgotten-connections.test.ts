/** A server ends connections that the sensor does not know, and their clients behind one address are gone. */
import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { threatsOf } from '#test/kit/traffic/staged.ts';
import { TCP } from '#test/lab/packet.ts';
import { talk } from '#test/lab/talk.ts';

const { syn, fin, ack, rst } = TCP_FLAG;

test.each([
  ['FINs that get no answer', 443, 40_000, fin | ack, 0, []],
  ['FINs that get resets', 443, 40_000, fin | ack, rst, []],
  ['FINs from another port', 80, 40_000, fin | ack, rst, ['port_scan']],
  ['FINs to the ports of services', 443, 1, fin | ack, rst, ['port_scan']],
  ['SYNs', 443, 40_000, syn, rst | ack, ['port_scan']],
])('a server sends its client %s', async (_, port, firstPort, flags, answer, threats) => {
  const found = await threatsOf((scene) => {
    const [client, server] = [scene.outside(), scene.inside(9)];
    talk(scene, { client, server, port: 443, clientPort: 50_000, atUs: scene.beganUs }).open();
    for (let i = 0; i < 60; i += 1) {
      const timeUs = scene.beganUs + 5e6 + i * 2e5;
      const there = { from: server, to: client, fromPort: port, toPort: firstPort + i };
      const back = { from: client, to: server, fromPort: firstPort + i, toPort: port };
      scene.packets.push({ ...there, protocol: TCP, timeUs, flags });
      if (answer === 0) continue;
      scene.packets.push({ ...back, protocol: TCP, timeUs: timeUs + 2e4, flags: answer });
    }
  });
  expect(found).toEqual(threats);
});

const LATE_FINS = {
  fromPort: 443,
  firstPort: 1_024,
  usedPort: 1_024,
  flags: fin | ack,
  idleS: 7_200,
};

test.each([
  ['FINs', {}, []],
  ['keep-alives', { flags: ack }, []],
  ['SYNs', { flags: syn }, ['port_scan']],
  ['FINs without an ACK', { flags: fin }, ['port_scan']],
  ['FINs from another port', { fromPort: 80 }, ['port_scan']],
  ['FINs to the ports of services', { firstPort: 1 }, ['port_scan']],
  ['FINs to lower ports than it uses', { usedPort: 50_000 }, ['port_scan']],
  ['FINs after four hours', { idleS: 14_400 }, ['port_scan']],
])('once a minute, a server sends a NAT router %s', async (_, over, threats) => {
  const { fromPort, firstPort, usedPort, flags, idleS } = { ...LATE_FINS, ...over };
  const found = await threatsOf((scene) => {
    const [client, server] = [scene.outside(), scene.inside(9)];
    for (let i = 0; i < 20; i += 1) {
      const atUs = scene.beganUs + i * 61e6;
      const line = talk(scene, { client, server, port: 443, clientPort: usedPort + i, atUs });
      line.open();
      line.say('client', 300 + 200 * i);
      line.say('server', 30_000);
      const ends = { from: server, to: client, fromPort, toPort: firstPort + i };
      scene.packets.push({ ...ends, protocol: TCP, timeUs: atUs + idleS * 1e6, flags });
    }
  });
  expect(found).toEqual(threats);
});
