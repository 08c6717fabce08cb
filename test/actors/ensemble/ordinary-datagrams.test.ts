/** UDP and ICMP of ordinary stacks, each beside the attack that resembles it. */
import { expect, test } from 'vitest';
import { threatsOf } from '#test/kit/traffic/staged.ts';
import { ICMP, UDP } from '#test/lab/packet.ts';
import { address, type Scene } from '#test/lab/scene.ts';
import { ask, talk } from '#test/lab/talk.ts';

const SERVER = address('10.9.1.5');
const PEER = address('93.184.7.7');

/** The threats of `count` steps within ten seconds. They begin well after the sensor has started. */
const repeated = (
  count: number,
  step: (scene: Scene, atUs: number, n: number) => void,
): Promise<readonly string[]> =>
  threatsOf((scene) => {
    ask(scene, { client: scene.inside(8), server: PEER, port: 123, atUs: scene.beganUs }, 48, 48);
    for (let n = 0; n < count; n += 1)
      step(scene, scene.beganUs + 5e6 + Math.round((n * 1e7) / count), n);
  });

test.each([
  ['one unreachable', 1, 3, []],
  ['three unreachables', 3, 3, ['dos']],
  ['a timestamp request', 1, 13, ['dos']],
])('a server gets %s for each of its responses', async (_, count, icmpType, threats) => {
  const found = await repeated(2_000, (scene, atUs) => {
    ask(scene, { client: PEER, server: SERVER, port: 53, atUs }, 40, 90);
    const message = { from: PEER, to: SERVER, protocol: ICMP, icmpType, payload: 36 };
    for (let k = 0; k < count; k += 1) scene.packets.push({ ...message, timeUs: atUs + 2e4 + k });
  });
  expect(found).toEqual(threats);
});

test.each([
  [1_448, false],
  [500, true],
])('segments of %i bytes are said to be too big (flood: %s)', async (segmentBytes, isFlood) => {
  const found = await repeated(200, (scene, atUs) => {
    const ends = { client: scene.outside(), server: SERVER, port: 443 };
    const line = talk(scene, { ...ends, atUs, segmentBytes });
    line.open();
    line.say('client', 500);
    line.say('server', 10 * segmentBytes);
    const error = { from: PEER, to: SERVER, protocol: ICMP, icmpType: 3, icmpCode: 4 };
    for (let k = 0; k < 10; k += 1) scene.packets.push({ ...error, timeUs: line.nowUs() + k });
  });
  expect(found.length > 0).toBe(isFlood);
});

test.each([
  ['answers', 500, 450, []],
  ['ignores', 500, 0, ['ddos']],
  ['rejects', 500, 40, ['ddos']],
  ['rejects', 123, 48, ['ddos']],
  ['rejects', 53, 12, ['ddos']],
  ['answers', 19, 450, ['ddos']],
])('a host %s datagrams from and to port %i', async (_, port, bytes, threats) => {
  const found = await repeated(400, (scene, atUs) => {
    const ends = { client: scene.outside(), server: SERVER, port, clientPort: port };
    ask(scene, { ...ends, atUs }, 500, bytes);
  });
  expect(found).toEqual(threats);
});

test.each([
  ['that have broadcast', 137, []],
  ['that have not', 161, ['port_scan']],
])('a server sends to ports %s', async (_, port, threats) => {
  const found = await repeated(60, (scene, atUs, n) => {
    const [host, all] = [SERVER.with(15, 20 + n), SERVER.with(15, 255)];
    ask(scene, { client: host, server: all, port: 137, clientPort: 137, atUs }, 50, 0);
    ask(scene, { client: SERVER, server: host, port, clientPort: 137, atUs: atUs + 900 }, 62, 0);
  });
  expect(found).toEqual(threats);
});

test.each([
  ['numbered after SIP', 5_060, 1, []],
  ['unnumbered after SIP', 5_060, 0, ['dos', 'port_scan']],
  ['numbered without SIP', 7_000, 1, ['dos', 'port_scan']],
])('30 one-way streams, %s', async (_, port, step, threats) => {
  const found = await repeated(30, (scene, atUs, n) => {
    const ends = { client: PEER, server: SERVER, port, clientPort: port };
    ask(scene, { ...ends, atUs }, 900, 600);
    const audio = { from: PEER, to: SERVER, fromPort: 20_000 + 2 * n, toPort: 12_000 + 2 * n };
    for (let k = 1; k < 250; k += 1) {
      const text = `\x80\0\0${String.fromCharCode(k * step)}\0\0\0\0ssrc`;
      scene.packets.push({ ...audio, protocol: UDP, payload: 172, text, timeUs: atUs + k * 2e4 });
    }
  });
  expect(found.toSorted()).toEqual(threats);
});

test.each([
  ['external servers, eight for each domain', 8, false, '\0', []],
  ['external servers to resolve changing domains', 8, false, '\x01', ['port_scan']],
  ['external servers for one domain', 200, false, '\0', ['port_scan']],
  ['internal hosts, eight for each domain', 8, true, '\0', ['port_scan']],
])('a host vainly asks %s', async (_, perDomain, isLocal, flags, threats) => {
  const found = await repeated(200, ({ packets, outside }, timeUs, n) => {
    const name = `\x04w${100 + n}\x06shop${10 + Math.floor(n / perDomain)}\x03com\0`;
    const text = `id${flags}\0\0\x01\0\0\0\0\0\0${name}\0\x01\0\x01`;
    const to = isLocal ? SERVER.with(15, 20 + n) : outside();
    const ends = { from: SERVER, to, fromPort: 40_000 + n, toPort: 53 };
    packets.push({ ...ends, protocol: UDP, timeUs, text, payload: text.length });
  });
  expect(found).toEqual(threats);
});
