/** Hosts that cannot reach the Internet are no scanners, whatever addresses their site has. Nobody else is excused by that. */

import { describe, expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { incidentsOf } from '#test/kit/traffic/staged.ts';
import { type Address, TCP } from '#test/lab/packet.ts';
import { address, ephemeral, type Scene } from '#test/lab/scene.ts';
import { ask, talk } from '#test/lab/talk.ts';

type Addresses = (n: number) => Address;

const LASTS_S = 20;

/** Each of the hosts tries two new servers a second, and none responds. */
const inVain = (scene: Scene, hosts: number, client: Addresses, server: Addresses): void => {
  const { rng, beganUs, packets } = scene;
  for (let k = 0; k < 2 * hosts * LASTS_S; k += 1) {
    const ends = { from: client(1 + (k % hosts)), to: server(k), fromPort: ephemeral(rng) };
    const timeUs = beganUs + 2e6 + Math.round((k * 0.5e6) / hosts);
    packets.push({ ...ends, timeUs, toPort: 443, protocol: TCP, flags: TCP_FLAG.syn, sequence: 1 });
  }
};

/** Ten other servers a second respond to the client, or to each of the clients in turn. */
const served = (scene: Scene, client: Addresses, server: Addresses, beforeS = 0): void => {
  for (let k = 0; k < 10 * (beforeS + LASTS_S + 2); k += 1) {
    const atUs = scene.beganUs + k * 100_000 - beforeS * 1e6;
    ask(scene, { client: client(k), server: server(k + 1_000), port: 123, atUs }, 48, 48);
  }
};

/** Ten visitors a second complete a handshake. */
const visited = (scene: Scene, client: Addresses, server: Addresses, beforeS = 0): void => {
  for (let k = 0; k < 10 * (beforeS + LASTS_S + 2); k += 1) {
    const atUs = scene.beganUs + k * 100_000 - beforeS * 1e6;
    const line = talk(scene, { client: client(k), server: server(k), port: 443, atUs });
    line.open();
    line.say('client', 300 + k);
    line.close('client');
  }
};

const scannersIn = async (stage: (scene: Scene) => void): Promise<number> =>
  (await incidentsOf(stage)).filter(({ threat }) => threat === 'port_scan').length;

const farV4: Addresses = (k) => address(`${20 + (k % 70)}.${(k * 37) % 250}.7.${1 + (k % 250)}`);
const farV6: Addresses = (k) => address(`26${10 + (k % 70)}:${(k * 37) % 9_999}::${1 + k}`);
const ownV6: Addresses = (n) => address(`2a01:4f8:7:1::${n}`);

describe.each<[string, Addresses, Addresses]>([
  ['private addresses', (n) => address(`10.1.0.${n}`), farV4],
  ['public IPv4', (n) => address(`130.60.1.${n}`), farV4],
  ['IPv6', ownV6, farV6],
  ['NAT64', ownV6, (k) => address(`64:ff9b::${20 + (k % 70)}.${(k * 37) % 250}.7.9`)],
])('a site with %s', (_, own, far) => {
  test('has no scanners while its uplink is down', async () => {
    expect(await scannersIn((scene) => inVain(scene, 4, own, far))).toBe(0);
  });

  test('has them if another of its hosts gets responses', async () => {
    const stage = (scene: Scene): void => {
      served(scene, () => own(99), far);
      inVain(scene, 4, own, far);
    };
    expect(await scannersIn(stage)).toBe(4);
  });
});

test('public servers that scan the Internet have no outage while visitors reach one of them', async () => {
  const stage = (scene: Scene): void => {
    visited(scene, farV6, () => ownV6(99));
    inVain(scene, 4, ownV6, farV6);
  };
  expect(await scannersIn(stage)).toBe(4);
});

test('visitors from within the site say nothing about its uplink', async () => {
  const own: Addresses = (n) => address(`130.60.1.${n}`);
  const stage = (scene: Scene): void => {
    const colleague: Addresses = (k) => address(`${k % 2 === 0 ? '10.1' : '130.60'}.2.${1 + k}`);
    visited(scene, colleague, () => own(99));
    inVain(scene, 4, own, farV4);
  };
  expect(await scannersIn(stage)).toBe(0);
});

test('IPv6 may fail while IPv4 works', async () => {
  const stage = (scene: Scene): void => {
    served(scene, () => address('10.1.0.9'), farV4);
    inVain(scene, 4, ownV6, farV6);
  };
  expect(await scannersIn(stage)).toBe(0);
});

test('external scanners of all networks in a large IPv6 allocation have no outage', async () => {
  const own: Addresses = (k) => address(`2a01:4f${8 + (k % 2)}:${k}::1`);
  expect(await scannersIn((scene) => inVain(scene, 4, (n) => address(`2610::${n}`), own))).toBe(4);
});

const scattered: Addresses = (k) => address(`${130 + (k % 20)}.60.${k % 7}.${1 + (k % 250)}`);
const everywhere: Addresses = (k) => farV4(Math.floor(k / 20) * 3);

test.each<[string, (scene: Scene) => void]>([
  ['clients', (scene) => served(scene, scattered, everywhere, 80)],
  ['servers', (scene) => visited(scene, everywhere, scattered, 80)],
])('neither have those of a provider with many scattered ranges of %s', async (_, work) => {
  const stage = (scene: Scene): void => {
    work(scene);
    inVain(scene, 4, (n) => address(`203.0.113.${n}`), scattered);
  };
  expect(await scannersIn(stage)).toBe(4);
});
