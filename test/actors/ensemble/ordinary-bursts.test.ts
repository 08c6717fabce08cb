/** Ordinary traffic that looks unsolicited, each beside the attacks that could hide behind it. */
import { expect, test } from 'vitest';
import { incidentsOf, threatsOf } from '#test/kit/traffic/staged.ts';
import { type Address, ICMP, UDP } from '#test/lab/packet.ts';
import { address, type Scene } from '#test/lab/scene.ts';
import { ask, talk } from '#test/lab/talk.ts';

const SERVER = address('10.9.1.5');
const CLIENT = address('10.9.1.6');
const inside = (n: number): Address => address(`10.8.${Math.floor(n / 250)}.${1 + (n % 250)}`);
const scattered = (n: number): Address => address(`${20 + (n % 70)}.${Math.floor(n / 70)}.7.7`);

/** A scene of `count` steps within `seconds`, which begin well after the sensor has started. */
const steps =
  (count: number, seconds: number, step: (scene: Scene, atUs: number, n: number) => void) =>
  (scene: Scene): void => {
    ask(scene, { client: CLIENT, server: SERVER, port: 123, atUs: scene.beganUs }, 48, 48);
    for (let n = 0; n < count; n += 1)
      step(scene, scene.beganUs + 5e6 + Math.round((n * seconds * 1e6) / count), n);
  };

test.each([
  ['28 STUN servers', 28, 3_478, scattered, []],
  [
    'three STUN servers in each of 28 networks',
    84,
    3_478,
    (n: number) => scattered(n % 28).with(15, 1 + n),
    [],
  ],
  ['400 scattered addresses', 400, 3_478, scattered, ['port_scan']],
  ['one network', 40, 3_478, (n: number) => scattered(0).with(15, 1 + n), ['port_scan']],
  ['internal networks', 40, 3_478, (n: number) => inside(250 * n), ['port_scan']],
  ['another port', 40, 5_060, scattered, ['port_scan']],
])('a host vainly asks %s', async (_, count, port, serverOf, threats) => {
  const make = steps(count, 10, (scene, atUs, n) =>
    ask(scene, { client: CLIENT, server: serverOf(n), port, atUs }, 40, 0),
  );
  expect(await threatsOf(make)).toEqual(threats);
  expect(await threatsOf(make, 'router')).toEqual(threats);
});

const WATCHERS = { hosts: 200, perSecond: 200, hostOf: inside, payload: 56, isAnswered: true };

test.each([
  ['200 internal hosts', {}, []],
  ['40 faster hosts', { hosts: 40 }, ['ddos']],
  ['ever new addresses', { hosts: 4_000 }, ['ddos']],
  ['external hosts', { hostOf: scattered }, ['ddos']],
  ['hosts with large packets', { payload: 1_400 }, ['ddos']],
  ['hosts that it never answers', { isAnswered: false }, ['ddos']],
])('a gateway is pinged by %s', async (_, over, threats) => {
  const { hosts, perSecond, hostOf, payload, isAnswered } = { ...WATCHERS, ...over };
  const make = ({ packets, beganUs }: Scene): void => {
    for (let n = 0; n < 20 * perSecond; n += 1) {
      const [host, timeUs] = [hostOf(n % hosts), beganUs + (n * 1e6) / perSecond];
      const echo = { protocol: ICMP, payload };
      packets.push({ ...echo, from: host, to: SERVER, icmpType: 8, timeUs });
      if (isAnswered)
        packets.push({ ...echo, from: SERVER, to: host, icmpType: 0, timeUs: timeUs + 500 });
    }
  };
  expect(await threatsOf(make)).toEqual(threats);
  expect(await threatsOf(make, 'router')).toEqual(threats);
});

test.each([
  ['fall back to TCP', true, 0, []],
  ['never connect', false, 0, ['ddos']],
  ['fall back during a flood', true, 4, ['ddos']],
])('visitors whose QUIC is blocked %s', async (_, connects, spoofed, threats) => {
  const make = steps(1_500, 15, (scene, atUs) => {
    const ends = { client: scene.outside(), server: SERVER, port: 443, clientPort: 50_000 };
    for (const afterUs of [0, 50, 3e5, 9e5, 21e5])
      ask(scene, { ...ends, atUs: atUs + afterUs }, 1_250, 0);
    for (let k = 0; k < spoofed; k += 1)
      ask(scene, { ...ends, client: scene.outside(), atUs }, 1_250, 0);
    if (!connects) return;
    const line = talk(scene, { ...ends, atUs: atUs + 1e5 });
    line.open();
    line.say('client', 500);
    line.say('server', 4_000);
  });
  expect(await threatsOf(make)).toEqual(threats);
});

test.each([
  ['once from another address', 1, 1, inside, false],
  ['once from the Internet', 1, 1, scattered, true],
  ['by five hosts', 1, 5, inside, true],
  ['once in five times', 5, 1, inside, true],
])('SNMP is answered %s', async (_, requests, responses, hostOf, isFlood) => {
  const make = steps(1_000, 4, (scene, atUs) => {
    for (let k = 0; k < requests; k += 1)
      ask(
        scene,
        { client: CLIENT, server: SERVER, port: 161, clientPort: 40_000, atUs: atUs + k },
        50 + k,
        0,
      );
    const back = { server: CLIENT, port: 40_000, clientPort: 161, atUs: atUs + 2e3 };
    for (let k = 0; k < responses; k += 1) ask(scene, { ...back, client: hostOf(k) }, 900, 0);
  });
  expect((await threatsOf(make)).length > 0).toBe(isFlood);
});

