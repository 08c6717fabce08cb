/** What a sensor hears of a scenario where its mirror port is set up badly, or is too busy. The hosts notice nothing of it. */
import type { Address, LabPacket } from './packet.ts';
import type { Scenario } from './scenarios.ts';
import { recorded, type Scene } from './scene.ts';

/** What is heard of one packet. `serial` counts the packets of the scene. */
type Fault = (scene: Scene, packet: LabPacket, serial: number) => readonly LabPacket[];

const isInside = ({ inside }: Scene, address: Address): boolean =>
  inside(1)
    .subarray(0, 15)
    .every((byte, i) => byte === address[i]);

const losing =
  (share: number): Fault =>
  ({ rng }, packet) =>
    rng.unit() < share ? [] : [packet];

/** Each copy has passed one more switch, and the last two of four a router as well. */
const repeating =
  (times: number): Fault =>
  ({ rng }, packet, serial) =>
    Array.from({ length: times }, (_, copy) => ({
      ...packet,
      serial,
      timeUs: packet.timeUs + copy * rng.between(1, 200),
      ttl: (packet.ttl ?? 64) - (copy >> 1),
    }));

export const MIRROR_FAULTS = {
  in: (scene, packet) => (isInside(scene, packet.to) ? [packet] : []),
  out: (scene, packet) => (isInside(scene, packet.from) ? [packet] : []),
  'loses-5': losing(0.05),
  'loses-25': losing(0.25),
  twice: repeating(2),
  'four-times': repeating(4),
} as const satisfies { readonly [name: string]: Fault };

export type MirrorFault = keyof typeof MIRROR_FAULTS;

export const isMirrorFault = (name: string): name is MirrorFault =>
  Object.hasOwn(MIRROR_FAULTS, name);

export const mirrored = (scenario: Scenario, fault: MirrorFault): Scenario => ({
  ...scenario,
  heard: (scene) => recorded(scene).flatMap((one, i) => MIRROR_FAULTS[fault](scene, one, i)),
});
