/** A busy server whose responses to some or all of its visitors take a route that the sensor does not see. */
import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { visitors } from '#test/lab/busy-server.ts';
import { TCP } from '#test/lab/packet.ts';
import { exchange } from '#test/lab/routines.ts';
import type { Scenario } from '#test/lab/scenarios.ts';
import { ephemeral, insideOf, type Scene } from '#test/lab/scene.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const { syn, ack, fin, rst } = TCP_FLAG;
const SECONDS = 12;
const port = 443;

type Case = Pick<Scenario, 'toldBy'> & {
  seenPercent: number;
  seesResets?: boolean;
  attack?: (scene: Scene) => void;
};

/** The health checks of an internal monitor are always seen in both directions. */
const threatsOf = async ({ seenPercent, seesResets, attack, ...rest }: Case): Promise<string[]> => {
  const scenario: Scenario = {
    ...{ name: 'asymmetric', class: 'benign', views: { oneWay: false, v6: false }, ...rest },
    make: (scene) => {
      const { inside, beganUs } = scene;
      const site = { server: inside(7), port };
      visitors(scene, site, seesResets ? 400 : 100, beganUs, beganUs + SECONDS * 1e6);
      for (let s = 0; s < SECONDS; s += 2)
        exchange(scene, { ...site, client: inside(8), atUs: beganUs + s * 1e6 }, 200, 900);
      attack?.(scene);
    },
    heard: (scene) => {
      const isInside = insideOf(scene);
      return scene.packets.flatMap((packet) => {
        const { to, flags = 0 } = packet;
        if (isInside(to) || to[15]! < 2.56 * seenPercent) return [packet];
        return seesResets && (flags & fin) !== 0 ? [{ ...packet, flags: rst | ack }] : [];
      });
    },
  };
  const { incidents } = await judgeVariant(scenario, 'development', 1, false);
  return [...new Set(incidents.map(({ threat }) => threat))];
};

/** Forged SYNs, each with an ACK that arrives before the server's SYN-ACK if `withAcks` is set. */
const flood =
  (withAcks: boolean, flags: number = ack) =>
  ({ rng, outside, inside, beganUs, packets }: Scene): void => {
    for (let i = 0; i < 5_000; i += 1) {
      const [from, fromPort, timeUs] = [outside(), ephemeral(rng), beganUs + 6e6 + i * 1e3];
      const ahead = { protocol: TCP, from, fromPort, to: inside(7), toPort: port };
      const back = { protocol: TCP, from: inside(7), fromPort: port, to: from, toPort: fromPort };
      packets.push({ ...ahead, timeUs, flags: syn });
      if (withAcks) packets.push({ ...ahead, timeUs: timeUs + 10, flags, acknowledgement: 7 });
      packets.push({ ...back, timeUs: timeUs + 100, flags: syn | ack, sequence: 900 });
    }
  };

test.each<Case>([
  { seenPercent: 0 },
  { seenPercent: 50 },
  { seenPercent: 50, toldBy: 'router' },
  { seenPercent: 0, seesResets: true },
])('its visitors are no flood: %o', async (one) => {
  expect(await threatsOf(one)).toEqual([]);
});

test.each<Case & { withAcks: boolean; flags?: number }>([
  { seenPercent: 0, withAcks: false },
  { seenPercent: 50, withAcks: false },
  { seenPercent: 100, withAcks: true },
  { seenPercent: 100, withAcks: true, flags: fin | ack },
  { seenPercent: 100, withAcks: false, toldBy: 'router' },
])('a SYN flood is reported: %o', async ({ withAcks, flags, ...one }) => {
  expect(await threatsOf({ ...one, attack: flood(withAcks, flags) })).toEqual(['ddos']);
});