test.each([
  [2_003, []],
  [2_002, ['dos']],
])('a host sends metrics to UDP port %i', async (port, threats) => {
  const make = steps(2_000, 5, (scene, atUs) =>
    ask(scene, { client: CLIENT, server: SERVER, port, clientPort: 40_000, atUs }, 120, 0),
  );
  expect(await threatsOf(make)).toEqual(threats);
});

const ping = ({ packets }: Scene, from: Address, to: Address, timeUs: number, reply = 56): void => {
  packets.push({ protocol: ICMP, from, to, icmpType: 8, payload: 56, timeUs });
  const back = { from: to, to: from, timeUs: timeUs + 500 };
  packets.push({ protocol: ICMP, ...back, icmpType: 0, payload: reply });
};

test('flows show a flood that sends three pings from each address', async () => {
  const make = steps(4_000, 5, (scene, atUs, n) => {
    for (const afterUs of [0, 1e6, 2e6]) ping(scene, inside(n), SERVER, atUs + afterUs);
  });
  expect(await threatsOf(make, 'router')).toEqual(['ddos']);
});

test('an ICMP tunnel at the pace of a watcher gets a policy', async () => {
  const make = steps(200, 200, (scene, atUs, n) => {
    ping(scene, CLIENT, scattered(0), atUs, 100 + n);
    if (n % 12 === 0) ask(scene, { client: CLIENT, server: SERVER, port: 53, atUs }, 40, 80);
  });
  expect((await incidentsOf(make)).map(({ action }) => action)).toContain('rate_limit');
});

test('responses from an accomplice do not hide a flood of the SNMP port', async () => {
  const make = steps(10_000, 2, (scene, atUs) => {
    ask(scene, { client: CLIENT, server: SERVER, port: 161, clientPort: 40_000, atUs }, 1_400, 0);
    const back = { server: CLIENT, port: 40_000, clientPort: 161, atUs: atUs + 50 };
    ask(scene, { ...back, client: inside(0) }, 1, 0);
  });
  expect(await threatsOf(make)).toEqual(['dos']);
});

test('a fragmented datagram after a fallback to TCP cancels no flood of fragments', async () => {
  const make = steps(30, 6, (scene, atUs, n) => {
    const ends = { client: scattered(n), server: SERVER, port: 443, clientPort: 50_000 };
    for (let k = 0; k < 8; k += 1) ask(scene, { ...ends, atUs: atUs + k }, 1_200 + k, 0);
    talk(scene, { ...ends, atUs: atUs + 100, tripUs: 1e3 }).open();
    const part = { to: SERVER, protocol: UDP, payload: 1_400, moreFragments: true };
    const own = { ...part, from: ends.client, timeUs: atUs + 1e4 };
    scene.packets.push({ ...own, fromPort: 50_000, toPort: 443 });
    for (let k = 1; k <= 30; k += 1) {
      const later = { ...own, fragmentAt: 1_408 * k, timeUs: own.timeUs + k };
      scene.packets.push(later, { ...later, from: scene.outside() });
    }
  });
  expect(await threatsOf(make)).toEqual(['ddos']);
});

test('an external host that tries STUN at public networks of the site is a scanner', async () => {
  const make = steps(40, 10, (scene, atUs, n) =>
    ask(scene, { client: scattered(0), server: address(`130.1.${n}.1`), port: 3_478, atUs }, 40, 0),
  );
  expect(await threatsOf(make)).toEqual(['port_scan']);
});

test('what is withdrawn for blocked QUIC does not cancel a slow flood', async () => {
  const make = steps(200, 10, (scene, atUs) => {
    const ends = { client: scene.outside(), server: SERVER, port: 443, clientPort: 50_000 };
    for (const afterUs of [0, 1, 2, 3, 4, 5, 6, 5e3])
      ask(scene, { ...ends, atUs: atUs + afterUs }, 1_200 + (afterUs % 9), 0);
    talk(scene, { ...ends, atUs: atUs + 100, tripUs: 1e3 }).open();
    for (let k = 0; k < 11; k += 1) ask(scene, { ...ends, client: scene.outside(), atUs }, 900, 0);
  });
  expect(await threatsOf(make)).toEqual(['ddos']);
});

test('senders of many datagrams cannot take them back by connecting', async () => {
  const make = steps(100, 10, (scene, atUs) => {
    const ends = { client: scene.outside(), server: SERVER, port: 443, clientPort: 50_000 };
    for (let k = 0; k < 30; k += 1) ask(scene, { ...ends, atUs: atUs + k }, 1_200 + k, 0);
    talk(scene, { ...ends, atUs: atUs + 100, tripUs: 1e3 }).open();
    ask(scene, { ...ends, atUs: atUs + 5e3 }, 1_250, 0);
  });
  expect(await threatsOf(make)).toContain('ddos');
});
