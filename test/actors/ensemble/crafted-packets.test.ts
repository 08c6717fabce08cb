/** Crafted packets that no ordinary network stack sends, and legitimate connections that resemble them. */
import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { TCP } from '#test/lab/packet.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const OFFICE = scenarioNamed('coffee-break');
const { syn, ack, psh, fin, urg } = TCP_FLAG;

const threatsOf = async (make: (scene: Scene) => void): Promise<readonly string[]> => {
  const { incidents } = await judgeVariant({ ...OFFICE, make }, 'test', 21, false);
  return incidents.map(({ threat }) => threat);
};

/** An internal host sends a segment with these flags to each of five ports of another host. */
const probes = (flags: number) => (scene: Scene) => {
  for (const [i, toPort] of [22, 25, 80, 139, 443].entries()) {
    scene.packets.push({
      ...{ timeUs: scene.beganUs + i * 1e5, from: scene.inside(30), to: scene.inside(20) },
      ...{ fromPort: 40_000, toPort, protocol: TCP, flags, payload: 0, sequence: 1 },
    });
  }
};

test('five segments that neither begin a connection nor belong to one are a scan, five calls are none', async () => {
  expect(await threatsOf(probes(fin | psh | urg))).toEqual(['port_scan']);
  expect(await threatsOf(probes(syn | fin))).toEqual(['port_scan']);
  expect(await threatsOf(probes(syn))).toEqual([]);
  expect(await threatsOf(probes(fin | ack))).toEqual([]);
});

/** Spoofed packets whose source address equals their destination, as in a LAND attack. */
const itself = (toPort: number) => (scene: Scene) => {
  const host = scene.inside(20);
  for (let i = 0; i < 6; i += 1) {
    scene.packets.push({
      ...{ timeUs: scene.beganUs + i * 1e5, from: host, to: host, fromPort: 139, toPort },
      ...{ protocol: TCP, flags: syn, payload: 0, sequence: 1 },
    });
  }
};

test('a port that calls itself is an attack, a program that calls another one on its host is not', async () => {
  expect(await threatsOf(itself(139))).toEqual(['dos']);
  expect(await threatsOf(itself(445))).toEqual([]);
});

/** A silent client opens 200 connections to an SSH server, which sends its banner. They stay open if `isKept`. */
const greeted = (isKept: boolean) => (scene: Scene) => {
  const ends = { client: scene.outside(), server: scene.inside(20), port: 22, tripUs: 9_000 };
  for (let i = 0; i < 200; i += 1) {
    const line = talk(scene, { ...ends, atUs: scene.beganUs + i * 200_000 });
    line.open();
    line.say('server', 40, 'SSH-2.0-OpenSSH_9.2\r\n');
    if (!isKept) line.close('client');
  }
};

test('who keeps hundreds of connections and never says a word is in the way, who looks whether a service is up is not', async () => {
  expect(await threatsOf(greeted(true))).toEqual(['dos']);
  expect(await threatsOf(greeted(false))).toEqual([]);
});
